//! `for` expressions and directives. A map is visited in the order in which it was written.

use std::rc::Rc;

use hcl_functions::{Entry, NODE_BYTES, Node, Origin, Value};
use hcl_reader::{Loop, Output};
use indexmap::IndexMap;

use super::Evaluator;
use crate::context::Span;

impl Evaluator<'_, '_> {
    pub(super) fn repeat(&mut self, head: &Loop<'_>, output: &Output<'_>, span: &Span) -> Option<Node> {
        let value = match output {
            Output::List(item) => Value::List(self.each(head, span, |this| this.valid(item))?),
            Output::Text(body) => {
                let (mut text, mut origin) = (String::new(), Origin::default());
                for piece in self.each(head, span, |this| this.valid(body))? {
                    text += &piece.to_text()?;
                    origin.add(&piece.origin);
                }
                return Some(Node::string(text, origin, span));
            }
            Output::Map { key, value, grouped } => {
                let pairs = self.each(head, span, |this| Some((this.key(key)?, this.valid(value)?)))?;
                Value::Map(self.entries(pairs, *grouped, span)?.into())
            }
        };
        let node = Node::computed(value, span);
        self.check_depth(&node)?;
        Some(node)
    }

    /// Evaluates `body` for each element that passes the filter, and stops at the first error.
    fn each<T>(
        &mut self,
        head: &Loop<'_>,
        span: &Span,
        body: impl Fn(&mut Self) -> Option<T>,
    ) -> Option<Vec<T>> {
        let collection = self.valid(&head.collection)?;
        let elements: Vec<(Node, Node)> = match collection.value {
            Value::List(items) => {
                (0_u64..).map(|index| Node::computed(Value::Number(index.into()), span)).zip(items).collect()
            }
            Value::Set(items) => items.into_iter().map(|item| (item.clone(), item)).collect(),
            Value::Map(map) => {
                let entries = map.into_entries().into_iter();
                entries.map(|entry| (Node::string(entry.key, entry.key_origin, span), entry.value)).collect()
            }
            _ => {
                let message = format!("`for` cannot iterate over {}", collection.kind());
                return self.invalid(&collection.span, message, "write a list or a map");
            }
        };
        let outer = self.variables.len();
        let names = head.value.span.len() + head.key.as_ref().map_or(0, |name| name.span.len());
        let mut results = Vec::new();
        for (key, value) in elements {
            self.context.charge(NODE_BYTES + names, span)?;
            if let Some(name) = &head.key {
                self.variables.push((name.as_str().to_owned(), Rc::new(key)));
            }
            self.variables.push((head.value.as_str().to_owned(), Rc::new(value)));
            let passes = head.filter.as_ref().map_or(Some(true), |filter| self.condition(filter));
            let result = passes.and_then(|passes| if passes { body(self).map(Some) } else { Some(None) });
            self.variables.truncate(outer);
            results.extend(result?);
        }
        Some(results)
    }

    fn entries(
        &mut self,
        pairs: Vec<((String, Origin), Node)>,
        grouped: bool,
        span: &Span,
    ) -> Option<Vec<Entry>> {
        let mut groups: IndexMap<String, (Origin, Vec<Node>)> = IndexMap::new();
        for ((key, origin), value) in pairs {
            let (key_origin, values) = groups.entry(key).or_default();
            key_origin.add(&origin);
            values.push(value);
        }
        let entries = groups.into_iter().map(|(key, (key_origin, mut values))| {
            let value = match (grouped, values.len()) {
                (true, _) => Node::computed(Value::List(values), span),
                (false, 1) => values.pop()?,
                (false, _) => {
                    let help = "make the keys unique, or group the values with `...`";
                    return self.invalid(span, "`for` produces a key twice", help);
                }
            };
            Some(Entry { key, key_span: span.clone(), key_origin, value })
        });
        entries.collect()
    }
}

//! Attributes, indexes and splats.

use hcl_reader::Step;

use super::Evaluator;
use crate::context::Span;
use crate::node::{NODE_BYTES, Node, Value};

impl Evaluator<'_, '_> {
    pub(super) fn access(&mut self, mut node: Node, mut steps: &[Step<'_>], span: &Span) -> Option<Node> {
        while let [step, rest @ ..] = steps {
            // A splat repeats steps outside any loop, so they always count.
            self.context.charge(NODE_BYTES, span)?;
            steps = rest;
            node = match step {
                Step::Attribute(name) => self.element(node, name, span)?,
                Step::Index(index) => {
                    self.context.charge(index.span.len(), span)?;
                    let index = self.valid(index)?;
                    let Some(key) = index.to_text() else {
                        let message = format!("{} cannot be an index", index.kind());
                        return self.invalid(&index.span, message, "write a number or a string");
                    };
                    self.element(node, &key, span)?
                }
                Step::Splat => return self.splat(node, rest, span),
                Step::AttributeSplat => {
                    let count = rest.iter().take_while(|step| matches!(step, Step::Attribute(_))).count();
                    let (attributes, later) = rest.split_at(count);
                    steps = later;
                    self.splat(node, attributes, span)?
                }
            };
        }
        Some(node)
    }

    fn splat(&mut self, node: Node, steps: &[Step<'_>], span: &Span) -> Option<Node> {
        let items = match node.value {
            Value::Null => Vec::new(),
            Value::List(items) => items,
            _ => vec![node],
        };
        let items = items.into_iter().map(|item| self.access(item, steps, span)).collect::<Option<_>>()?;
        Some(Node::computed(Value::List(items), span))
    }

    fn element(&mut self, node: Node, key: &str, span: &Span) -> Option<Node> {
        let kind = node.kind();
        match node.value {
            Value::List(items) => {
                let item = key.parse().ok().and_then(|index| items.into_iter().nth(index));
                item.or_else(|| self.invalid(span, "the list has no such element", "indexes start at 0"))
            }
            Value::Map(entries) => {
                let value = entries.into_iter().find(|entry| entry.key == key).map(|entry| entry.value);
                value.or_else(|| {
                    self.invalid(span, "the map has no such key", "check the spelling of the key")
                })
            }
            _ => self.invalid(span, format!("{kind} has no elements"), "index a list or a map"),
        }
    }
}

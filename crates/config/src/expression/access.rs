//! Variables, attributes, indexes and splats. Shared values are traversed in place, and only the result is copied.

use std::rc::Rc;

use ::text::nearest;
use hcl_functions::{NODE_BYTES, Node, Value};
use hcl_reader::{Expression, Kind, Operation, Step};

use super::syntax::local_name;
use super::{Evaluator, Mode};
use crate::context::{Issue, Span};
use crate::diagnostic::Code;
use crate::suggest::quoted;

impl Evaluator<'_, '_> {
    /// Calls `with` on the expression's value, without copying a variable or a part of one.
    pub(super) fn borrow(
        &mut self,
        expression: &Expression<'_>,
        with: &mut dyn FnMut(&mut Self, &Node) -> Option<Node>,
    ) -> Option<Node> {
        let span = &expression.span;
        let (root, steps) = match &expression.kind {
            Kind::Operation(operation) => match &**operation {
                Operation::Access { value, steps } => (value, steps.as_slice()),
                _ => (expression, [].as_slice()),
            },
            _ => (expression, [].as_slice()),
        };
        let (root, steps) = match root.kind {
            Kind::Variable(name) => self.variable(name, steps, &root.span, span)?,
            _ => (Rc::new(self.valid(root)?), steps),
        };
        self.access(&root, steps, span, with)
    }

    pub(super) fn copy(&mut self, node: &Node, span: &Span) -> Option<Node> {
        if self.is_metered() || !self.context.locals.is_empty() {
            self.context.charge(node.bytes(), span)?;
        }
        Some(node.clone())
    }

    /// The variable's value, and the steps that remain. `whole` is the span of the name with its steps.
    fn variable<'s, 't>(
        &mut self,
        name: &str,
        steps: &'s [Step<'t>],
        span: &Span,
        whole: &Span,
    ) -> Option<(Rc<Node>, &'s [Step<'t>])> {
        let of_loop = self.variables.iter().rfind(|(bound, _)| bound == name).map(|(_, node)| node);
        let bound = of_loop.or(match name {
            "each" => self.context.scope.each.as_ref(),
            "workspace" => self.context.scope.workspace.as_ref(),
            _ => None,
        });
        if let Some(node) = bound {
            return Some((node.clone(), steps));
        }
        if let ("local", Some(local)) = (name, local_name(steps)) {
            return Some((self.local(local, whole)?, &steps[1..]));
        }
        let hint = match name {
            _ if steps.is_empty() => None,
            "each" => Some(
                "`each` is available in a `workspace` block that has `for_each`, and not in its defaults",
            ),
            "workspace" => {
                Some("`workspace.name` is available in the settings of a workspace and in its defaults")
            }
            "local" | "locals" | "var" => Some("refer to a value from a `locals` block as `local.NAME`"),
            _ => None,
        };
        if hint.is_none() && self.mode == Mode::Shared {
            self.context.hide(whole);
        }
        let unknown = format!("unknown name {}", quoted(name));
        let (message, help) = match hint {
            Some(hint) => (unknown, hint.into()),
            // The name may be an unquoted secret.
            None if self.context.is_hidden(span) => {
                ("this name is not defined".into(), "for a string, put it in quotes".into())
            }
            None => (unknown, format!("for a string, put it in quotes: \"{name}\"")),
        };
        self.fail(Issue::error(Code::UndefinedVariable, span, message).label("not defined").help(help))
    }

    fn local(&mut self, name: &str, span: &Span) -> Option<Rc<Node>> {
        match self.context.locals.get(name) {
            Some(node) if node.is_invalid() => self.context.fail_silently(),
            Some(node) => Some(node.clone()),
            None => {
                let is_shown = self.context.would_show(Code::UndefinedVariable, span);
                let known = self.context.locals.keys().map(String::as_str);
                let help = match is_shown.then(|| nearest(name, known)).flatten() {
                    Some(near) => format!("did you mean {}?", quoted(near)),
                    None if self.mode == Mode::Include => {
                        "`include` is evaluated before `locals`: write the value here".into()
                    }
                    None => "define it in a `locals` block".into(),
                };
                let message = format!("there is no local value {}", quoted(name));
                self.fail(
                    Issue::error(Code::UndefinedVariable, span, message).label("not defined").help(help),
                )
            }
        }
    }

    fn access(
        &mut self,
        root: &Node,
        mut steps: &[Step<'_>],
        span: &Span,
        with: &mut dyn FnMut(&mut Self, &Node) -> Option<Node>,
    ) -> Option<Node> {
        let mut node = root;
        let mut splatted;
        while let [step, rest @ ..] = steps {
            // A splat repeats steps outside any loop, so they always count.
            self.context.charge(NODE_BYTES, span)?;
            steps = rest;
            node = match step {
                Step::Attribute(name) => self.element(node, name, span)?,
                Step::Index(index) => {
                    self.context.charge(index.span.len(), span)?;
                    // A literal key of a map is checked on the example too.
                    let is_literal = matches!((&index.kind, &node.value), (Kind::String(_), Value::Map(_)));
                    let index = self.valid(index)?;
                    let Some(key) = index.to_text() else {
                        let message = format!("{} cannot be an index", index.kind());
                        return self.invalid(&index.span, message, "write a number or a string");
                    };
                    match stand_in(node, &key).filter(|_| self.context.scope.is_example && !is_literal) {
                        Some(first) => first,
                        None => self.element(node, &key, span)?,
                    }
                }
                Step::Splat | Step::AttributeSplat => {
                    let applies =
                        |next: &&Step<'_>| matches!(step, Step::Splat) || matches!(next, Step::Attribute(_));
                    let (inner, later) = rest.split_at(rest.iter().take_while(applies).count());
                    steps = later;
                    let list = self.splat(node, inner, span)?;
                    splatted = list;
                    &splatted
                }
            };
        }
        with(self, node)
    }

    fn splat(&mut self, node: &Node, steps: &[Step<'_>], span: &Span) -> Option<Node> {
        let items = if node.is_null() { &[] } else { node.items().unwrap_or(std::slice::from_ref(node)) };
        let items =
            items.iter().map(|item| self.access(item, steps, span, &mut |this, node| this.copy(node, span)));
        Some(Node::computed(Value::List(items.collect::<Option<_>>()?), span))
    }

    fn element<'n>(&mut self, node: &'n Node, key: &str, span: &Span) -> Option<&'n Node> {
        match &node.value {
            Value::List(items) => {
                let item = key.parse::<usize>().ok().and_then(|index| items.get(index));
                item.or_else(|| self.invalid(span, "the list has no such element", "indexes start at 0"))
            }
            Value::Map(map) => map
                .find(key)
                .or_else(|| self.invalid(span, "the map has no such key", "check the spelling of the key")),
            Value::Set(_) => self.invalid(span, "a set has no indexes", "iterate over it with `for`"),
            _ => self.invalid(span, format!("{} has no elements", node.kind()), "index a list or a map"),
        }
    }
}

/// The first element of a collection that lacks the key.
fn stand_in<'n>(node: &'n Node, key: &str) -> Option<&'n Node> {
    match &node.value {
        Value::Map(map) if map.find(key).is_none() => map.iter().next().map(|entry| &entry.value),
        Value::List(items) if key.parse().is_ok_and(|index: usize| index >= items.len()) => items.first(),
        _ => None,
    }
}

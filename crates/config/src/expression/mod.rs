//! Evaluates expressions. Error messages name types, never values, because a value may be a secret.

mod access;
mod alternatives;
mod calls;
mod host_calls;
mod loops;
mod operators;
mod syntax;

use std::collections::HashSet;
use std::rc::Rc;

use hcl_functions::{Entry, NODE_BYTES, Node, Origin, Value};
use hcl_reader::{Constant, ErrorKind, Expression, Kind, MAX_DEPTH, Operation, Part};

use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;

pub(crate) use syntax::{local_references, redact_literals};

/// The context in which an expression is evaluated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// An attribute. A part that fails to evaluate becomes [`Value::Invalid`], and the other parts are still checked.
    Setting,
    /// `include`, which is evaluated before there are local values.
    Include,
    /// A local value or `for_each`, whose uses are unknown and may be sensitive. Any error makes all of it invalid.
    Shared,
}

/// Evaluates an expression, and reports its errors.
pub(crate) fn evaluate(expression: &Expression<'_>, mode: Mode, context: &mut Context<'_>) -> Node {
    let errors = context.errors();
    let mut evaluator = Evaluator { context, mode, variables: Vec::new() };
    let mut node = evaluator.node(expression);
    if evaluator.check_depth(&node).is_none() || mode == Mode::Shared && context.errors() > errors {
        node.value = Value::Invalid;
    }
    if mode == Mode::Setting && context.scope.is_example {
        alternatives::read(expression, context);
    }
    if mode != Mode::Shared {
        record_origins(&node, &expression.span, context);
    }
    node
}

/// Records where text from `env` and `file` is used in an attribute, which may be far from the call.
fn record_origins(node: &Node, attribute: &Span, context: &mut Context<'_>) {
    if node.origin.is_secret() {
        context.mark_external(&node.span);
    }
    node.origin.files().for_each(|file| context.record_file_read(&node.span, file.clone()));
    node.items().unwrap_or_default().iter().for_each(|item| record_origins(item, attribute, context));
    let Value::Map(map) = &node.value else { return };
    for entry in map.iter() {
        if entry.key_origin.is_secret() {
            context.withhold_details(attribute);
        }
        entry.key_origin.files().for_each(|file| context.record_file_read(&entry.key_span, file.clone()));
        record_origins(&entry.value, attribute, context);
    }
}

struct Evaluator<'c, 'h> {
    context: &'c mut Context<'h>,
    mode: Mode,
    /// The variables of the enclosing loops, innermost last.
    variables: Vec<(String, Rc<Node>)>,
}

// A method that returns `None` has reported the reason.
impl Evaluator<'_, '_> {
    fn node(&mut self, expression: &Expression<'_>) -> Node {
        let span = &expression.span;
        let node = self.charge(NODE_BYTES, span).and_then(|()| self.value(expression));
        let mut node = node.unwrap_or_else(|| Node::computed(Value::Invalid, span));
        node.span = span.clone();
        match expression.kind {
            Kind::Template(_) | Kind::Call(_) | Kind::Variable(_) | Kind::Operation(_) => {
                node.mark_computed()
            }
            _ => node.literal = true,
        }
        node
    }

    /// Like [`node`](Self::node), but `None` unless every part of the value is valid.
    fn valid(&mut self, expression: &Expression<'_>) -> Option<Node> {
        let errors = self.context.errors();
        let node = self.node(expression);
        (self.context.errors() == errors && !node.is_invalid()).then_some(node)
    }

    fn value(&mut self, expression: &Expression<'_>) -> Option<Node> {
        let span = &expression.span;
        let value = match &expression.kind {
            Kind::Template(parts) => return self.template(parts, span),
            Kind::Variable(_) => return self.borrow(expression, &mut |this, node| this.copy(node, span)),
            Kind::Call(call) => return self.call(call, span),
            Kind::Operation(operation) => match &**operation {
                Operation::Not(operand) => Value::Bool(!self.condition(operand)?),
                Operation::Negate(_) => self.refuse_arithmetic('-', span)?,
                Operation::Binary { first, rest } => self.binary(first, rest, span)?,
                Operation::Conditional { condition, then, otherwise } => {
                    let selected = if self.condition(condition)? { then } else { otherwise };
                    return Some(self.node(selected));
                }
                Operation::Access { .. } => {
                    return self.borrow(expression, &mut |this, node| this.copy(node, span));
                }
                Operation::For(head, output) => return self.repeat(head, output, span),
            },
            _ => self.literal(expression)?,
        };
        Some(Node::computed(value, span))
    }

    fn literal(&mut self, expression: &Expression<'_>) -> Option<Value> {
        let span = &expression.span;
        Some(match expression.constant() {
            Ok(Constant::Null) => Value::Null,
            Ok(Constant::Bool(value)) => Value::Bool(value),
            Ok(Constant::Number(number)) => {
                self.charge(span.len(), span)?;
                Value::Number(number)
            }
            Ok(Constant::String(text)) => {
                self.charge(text.len(), span)?;
                Value::String(text.to_owned())
            }
            Ok(Constant::List(items)) => Value::List(items.iter().map(|item| self.node(item)).collect()),
            Ok(Constant::Map(entries)) => Value::Map(self.map(entries).into()),
            Err(hcl_reader::Error { kind: kind @ ErrorKind::Precision, .. }) => {
                let issue = Issue::error(Code::NumberPrecision, span, kind.to_string());
                return self.fail(issue.label("would be rounded").help(kind.help()));
            }
            Err(error) => return self.refuse(span, error.kind.to_string(), error.kind.help()),
        })
    }

    fn template(&mut self, parts: &[Part<'_>], span: &Span) -> Option<Node> {
        // As in Terraform, `"${x}"` is `x` itself, whatever its type.
        if let [Part::Value(only)] = parts
            && !matches!(only.kind, Kind::Number(_) | Kind::Bool(_))
        {
            return Some(self.node(only));
        }
        let (mut whole, mut origin) = (Some(String::new()), Origin::default());
        // Parts after an invalid one are evaluated too, to report their errors.
        for part in parts {
            let text = match part {
                Part::Text(text) => self.charge(NODE_BYTES + text.len(), span).map(|()| text.to_string()),
                Part::Value(value) => self.valid(value).and_then(|node| {
                    origin.add(&node.origin);
                    node.to_text().or_else(|| {
                        let message = format!("{} can't be a part of a string", node.kind());
                        self.fail(
                            Issue::error(Code::WrongType, &node.span, message)
                                .help("write text, or a number"),
                        )
                    })
                }),
            };
            whole = whole.zip(text).map(|(whole, text)| whole + &text);
        }
        whole.map(|text| Node::string(text, origin, span))
    }

    /// Evaluates a map. Skips duplicate literal keys, which the parser has reported.
    fn map(&mut self, entries: &[hcl_reader::Entry<'_>]) -> Vec<Entry> {
        let mut keys = HashSet::new();
        let entries = entries.iter().filter(|entry| !entry.repeated).filter_map(|entry| {
            let value = self.node(&entry.value);
            let ((key, key_origin), key_span) = (self.key(&entry.key)?, entry.key.span.clone());
            if !keys.insert(key.clone()) {
                let issue = Issue::error(Code::Duplicate, &key_span, "this key is set twice");
                return self.fail(issue.help("remove one of them"));
            }
            Some(Entry { key, key_span, key_origin, value })
        });
        entries.collect()
    }

    fn key(&mut self, key: &Expression<'_>) -> Option<(String, Origin)> {
        let node = self.valid(key)?;
        node.to_text().map(|text| (text, node.origin.clone())).or_else(|| {
            let message = format!("expected a string as the key, found {}", node.kind());
            self.fail(Issue::error(Code::WrongType, &key.span, message).help("put the key in quotes"))
        })
    }

    fn check_depth(&mut self, node: &Node) -> Option<()> {
        match node.depth() <= MAX_DEPTH {
            true => Some(()),
            false => self.refuse(&node.span, ErrorKind::TooDeep.to_string(), ErrorKind::TooDeep.help()),
        }
    }

    /// Whether the text may be evaluated many times. Otherwise the size of the file already bounds the work.
    fn is_metered(&self) -> bool {
        !self.variables.is_empty() || self.context.scope.instance.is_some()
    }

    /// Charges `bytes` to the evaluation budget if the expression is metered.
    fn charge(&mut self, bytes: usize, span: &Span) -> Option<()> {
        if self.is_metered() { self.context.charge(bytes, span) } else { Some(()) }
    }

    fn invalid<T>(&mut self, span: &Span, message: impl Into<String>, help: &str) -> Option<T> {
        self.fail(Issue::error(Code::InvalidExpression, span, message).help(help))
    }

    /// Reports a limit or unsupported syntax, which `try` does not catch.
    fn refuse<T>(&mut self, span: &Span, message: impl Into<String>, help: &str) -> Option<T> {
        self.fail(Issue::error(Code::InvalidExpression, span, message).help(help).uncatchable())
    }

    fn fail<T>(&mut self, issue: Issue) -> Option<T> {
        self.context.report(issue);
        None
    }
}

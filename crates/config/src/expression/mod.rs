//! Evaluates expressions. Error messages name types, never values, because a value may be a secret.

mod access;
mod loops;
mod operators;

use std::collections::HashSet;

use hcl_reader::{Constant, ErrorKind, Expression, Kind, MAX_DEPTH, Operation, Part};

use crate::calls::call;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::node::{Entry, NODE_BYTES, Node, Value};
use crate::suggest::quoted;

/// What a call in a loop costs, in addition to its result. This bounds the number of files that are read.
const CALL_BYTES: usize = 4096;

/// The value of an attribute. A part that has no value is reported and becomes [`Value::Invalid`].
pub(crate) fn evaluate(expression: &Expression<'_>, context: &mut Context<'_>) -> Node {
    let mut evaluator =
        Evaluator { context, variables: Vec::new(), has_call: false, has_computed_key: false };
    let mut node = evaluator.node(expression);
    if evaluator.check_depth(&node).is_none() {
        node.value = Value::Invalid;
    }
    if evaluator.has_call && evaluator.has_computed_key {
        context.withhold_details(&expression.span);
    }
    node
}

struct Evaluator<'c, 'h> {
    context: &'c mut Context<'h>,
    /// The variables of the enclosing loops, innermost last.
    variables: Vec<(String, Node)>,
    has_call: bool,
    has_computed_key: bool,
}

// A method that returns `None` has reported the reason.
impl Evaluator<'_, '_> {
    fn node(&mut self, expression: &Expression<'_>) -> Node {
        let span = expression.span.clone();
        let value = self.charge(NODE_BYTES, &span).and_then(|()| self.value(expression));
        let mut node = Node { span, value: value.unwrap_or(Value::Invalid), literal: false };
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

    fn value(&mut self, expression: &Expression<'_>) -> Option<Value> {
        let span = &expression.span;
        match &expression.kind {
            Kind::Template(parts) => self.template(parts, span),
            Kind::Variable(name) => self.variable(name, span),
            Kind::Operation(operation) => self.operation(operation, span),
            Kind::Call(function) => {
                self.has_call = true;
                let arguments: Vec<Node> = function.arguments.iter().map(|item| self.node(item)).collect();
                let text = call(&function.name, &arguments, span, self.context)?;
                self.charge(CALL_BYTES + text.len(), span)?;
                Some(Value::String(text))
            }
            _ => self.literal(expression),
        }
    }

    fn operation(&mut self, operation: &Operation<'_>, span: &Span) -> Option<Value> {
        match operation {
            Operation::Not(operand) => Some(Value::Bool(!self.condition(operand)?)),
            Operation::Negate(_) => self.refuse_arithmetic('-', span),
            Operation::Binary { first, rest } => self.binary(first, rest, span),
            Operation::Conditional { condition, then, otherwise } => {
                let selected = if self.condition(condition)? { then } else { otherwise };
                Some(self.node(selected).value)
            }
            Operation::Access { value, steps } => {
                let value = self.valid(value)?;
                self.access(value, steps, span).map(|node| node.value)
            }
            Operation::For(head, output) => self.repeat(head, output, span),
        }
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
            Ok(Constant::Map(entries)) => Value::Map(self.map(entries)),
            Err(hcl_reader::Error { kind: kind @ ErrorKind::Precision, .. }) => {
                let issue = Issue::error(Code::NumberPrecision, span, kind.to_string());
                return self.fail(issue.label("would be rounded").help(kind.help()));
            }
            Err(error) => return self.invalid(span, error.kind.to_string(), error.kind.help()),
        })
    }

    fn variable(&mut self, name: &str, span: &Span) -> Option<Value> {
        if let Some((_, node)) = self.variables.iter().rfind(|(bound, _)| bound == name) {
            let node = node.clone();
            self.charge(node.bytes(), span)?;
            return Some(node.value);
        }
        let (message, help) = match self.context.is_hidden(span) {
            // It may be a secret without its quotes.
            true => ("this name is not defined".into(), "for a string, put it in quotes".into()),
            false => (
                format!("nothing is called {}", quoted(name)),
                format!("for a string, put it in quotes: \"{name}\""),
            ),
        };
        self.fail(Issue::error(Code::UndefinedVariable, span, message).label("not defined").help(help))
    }

    fn template(&mut self, parts: &[Part<'_>], span: &Span) -> Option<Value> {
        // As in Terraform, `"${x}"` is `x` itself, whatever its type.
        if let [Part::Value(only)] = parts
            && !matches!(only.kind, Kind::Number(_) | Kind::Bool(_))
        {
            return Some(self.node(only).value);
        }
        let mut whole = Some(String::new());
        // Parts after an invalid one are evaluated too, to report their errors.
        for part in parts {
            let text = match part {
                Part::Text(text) => self.charge(NODE_BYTES + text.len(), span).map(|()| text.to_string()),
                Part::Value(value) => self.valid(value).and_then(|node| {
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
        whole.map(Value::String)
    }

    /// The parser has reported repeated literal keys.
    fn map(&mut self, entries: &[hcl_reader::Entry<'_>]) -> Vec<Entry> {
        let mut keys = HashSet::new();
        let entries = entries.iter().filter(|entry| !entry.repeated).filter_map(|entry| {
            let value = self.node(&entry.value);
            let (key, key_span) = (self.key(&entry.key)?, entry.key.span.clone());
            if !keys.insert(key.clone()) {
                let issue = Issue::error(Code::Duplicate, &key_span, "this key is set twice");
                return self.fail(issue.help("remove one of them"));
            }
            Some(Entry { key, key_span, value })
        });
        entries.collect()
    }

    fn key(&mut self, key: &Expression<'_>) -> Option<String> {
        let node = self.valid(key)?;
        self.has_computed_key |= !node.literal;
        node.to_text().or_else(|| {
            let message = format!("expected a string as the key, found {}", node.kind());
            self.fail(Issue::error(Code::WrongType, &key.span, message).help("put the key in quotes"))
        })
    }

    fn check_depth(&mut self, node: &Node) -> Option<()> {
        match node.depth() <= MAX_DEPTH {
            true => Some(()),
            false => self.invalid(&node.span, ErrorKind::TooDeep.to_string(), ErrorKind::TooDeep.help()),
        }
    }

    /// Counts work towards the file's limit. Outside loops, the size of the file already bounds it.
    fn charge(&mut self, bytes: usize, span: &Span) -> Option<()> {
        if self.variables.is_empty() { Some(()) } else { self.context.charge(bytes, span) }
    }

    fn invalid<T>(&mut self, span: &Span, message: impl Into<String>, help: &str) -> Option<T> {
        self.fail(Issue::error(Code::InvalidExpression, span, message).help(help))
    }

    fn fail<T>(&mut self, issue: Issue) -> Option<T> {
        self.context.report(issue);
        None
    }
}

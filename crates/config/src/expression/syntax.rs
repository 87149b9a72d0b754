//! Static analysis of expressions.

use hcl_reader::{Expression, Kind, Operation, Output, Part, Step};

use crate::context::{Context, Span};

/// The `NAME` of `local.NAME` or `local["NAME"]`, given the steps after `local`.
pub(super) fn local_name<'e>(steps: &'e [Step<'_>]) -> Option<&'e str> {
    match steps.first()? {
        Step::Attribute(name) => Some(name),
        Step::Index(Expression { kind: Kind::String(name), .. }) => Some(name),
        _ => None,
    }
}

/// Returns the name and span of each reference to a local value.
pub(crate) fn local_references<'e>(expression: &'e Expression<'_>) -> Vec<(&'e str, &'e Span)> {
    let (mut found, mut pending) = (Vec::new(), vec![expression]);
    while let Some(expression) = pending.pop() {
        if let Kind::Operation(operation) = &expression.kind
            && let Operation::Access { value, steps } = &**operation
            && value.kind == Kind::Variable("local")
        {
            found.extend(local_name(steps).map(|name| (name, &expression.span)));
        }
        let Parts { keys, values } = Parts::of(expression);
        pending.extend(keys.into_iter().chain(values));
    }
    found
}

/// Hides the literals of an expression whose value may be used as a secret elsewhere. Keys, references and the arguments
/// of `env` and `file` stay visible.
pub(crate) fn redact_literals(expression: &Expression<'_>, context: &mut Context<'_>) {
    let has_words =
        |part: &Part<'_>| matches!(part, Part::Text(text) if text.contains(char::is_alphanumeric));
    match &expression.kind {
        Kind::String(_) | Kind::Number(_) => context.hide(&expression.span),
        Kind::Template(parts) if parts.iter().any(has_words) => context.hide(&expression.span),
        Kind::Call(call) if matches!(call.name.as_str(), "env" | "file") => {}
        _ => Parts::of(expression).values.into_iter().for_each(|value| redact_literals(value, context)),
    }
}

/// The direct subexpressions of an expression.
#[derive(Default)]
struct Parts<'e, 't> {
    /// Map keys and indexes.
    keys: Vec<&'e Expression<'t>>,
    values: Vec<&'e Expression<'t>>,
}

impl<'e, 't> Parts<'e, 't> {
    fn of(expression: &'e Expression<'t>) -> Self {
        let mut parts = Self::default();
        match &expression.kind {
            Kind::List(items) => parts.values.extend(items),
            Kind::Map(entries) => {
                parts.keys.extend(entries.iter().map(|entry| &entry.key));
                parts.values.extend(entries.iter().map(|entry| &entry.value));
            }
            Kind::Template(pieces) => parts.values.extend(pieces.iter().filter_map(|piece| match piece {
                Part::Value(value) => Some(value),
                Part::Text(_) => None,
            })),
            Kind::Call(call) => parts.values.extend(&call.arguments),
            Kind::Operation(operation) => parts.add(operation),
            Kind::Null
            | Kind::Bool(_)
            | Kind::Number(_)
            | Kind::String(_)
            | Kind::Variable(_)
            | Kind::Computed(_) => {}
        }
        parts
    }

    fn add(&mut self, operation: &'e Operation<'t>) {
        match operation {
            Operation::Not(operand) | Operation::Negate(operand) => self.values.push(operand),
            Operation::Binary { first, rest } => {
                self.values.push(first);
                self.values.extend(rest.iter().map(|(_, operand)| operand));
            }
            Operation::Conditional { condition, then, otherwise } => {
                self.values.extend([condition, then, otherwise])
            }
            Operation::Access { value, steps } => {
                self.values.push(value);
                self.keys.extend(steps.iter().filter_map(|step| match step {
                    Step::Index(index) => Some(index),
                    _ => None,
                }));
            }
            Operation::For(head, output) => {
                self.values.push(&head.collection);
                self.values.extend(&head.filter);
                match output {
                    Output::List(value) | Output::Text(value) => self.values.push(value),
                    Output::Map { key, value, .. } => {
                        self.keys.push(key);
                        self.values.push(value);
                    }
                }
            }
        }
    }
}

//! The operands of an expression, for analyses that need not evaluate it.

use crate::tree::{Expression, Kind, Operation, Output, Part, Step};

/// The direct subexpressions of an expression.
#[derive(Default)]
pub struct Parts<'e, 't> {
    /// Map keys and indexes.
    pub keys: Vec<&'e Expression<'t>>,
    /// All others.
    pub values: Vec<&'e Expression<'t>>,
}

impl<'e, 't> Parts<'e, 't> {
    /// Splits an expression.
    pub fn of(expression: &'e Expression<'t>) -> Self {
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

//! Logical operators and comparisons.

use std::cmp::Ordering;

use hcl_functions::{Node, Value};
use hcl_reader::{Expression, Operator};
use serde_json::Number;

use super::Evaluator;
use crate::context::Span;

impl Evaluator<'_, '_> {
    pub(super) fn condition(&mut self, expression: &Expression<'_>) -> Option<bool> {
        let node = self.valid(expression)?;
        self.boolean(&node)
    }

    pub(super) fn binary(
        &mut self,
        first: &Expression<'_>,
        rest: &[(Operator, Expression<'_>)],
        span: &Span,
    ) -> Option<Value> {
        let mut left = self.valid(first)?;
        for (operator, right) in rest {
            let result = match *operator {
                Operator::Arithmetic(sign) => return self.refuse_arithmetic(sign, span),
                Operator::Or => self.boolean(&left)? || self.condition(right)?,
                Operator::And => self.boolean(&left)? && self.condition(right)?,
                Operator::Equal => left.to_json() == self.valid(right)?.to_json(),
                Operator::NotEqual => left.to_json() != self.valid(right)?.to_json(),
                Operator::Less => self.compare(&left, right, span)?.is_lt(),
                Operator::LessOrEqual => self.compare(&left, right, span)?.is_le(),
                Operator::Greater => self.compare(&left, right, span)?.is_gt(),
                Operator::GreaterOrEqual => self.compare(&left, right, span)?.is_ge(),
            };
            left = Node::computed(Value::Bool(result), span);
        }
        Some(left.value)
    }

    /// Rejects arithmetic. Terraform computes with 512 bits, so a 64-bit result could differ from its result.
    pub(super) fn refuse_arithmetic(&mut self, sign: char, span: &Span) -> Option<Value> {
        self.refuse(span, format!("`{sign}` is not part of this language"), "write the result")
    }

    /// Reports a type error. `try` cannot catch it if an operand is a string, because Terraform would convert the
    /// string.
    fn wrong_operands<T>(
        &mut self,
        operands: &[&Node],
        span: &Span,
        message: String,
        help: &str,
    ) -> Option<T> {
        if operands.iter().any(|operand| matches!(operand.value, Value::String(_))) {
            self.refuse(span, message, help)
        } else {
            self.invalid(span, message, help)
        }
    }

    fn boolean(&mut self, node: &Node) -> Option<bool> {
        match node.value {
            Value::Bool(value) => Some(value),
            _ => {
                let message = format!("expected true or false, found {}", node.kind());
                self.wrong_operands(&[node], &node.span, message, "compare it with `==`")
            }
        }
    }

    fn compare(&mut self, left: &Node, right: &Expression<'_>, span: &Span) -> Option<Ordering> {
        let right = self.valid(right)?;
        let order = match (&left.value, &right.value) {
            (Value::Number(left), Value::Number(right)) => order(left, right),
            _ => None,
        };
        order.or_else(|| {
            let message = format!("cannot compare {} with {}", left.kind(), right.kind());
            self.wrong_operands(&[left, &right], span, message, "`<`, `<=`, `>` and `>=` need two numbers")
        })
    }
}

fn order(left: &Number, right: &Number) -> Option<Ordering> {
    match (left.as_i128(), right.as_i128()) {
        (Some(left), Some(right)) => Some(left.cmp(&right)),
        _ => left.as_f64()?.partial_cmp(&right.as_f64()?),
    }
}

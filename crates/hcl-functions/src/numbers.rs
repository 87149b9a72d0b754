//! Numeric functions.

use std::num::IntErrorKind;

use bigdecimal::{BigDecimal, RoundingMode, Signed as _, Zero as _};

use super::call::{Call, Failure, Outcome, exactly, invalid, items, only};
use super::decimal::{inexact, integer, number, to_value};
use crate::node::{Node, Value};

/// The maximum length of the result of `range`, as in Terraform.
const MAX_RANGE: usize = 1024;

fn numbers(nodes: &[Node]) -> Outcome<Vec<BigDecimal>> {
    nodes.iter().map(number).collect()
}

pub(super) fn abs(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(to_value(&number(&only(arguments)?)?.abs())?)
}

pub(super) fn ceil(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(to_value(&number(&only(arguments)?)?.with_scale_round(0, RoundingMode::Ceiling))?)
}

pub(super) fn floor(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(to_value(&number(&only(arguments)?)?.with_scale_round(0, RoundingMode::Floor))?)
}

pub(super) fn signum(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(Value::Number(integer(&only(arguments)?)?.signum().into()))
}

pub(super) fn min(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(to_value(numbers(&arguments)?.iter().min().ok_or(Failure::Misuse)?)?)
}

pub(super) fn max(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.scalar(to_value(numbers(&arguments)?.iter().max().ok_or(Failure::Misuse)?)?)
}

pub(super) fn sum(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let sum = numbers(&items(only(arguments)?)?)?.into_iter().reduce(|sum, next| sum + next);
    call.scalar(to_value(&sum.ok_or_else(|| invalid("the list is empty"))?)?)
}

pub(super) fn parseint(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [digits, base] = exactly(arguments)?;
    let Value::String(digits) = digits.value else { return Err(Failure::Misuse) };
    let Ok(base @ 2..=36) = u32::try_from(integer(&base)?) else {
        return Err(Failure::Unsupported("the base is out of range".into(), "use a base from 2 to 36"));
    };
    let number = i128::from_str_radix(&digits, base).map_err(|error| match error.kind() {
        IntErrorKind::PosOverflow | IntErrorKind::NegOverflow => inexact(),
        _ => invalid("the string is not a whole number in that base"),
    })?;
    call.scalar(to_value(&number.into())?)
}

pub(super) fn range(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let numbers = numbers(&arguments)?;
    let (mut next, end) = match numbers.as_slice() {
        [end] => (BigDecimal::zero(), end),
        [start, end] | [start, end, _] => (start.clone(), end),
        _ => return Err(Failure::Misuse),
    };
    let step = numbers.get(2).cloned().unwrap_or_else(|| (end - &next).signum());
    let direction = step.signum();
    if next != *end && (end - &next).signum() != direction {
        return Err(invalid("the step does not lead from the start to the end"));
    }
    let mut list = Vec::new();
    while next != *end && (end - &next).signum() == direction {
        if list.len() == MAX_RANGE {
            let problem = format!("the result has more than {MAX_RANGE} elements");
            return Err(Failure::Unsupported(problem, "use a smaller range or a larger step"));
        }
        list.push(call.scalar(to_value(&next)?)?);
        next += &step;
    }
    call.list(list)
}

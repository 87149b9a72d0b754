//! Converts between values and exact decimals. A number that 64 bits would round is refused.

use bigdecimal::{BigDecimal, ToPrimitive as _};

use super::call::{Failure, Outcome, invalid};
use crate::node::{Node, Value};

pub(super) fn inexact() -> Failure {
    Failure::Unsupported("a number does not fit into 64 bits".into(), "use a string instead")
}

/// Reads text such as `-1.5e3`, `+1` or `.5`. `None` if it is not a number.
pub(super) fn parse(text: &str) -> Option<Outcome<Value>> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if unsigned.starts_with(char::is_alphabetic) || text.parse::<f64>().is_err() {
        return None;
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let literal = format!("{sign}0{whole}.{fraction}0e{exponent}");
    Some(match hcl_reader::literal(&literal, literal.len()) {
        Ok(serde_json::Value::Number(number)) => Ok(Value::Number(number)),
        _ => Err(inexact()),
    })
}

pub(super) fn to_value(number: &BigDecimal) -> Outcome<Value> {
    parse(&number.to_string()).ok_or_else(inexact)?
}

/// A number, or a string that holds one.
pub(super) fn number(node: &Node) -> Outcome<BigDecimal> {
    let value = match &node.value {
        Value::String(text) => &parse(text).ok_or_else(|| invalid("a string is not a decimal number"))??,
        other => other,
    };
    match value {
        Value::Number(number) => number.to_string().parse().map_err(|_| inexact()),
        _ => Err(Failure::Misuse),
    }
}

pub(super) fn whole(node: &Node) -> Outcome<BigDecimal> {
    Some(number(node)?).filter(BigDecimal::is_integer).ok_or_else(|| invalid("a number must be whole"))
}

pub(super) fn integer(node: &Node) -> Outcome<i64> {
    whole(node)?.to_i64().ok_or_else(|| invalid("a number is too large"))
}

/// An index or a count.
pub(super) fn natural(node: &Node) -> Outcome<usize> {
    usize::try_from(integer(node)?).map_err(|_| invalid("an index or a count is negative"))
}

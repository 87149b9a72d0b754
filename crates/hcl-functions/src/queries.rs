//! Functions that only inspect their first argument, so that a shared value is not copied for each workspace.

use unicode_segmentation::UnicodeSegmentation as _;

use super::call::{Call, Failure, Outcome, exactly, invalid, only};
use super::decimal::integer;
use crate::node::{NODE_BYTES, Node, Value};

fn equal(left: &Node, right: &Node) -> bool {
    match (&left.value, &right.value) {
        (Value::Null, Value::Null) => true,
        (Value::Bool(left), Value::Bool(right)) => left == right,
        (Value::Number(left), Value::Number(right)) => left == right,
        (Value::String(left), Value::String(right)) => left == right,
        (Value::List(left), Value::List(right)) | (Value::Set(left), Value::Set(right)) => {
            left.len() == right.len() && left.iter().zip(right).all(|(left, right)| equal(left, right))
        }
        (Value::Map(left), Value::Map(right)) => {
            left.len() == right.len()
                && right.iter().all(|entry| left.find(&entry.key).is_some_and(|own| equal(own, &entry.value)))
        }
        _ => false,
    }
}

fn position(call: &mut Call, items: &[Node], wanted: &Node) -> Outcome<Option<usize>> {
    call.spend(items.len().saturating_mul(wanted.bytes() / NODE_BYTES))?;
    Ok(items.iter().position(|item| equal(item, wanted)))
}

pub(super) fn contains(call: &mut Call, list: &Node, rest: Vec<Node>) -> Outcome {
    let found = position(call, list.items().ok_or(Failure::Misuse)?, &only(rest)?)?;
    Ok(call.plain(Value::Bool(found.is_some())))
}

pub(super) fn index(call: &mut Call, list: &Node, rest: Vec<Node>) -> Outcome {
    let Value::List(items) = &list.value else { return Err(Failure::Misuse) };
    let found =
        position(call, items, &only(rest)?)?.ok_or_else(|| invalid("the value is not in the list"))?;
    Ok(call.plain(Value::Number(found.into())))
}

pub(super) fn element(call: &mut Call, list: &Node, rest: Vec<Node>) -> Outcome {
    let Value::List(items) = &list.value else { return Err(Failure::Misuse) };
    let index = integer(&only(rest)?)?;
    let wrapped = || usize::try_from(index.checked_rem_euclid(items.len().try_into().ok()?)?).ok();
    let index = wrapped().ok_or_else(|| invalid("the list is empty"))?;
    call.spend(items[index].bytes()).map(|()| items[index].clone())
}

pub(super) fn length(call: &mut Call, value: &Node, rest: Vec<Node>) -> Outcome {
    let [] = exactly(rest)?;
    let length = match &value.value {
        Value::String(text) => call.spend(text.len()).map(|()| text.graphemes(true).count())?,
        Value::List(items) | Value::Set(items) => items.len(),
        Value::Map(map) => map.len(),
        _ => return Err(Failure::Misuse),
    };
    Ok(call.plain(Value::Number(length.into())))
}

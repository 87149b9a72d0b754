//! Type conversions.

use std::collections::BTreeMap;
use std::mem::discriminant;

use super::call::{Call, Failure, Outcome, invalid, items, only, text};
use super::decimal::{number, to_value};
use crate::node::{Node, Value};

pub(super) fn boolean(node: &Node) -> Outcome<bool> {
    match &node.value {
        Value::Bool(value) => Ok(*value),
        Value::String(text) => match text.as_str() {
            "true" | "1" => Ok(true),
            "false" | "0" => Ok(false),
            _ => Err(invalid("a string is neither \"true\" nor \"false\"")),
        },
        _ => Err(Failure::Misuse),
    }
}

/// Converts values to one type, as Terraform does for the elements of a list, a set or a map.
pub(super) fn unify(mut nodes: Vec<&mut Node>) -> Outcome<()> {
    let mixed = || invalid("the values cannot be converted to one type");
    nodes.retain(|node| !node.is_null());
    if nodes.iter().any(|node| matches!(node.value, Value::String(_))) {
        for node in nodes {
            node.value = Value::String(node.to_text().ok_or_else(mixed)?);
        }
        return Ok(());
    }
    let kind = |node: &Node| node.items().is_none().then(|| discriminant(&node.value));
    if nodes.windows(2).any(|pair| kind(pair[0]) != kind(pair[1])) {
        return Err(mixed());
    }
    let count = nodes.len();
    let mut columns: BTreeMap<(usize, &str), Vec<&mut Node>> = BTreeMap::new();
    for node in nodes {
        let mut add = |place, child| columns.entry(place).or_default().push(child);
        match &mut node.value {
            Value::List(items) | Value::Set(items) => {
                items.iter_mut().enumerate().for_each(|(index, item)| add((index, ""), item));
            }
            Value::Map(map) => map.pairs_mut().for_each(|(key, value)| add((0, key), value)),
            _ => {}
        }
    }
    // Tuples and objects of one shape have a type for each position. Others become lists and maps.
    if columns.values().all(|column| column.len() == count) {
        columns.into_values().try_for_each(unify)
    } else {
        unify(columns.into_values().flatten().collect())
    }
}

pub(super) fn unified(mut nodes: Vec<Node>) -> Outcome<Vec<Node>> {
    unify(nodes.iter_mut().collect()).map(|()| nodes)
}

pub(super) fn unless_null(arguments: Vec<Node>, convert: impl FnOnce(Node) -> Outcome) -> Outcome {
    let node = only(arguments)?;
    if node.is_null() { Ok(node) } else { convert(node) }
}

pub(super) fn tostring(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |node| call.string(text(&node)?))
}

pub(super) fn tonumber(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |node| call.scalar(to_value(&number(&node)?)?))
}

pub(super) fn tobool(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |node| call.scalar(Value::Bool(boolean(&node)?)))
}

pub(super) fn tolist(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |node| call.list(unified(items(node)?)?))
}

pub(super) fn tomap(_: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |mut node| {
        let Value::Map(map) = &mut node.value else { return Err(Failure::Misuse) };
        unify(map.pairs_mut().map(|(_, value)| value).collect()).map(|()| node)
    })
}

pub(super) fn nonsensitive(_: &mut Call, arguments: Vec<Node>) -> Outcome {
    let mut node = only(arguments)?;
    node.mark_nonsensitive();
    Ok(node)
}

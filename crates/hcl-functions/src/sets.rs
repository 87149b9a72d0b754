//! Functions on sets.

use std::collections::HashSet;

use indexmap::IndexMap;

use super::call::{Call, Failure, Outcome, exactly, items, only};
use super::convert::{unified, unify, unless_null};
use super::decimal::number;
use super::json::encode;
use crate::node::{NODE_BYTES, Node, Value};

fn without_duplicates(items: Vec<Node>) -> Vec<Node> {
    let mut seen: IndexMap<String, Node> = IndexMap::new();
    for item in items {
        seen.entry(encode(&item)).and_modify(|first| first.origin.add(&item.origin)).or_insert(item);
    }
    seen.into_values().collect()
}

/// A sorted set of elements that have one type.
fn set(call: &Call, items: Vec<Node>) -> Node {
    let mut items = without_duplicates(items);
    items.sort_by_cached_key(|item| match &item.value {
        Value::String(text) => (false, None, text.clone()),
        _ => (item.is_null(), number(item).ok(), encode(item)),
    });
    call.plain(Value::Set(items))
}

/// The elements of one or more collections, converted to one type.
fn operands(arguments: Vec<Node>) -> Outcome<Vec<Vec<Node>>> {
    let mut lists: Vec<_> = arguments.into_iter().map(items).collect::<Outcome<_>>()?;
    unify(lists.iter_mut().flatten().collect())?;
    if lists.is_empty() { Err(Failure::Misuse) } else { Ok(lists) }
}

pub(super) fn distinct(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.list(without_duplicates(unified(items(only(arguments)?)?)?))
}

pub(super) fn toset(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    unless_null(arguments, |list| Ok(set(call, unified(items(list)?)?)))
}

pub(super) fn setunion(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    Ok(set(call, operands(arguments)?.into_iter().flatten().collect()))
}

pub(super) fn setintersection(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let common = operands(arguments)?.into_iter().reduce(|mut common, other| {
        let other: HashSet<_> = other.iter().map(encode).collect();
        common.retain(|item| other.contains(&encode(item)));
        without_duplicates(common)
    });
    Ok(set(call, common.unwrap_or_default()))
}

pub(super) fn setsubtract(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [mut rest, removed] = exactly(operands(arguments)?)?;
    let removed: HashSet<_> = removed.iter().map(encode).collect();
    rest.retain(|item| !removed.contains(&encode(item)));
    Ok(set(call, rest))
}

/// A list if all arguments are lists, and otherwise a set.
pub(super) fn setproduct(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let is_set = arguments.iter().any(|argument| matches!(argument.value, Value::Set(_)));
    let mut lists: Vec<_> = arguments.into_iter().map(items).collect::<Outcome<_>>()?;
    if lists.len() < 2 {
        return Err(Failure::Misuse);
    }
    if is_set {
        lists = lists.into_iter().map(without_duplicates).collect();
    }
    let count = lists.iter().fold(1_usize, |count, list| count.saturating_mul(list.len()));
    call.spend(count.saturating_mul(NODE_BYTES))?;
    for list in &lists {
        // Each element of a list appears in an equal share of the combinations.
        let share = count.checked_div(list.len()).unwrap_or(0);
        call.spend(share.saturating_mul(list.iter().map(Node::bytes).sum()))?;
    }
    let combination = |number: usize| {
        let mut period = count;
        let items = lists.iter().map(|list| {
            period /= list.len();
            list[number / period % list.len()].clone()
        });
        call.plain(Value::List(items.collect()))
    };
    let combinations = (0..count).map(combination).collect();
    Ok(call.plain(if is_set { Value::Set(combinations) } else { Value::List(combinations) }))
}

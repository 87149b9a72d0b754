//! `collection/lists`.

use super::{Call, Functions};
use crate::error::Error;
use crate::value::Value;
use crate::value::ops::{self, Truth};

pub(super) const FUNCTIONS: Functions = &[
    (&["concat"], |call| combine_lists(call, concat)),
    (&["difference", "diff"], |call| combine_lists(call, difference)),
    (&["intersection"], |call| combine_lists(call, intersection)),
    (&["sort"], sort),
    (&["sum"], |call| call.with(sum)),
    (&["union"], |call| combine_lists(call, union)),
];

type Items = Vec<Value>;

/// Applies `combine` to the first list argument and the remaining ones.
fn combine_lists(
    call: &mut Call<'_, '_>,
    combine: impl Fn(&Call<'_, '_>, Items, Vec<Items>) -> Result<Items, Error>,
) -> Result<Value, Error> {
    call.if_defined(|call| {
        let mut lists = call.args.iter().map(|arg| call.list(arg));
        let first = lists.next().ok_or_else(|| call.error("needs a list"))??;
        combine(call, first, lists.collect::<Result<_, _>>()?).map(Value::list)
    })
}

fn concat(call: &Call<'_, '_>, mut first: Items, others: Vec<Items>) -> Result<Items, Error> {
    if others.is_empty() {
        return Err(call.error("needs at least two lists"));
    }
    first.extend(others.into_iter().flatten());
    Ok(first)
}

/// Returns the unique elements of all lists, in order of first appearance.
fn union(call: &Call<'_, '_>, first: Items, others: Vec<Items>) -> Result<Items, Error> {
    let mut kept = Vec::new();
    for item in first.into_iter().chain(others.into_iter().flatten()) {
        if !has(call, &kept, &item)? {
            kept.push(item);
        }
    }
    Ok(kept)
}

/// Returns the unique elements common to all lists.
fn intersection(call: &Call<'_, '_>, first: Items, others: Vec<Items>) -> Result<Items, Error> {
    let common =
        others.iter().try_fold(first, |items, other| filter_by_membership(call, items, other, true))?;
    union(call, common, Vec::new())
}

/// Returns the elements of the first list that are in no other.
fn difference(call: &Call<'_, '_>, first: Items, others: Vec<Items>) -> Result<Items, Error> {
    others.iter().try_fold(first, |items, other| filter_by_membership(call, items, other, false))
}

fn filter_by_membership(
    call: &Call<'_, '_>,
    items: Items,
    other: &[Value],
    in_other: bool,
) -> Result<Items, Error> {
    call.eval.meter.steps(items.len())?;
    let mut kept = Vec::new();
    for item in items {
        if has(call, other, &item)? == in_other {
            kept.push(item);
        }
    }
    Ok(kept)
}

fn sum(call: &mut Call<'_, '_>, [items]: [Value; 1]) -> Result<Value, Error> {
    let mut sum = 0.0;
    for item in call.list(&items)? {
        match item {
            Value::Int(i) => sum += i as f64,
            Value::Float(f) => sum += f,
            Value::Undefined(origin) => return Ok(Value::Undefined(origin)),
            other => return Err(call.type_error("numbers", &other)),
        }
    }
    Ok(Value::Float(sum))
}

fn has(call: &Call<'_, '_>, items: &[Value], wanted: &Value) -> Result<bool, Error> {
    for item in items {
        if ops::equal(item, wanted, &call.eval.meter)? == Truth::True {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Implements a merge sort, because the policy's comparator may fail or be inconsistent, which makes the standard
/// library's sort panic.
fn sort(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [items, compare] = call.exactly()?;
    if items.is_undefined() {
        return Ok(items);
    }
    let mut items = call.list(&items)?;
    let mut width = 1;
    while width < items.len() {
        let mut merged = Vec::with_capacity(items.len());
        for run in items.chunks(width * 2) {
            let (left, right) = run.split_at(width.min(run.len()));
            let (mut left, mut right) = (left.iter().peekable(), right.iter().peekable());
            while let (Some(a), Some(b)) = (left.peek(), right.peek()) {
                let order = call.callback(&compare, vec![(*a).clone(), (*b).clone()])?;
                let greater = match order {
                    Value::Int(order) => order > 0,
                    Value::Float(order) => order > 0.0,
                    other => return Err(call.type_error("a function that returns -1, 0 or 1", &other)),
                };
                merged.extend(if greater { right.next() } else { left.next() }.cloned());
            }
            merged.extend(left.cloned());
            merged.extend(right.cloned());
        }
        items = merged;
        width *= 2;
    }
    Ok(Value::list(items))
}

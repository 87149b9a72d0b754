//! `collection`: filter, find, matches, reject, reduce over lists and maps.

use super::{Call, Functions};
use crate::error::Error;
use crate::value::Value;
use crate::value::ops::{self, Truth};

pub(super) const FUNCTIONS: Functions = &[
    (&["filter"], |call| over(call, |call, entries, with| filter_entries(call, entries, with, true))),
    (&["find"], |call| over(call, find)),
    (&["matches"], |call| over(call, matching)),
    (&["reduce"], reduce),
    (&["reject"], |call| over(call, |call, entries, with| filter_entries(call, entries, with, false))),
];

/// `(index or key, value)` pairs.
type Entries = Vec<(Value, Value)>;

/// Calls `walk` with a collection's entries and the second argument. An undefined collection yields `undefined`.
fn over(
    call: &mut Call<'_, '_>,
    walk: impl Fn(&mut Call<'_, '_>, Entries, &Value) -> Result<Value, Error>,
) -> Result<Value, Error> {
    let [items, with] = call.exactly()?;
    if items.is_undefined() {
        return Ok(items);
    }
    let entries = entries(call, &items)?;
    walk(call, entries, &with)
}

fn matching(call: &mut Call<'_, '_>, entries: Entries, partial: &Value) -> Result<Value, Error> {
    let Value::Map(_) = partial else { return Err(call.type_error("a map to compare with", partial)) };
    let mut kept = Vec::new();
    for (_, item) in entries {
        if includes(call, &item, partial, 0)? {
            kept.push(item);
        }
    }
    Ok(Value::list(kept))
}

fn find(call: &mut Call<'_, '_>, entries: Entries, with: &Value) -> Result<Value, Error> {
    for (key, item) in entries {
        if predicate(call, with, &key, &item)? == Truth::True {
            return Ok(item);
        }
    }
    Ok(call.missing())
}

/// An undefined predicate is not true: `filter` leaves the element out, `reject` keeps it.
fn filter_entries(
    call: &mut Call<'_, '_>,
    entries: Entries,
    with: &Value,
    wanted: bool,
) -> Result<Value, Error> {
    let mut kept = Vec::new();
    for (key, item) in entries {
        if (predicate(call, with, &key, &item)? == Truth::True) == wanted {
            kept.push(item);
        }
    }
    Ok(Value::list(kept))
}

fn entries(call: &Call<'_, '_>, items: &Value) -> Result<Entries, Error> {
    match items {
        Value::List(_) => {
            let items = call.list(items)?.into_iter().enumerate();
            Ok(items.map(|(at, value)| (Value::Int(at as i64), value)).collect())
        }
        Value::Map(map) => {
            Ok(call.entries(map)?.into_iter().map(|(key, value)| (Value::from_key(&key), value)).collect())
        }
        other => Err(call.type_error("a list or a map", other)),
    }
}

/// Calls the predicate with the value, plus the key or index if it takes two parameters.
fn predicate(call: &mut Call<'_, '_>, with: &Value, key: &Value, item: &Value) -> Result<Truth, Error> {
    let result = match with {
        Value::Func(closure) if closure.arity() == 2 => {
            call.callback(with, vec![item.clone(), key.clone()])?
        }
        Value::Func(_) | Value::Builtin(_) | Value::Native(_) => call.callback(with, vec![item.clone()])?,
        other => return Err(call.type_error("a function", other)),
    };
    Ok(match result {
        Value::Bool(value) => value.into(),
        Value::Undefined(origin) => Truth::Undefined(origin),
        _ => Truth::False,
    })
}

fn reduce(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let (items, with, initial) = match &call.args[..] {
        [items, with, initial] => (items.clone(), with.clone(), initial.clone()),
        // Without an initial value, start with `undefined`, so that the omission is noticeable.
        [items, with] => (items.clone(), with.clone(), call.missing()),
        args => return Err(call.error(format!("takes 2 or 3 arguments, not {}", args.len()))),
    };
    if items.is_undefined() {
        return Ok(items);
    }
    let entries = entries(call, &items)?;
    let arity = match &with {
        Value::Func(closure) => closure.arity(),
        Value::Builtin(_) | Value::Native(_) => 2,
        other => return Err(call.type_error("a function", other)),
    };
    let mut result = initial;
    for (key, item) in entries {
        let mut args = vec![result, item];
        if arity > 2 {
            args.push(key);
        }
        result = call.callback(&with, args)?;
    }
    Ok(result)
}

/// Whether everything in `partial` is in `item` too.
fn includes(call: &Call<'_, '_>, item: &Value, partial: &Value, depth: u32) -> Result<bool, Error> {
    let meter = &call.eval.meter;
    meter.step()?;
    ops::nested(meter, depth, || match (item, partial) {
        (Value::Map(item), Value::Map(partial)) => {
            for (key, wanted) in partial.snapshot(meter)? {
                meter.look_up(&key)?;
                let Some(found) = item.get(&key) else { return Ok(false) };
                if !includes(call, &found, &wanted, depth + 1)? {
                    return Ok(false);
                }
            }
            Ok(true)
        }
        (Value::List(item), Value::List(partial)) => {
            if item.len() != partial.len() {
                return Ok(false);
            }
            for (found, wanted) in item.snapshot(meter)?.iter().zip(partial.snapshot(meter)?) {
                if !includes(call, found, &wanted, depth + 1)? {
                    return Ok(false);
                }
            }
            Ok(true)
        }
        (item, partial) => Ok(ops::equal(item, partial, meter)? == Truth::True),
    })
}

//! Terraform's functions. Calls with known arguments are exact, and those that build paths also accept unknown parts.

use std::rc::Rc;

use hcl_functions::{Call, FUNCTIONS, Failure};

use crate::budget::Budget;
use crate::value::{MAX_WEIGHT, Map, Value};
use crate::wildcards::ANY;

/// Returns a call's budget cost, in the units of [`Value::weight`].
pub(crate) fn cost(name: &str, arguments: &[Value]) -> usize {
    match (name, arguments) {
        ("lookup" | "element", [Value::Map(..) | Value::List(..), key, ..]) if key.is_known() => key.weight(),
        _ => arguments.iter().map(Value::weight).sum(),
    }
}

/// Evaluates a function. No argument is a [`Value::OneOf`]. Returns `None` if the result is unknown.
pub(crate) fn call(name: &str, arguments: &[Value], budget: &mut Budget) -> Option<Value> {
    select(name, arguments)
        .or_else(|| exact(name, arguments, budget))
        .or_else(|| rearrange(name, arguments))
        .or_else(|| approximate(name, arguments))
}

/// The functions that return an argument or one element, and so need not convert a large collection.
fn select(name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("sensitive" | "nonsensitive" | "tomap" | "pathexpand", [value]) => value.clone(),
        ("lookup", [Value::Map(map, _), key, default @ ..]) => {
            map.get(&key.known_text()?).or(default.first()).cloned().unwrap_or(Value::Error)
        }
        ("element", [Value::List(items, _), index]) => {
            items.get(index.as_index()?.checked_rem(items.len())?)?.clone()
        }
        _ => return None,
    })
}

fn exact(name: &str, arguments: &[Value], budget: &mut Budget) -> Option<Value> {
    let function = FUNCTIONS.iter().find(|function| function.name == name)?;
    let arguments: Vec<_> = arguments.iter().map(Value::to_node).collect::<Option<_>>()?;
    let mut call = Call::new(&[], &(0..0), budget.remaining().min(2 * MAX_WEIGHT));
    let result = function.apply(&mut call, &mut budget.patterns, arguments);
    budget.spend(call.spent());
    match result {
        Ok(node) => Some(Value::from_node(&node)),
        Err(Failure::Invalid(_)) => Some(Value::Error),
        Err(Failure::Misuse | Failure::Unsupported(..) | Failure::OverBudget) => None,
    }
}

/// The functions whose result has a known shape if their arguments have one.
fn rearrange(name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("tostring", [value]) => Value::text(&value.pattern()),
        ("format", [format, values @ ..]) => formatted(&format.known_text()?, values),
        ("join", [separator, list]) => {
            let parts = list.as_list()?.iter().flat_map(|item| [separator, item]);
            Value::concat(parts.skip(1).map(Value::pattern))
        }
        ("coalesce", _) => {
            arguments.iter().find(|value| !is_blank(value)).filter(|it| !may_be_blank(it))?.clone()
        }
        ("merge", _) => {
            let mut merged = Map::new();
            for map in arguments.iter().filter(|map| **map != Value::Null) {
                merged.extend(map.as_map()?.clone());
            }
            Value::map(merged)
        }
        ("concat", _) => {
            Value::list(arguments.iter().map(Value::as_list).collect::<Option<Vec<_>>>()?.concat())
        }
        ("keys", [Value::Map(map, _)]) => Value::list(map.keys().cloned().map(Value::Text)),
        ("values", [Value::Map(map, _)]) => Value::list(map.values().cloned()),
        ("length", [Value::Map(map, _)]) => Value::Integer(map.len().try_into().ok()?),
        ("length", [list]) => Value::Integer(list.as_list()?.len().try_into().ok()?),
        ("tolist", [list]) => Value::list(list.as_list()?.iter().cloned()),
        ("reverse", [list]) => Value::list(list.as_list()?.iter().rev().cloned()),
        ("slice", [list, from, to]) => {
            Value::list(list.as_list()?.get(from.as_index()?..to.as_index()?)?.iter().cloned())
        }
        ("flatten", [list]) => Value::list(flattened(list.as_list()?)?),
        ("compact", [list]) if !list.as_list()?.iter().any(may_be_blank) => {
            Value::list(list.children().filter(|item| !is_blank(item)).cloned())
        }
        _ => return None,
    })
}

/// The functions whose result consists of elements of their arguments.
fn approximate(name: &str, arguments: &[Value]) -> Option<Value> {
    let items = |values: &[Value]| Value::one_of(values.iter().flat_map(Value::possible_items));
    let keys = || Value::one_of(arguments.iter().flat_map(Value::possible_entries).map(|(key, _)| key));
    let list = |element| Value::open(Value::Unknown, element);
    Some(match (name, arguments) {
        ("toset" | "setunion" | "setintersection" | "setsubtract", _) => {
            Value::open(items(arguments), items(arguments))
        }
        (
            "sort" | "distinct" | "compact" | "tolist" | "reverse" | "values" | "concat" | "coalescelist",
            _,
        ) => list(items(arguments)),
        ("slice", [first, ..]) => list(Value::one_of(first.possible_items())),
        ("flatten", [first]) => list(Value::one_of(leaves(first))),
        ("keys", _) => list(keys()),
        ("merge", _) => Value::open(keys(), items(arguments)),
        ("coalesce", _) => Value::one_of(arguments.iter().cloned()),
        ("lookup", [map, _, default @ ..]) => {
            Value::one_of([map.possible_items(), default.to_vec()].concat())
        }
        ("element", [first, _]) => Value::one_of(first.possible_items()),
        ("formatlist", [format, values @ ..]) => {
            let format = format.known_text()?;
            let at = values
                .iter()
                .position(|value| matches!(value, Value::List(..) | Value::Set(..) | Value::Open(..)))?;
            let (items, size) =
                (values[at].possible_items(), arguments.iter().map(Value::weight).sum::<usize>());
            let with = |item: &Value| {
                formatted(&format, &[&values[..at], std::slice::from_ref(item), &values[at + 1..]].concat())
            };
            let items: Vec<_> = items.iter().flat_map(Value::alternatives).collect();
            (items.len() * size <= MAX_WEIGHT).then(|| list(Value::one_of(items.into_iter().map(with))))?
        }
        _ => return None,
    })
}

fn is_blank(value: &Value) -> bool {
    *value == Value::Null || value.pattern().is_empty()
}

fn may_be_blank(value: &Value) -> bool {
    let may_be = |choice: &Value| choice.pattern().trim_start_matches(ANY).is_empty();
    !value.is_known() && value.alternatives().iter().any(may_be)
}

fn flattened(items: &[Value]) -> Option<Vec<Value>> {
    let mut flat = Vec::new();
    for item in items {
        match item {
            Value::List(inner, _) | Value::Set(inner, _) => flat.extend(flattened(inner)?),
            _ if item.alternatives().iter().any(may_be_list) => return None,
            _ => flat.push(item.clone()),
        }
    }
    Some(flat)
}

fn may_be_list(value: &Value) -> bool {
    matches!(value, Value::Unknown | Value::List(..) | Value::Set(..) | Value::Open(..))
}

/// The elements that `flatten` may return.
fn leaves(value: &Value) -> Vec<Value> {
    match value {
        Value::List(..) | Value::Set(..) | Value::OneOf(..) => value.children().flat_map(leaves).collect(),
        Value::Open(pair, _) => leaves(&pair[1]),
        _ => vec![value.clone()],
    }
}

/// Evaluates `format`. The result is unknown from the first verb other than a plain `%s`, `%v` or `%d`.
fn formatted(format: &str, values: &[Value]) -> Value {
    let mut pieces = format.split('%');
    let mut parts: Vec<Rc<str>> = pieces.next().map(Rc::from).into_iter().collect();
    for (index, piece) in pieces.enumerate() {
        match piece.strip_prefix(['s', 'v', 'd']).zip(values.get(index)) {
            Some((text, value)) => parts.extend([value.pattern(), text.into()]),
            None => return Value::concat(parts.into_iter().chain([ANY.into()])),
        }
    }
    Value::concat(parts)
}

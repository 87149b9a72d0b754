//! Reads, inspects and displays Rego values.

use std::{cmp::Ordering, collections::BTreeMap};

use ::sentinel::terraform::{DocumentError, read_document};
use regorus::{Value, value::Set};
use serde_json::value::RawValue;

use super::number;

/// Builds the input document, `{"plan": …, "run": …}`.
pub(crate) fn input(plan_json: &str, run: &serde_json::Value) -> Result<Value, String> {
    let plan = from_json(plan_json).map_err(|e| {
        // Reparse to report the location of an oversized number.
        let why = match read_document(plan_json.as_bytes()) {
            Err(number @ DocumentError::NumberTooLarge { .. }) => number.to_string(),
            _ => e.to_string(),
        };
        format!("the plan cannot be read as Rego input: {why}")
    })?;
    let run = serde_json::from_value(run.clone())
        .map_err(|e| format!("the run cannot be read as Rego input: {e}"))?;
    Ok(BTreeMap::from([("plan".into(), plan), ("run".into(), run)]).into())
}

/// Reads JSON without rounding long integers.
pub(super) fn from_json(text: &str) -> anyhow::Result<Value> {
    // This also bounds the nesting.
    let value = Value::from_json_str(text)?;
    if has_rounded_integer(&value) { exact(serde_json::from_str(text)?) } else { Ok(value) }
}

fn has_rounded_integer(value: &Value) -> bool {
    match value {
        Value::Number(number) => {
            number.is_integer() && number.as_i64().is_none_or(|n| n.unsigned_abs() >> 53 > 0)
        }
        Value::Array(items) => items.iter().any(has_rounded_integer),
        Value::Object(fields) => fields.values().any(has_rounded_integer),
        _ => false,
    }
}

fn exact(json: &RawValue) -> anyhow::Result<Value> {
    let text = json.get();
    match text.bytes().next() {
        Some(b'[') => {
            let items: Vec<&RawValue> = serde_json::from_str(text)?;
            items.into_iter().map(exact).collect::<Result<Vec<_>, _>>().map(Value::from)
        }
        Some(b'{') => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;
            let fields = fields.into_iter().map(|(key, value)| Ok((key.into(), exact(value)?)));
            fields.collect::<anyhow::Result<BTreeMap<Value, Value>>>().map(Value::from)
        }
        Some(b'-' | b'0'..=b'9') => number::parse(text),
        _ => Value::from_json_str(text),
    }
}

pub(super) const fn is_collection(value: &Value) -> bool {
    matches!(value, Value::Array(_) | Value::Set(_) | Value::Object(_))
}

/// The keys and values of a collection. A member of a set is its own key.
pub(super) fn entries(value: &Value) -> Box<dyn Iterator<Item = (Value, &Value)> + '_> {
    match value {
        Value::Array(items) => Box::new(items.iter().enumerate().map(|(index, item)| (index.into(), item))),
        Value::Set(items) => Box::new(in_order(items).into_iter().map(|item| (item.clone(), item))),
        Value::Object(fields) => Box::new(fields.iter_sorted().map(|(key, value)| (key.clone(), value))),
        _ => Box::new(std::iter::empty()),
    }
}

/// The members of a set in OPA's order.
pub(super) fn in_order(set: &Set) -> Vec<&Value> {
    let mut members: Vec<&Value> = set.iter_sorted().collect();
    members.sort_by(|left, right| compare(left, right));
    members
}

pub(super) fn child<'v>(value: &'v Value, key: &Value) -> Option<&'v Value> {
    Some(&value[key]).filter(|child| !matches!(child, Value::Undefined))
}

/// Returns a copy of `document` with `value` at `path`, replacing non-objects along the path with objects.
pub(super) fn with_value_at(document: &Value, path: &[Value], value: Value) -> Value {
    let Some((key, rest)) = path.split_first() else { return value };
    let mut fields = document.as_object().cloned().unwrap_or_default();
    let value = with_value_at(fields.get(key).unwrap_or(&Value::Null), rest, value);
    fields.insert(key.clone(), value);
    fields.into()
}

/// OPA's order of values. Unlike `Value::cmp`, it puts objects before sets.
pub(super) fn compare(left: &Value, right: &Value) -> Ordering {
    match (left, right) {
        (Value::Object(_), Value::Set(_)) => Ordering::Less,
        (Value::Set(_), Value::Object(_)) => Ordering::Greater,
        (Value::Array(_), Value::Array(_))
        | (Value::Set(_), Value::Set(_))
        | (Value::Object(_), Value::Object(_)) => {
            let mut others = entries(right);
            for (key, value) in entries(left) {
                let Some((other_key, other)) = others.next() else { return Ordering::Greater };
                let order = compare(&key, &other_key).then_with(|| compare(value, other));
                if order.is_ne() {
                    return order;
                }
            }
            others.next().map_or(Ordering::Equal, |_| Ordering::Less)
        }
        _ => left.cmp(right),
    }
}

/// Formats a value in Rego syntax, without quotes if it is a string.
pub(super) fn show(value: &Value) -> String {
    match value {
        Value::String(text) => text.to_string(),
        other => {
            let mut out = String::new();
            notation(other, &mut out);
            out
        }
    }
}

fn notation(value: &Value, out: &mut String) {
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Number(number) => out.push_str(&number.format_decimal()),
        Value::String(text) => out.push_str(&serde_json::Value::from(text.as_ref()).to_string()),
        Value::Array(items) => sequence(out, ('[', ']'), items.iter(), notation),
        Value::Set(items) if items.is_empty() => out.push_str("set()"),
        Value::Set(items) => sequence(out, ('{', '}'), in_order(items).into_iter(), notation),
        Value::Object(fields) => sequence(out, ('{', '}'), fields.iter_sorted(), |(key, value), out| {
            notation(key, out);
            out.push_str(": ");
            notation(value, out);
        }),
        Value::Undefined => out.push_str("<undefined>"),
    }
}

fn sequence<T>(
    out: &mut String,
    (open, close): (char, char),
    items: impl Iterator<Item = T>,
    each: impl Fn(T, &mut String),
) {
    out.push(open);
    for (index, item) in items.enumerate() {
        if index > 0 {
            out.push_str(", ");
        }
        each(item, out);
    }
    out.push(close);
}

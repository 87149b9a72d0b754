//! `jsonencode` and `jsondecode`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::call::{Call, Outcome, check_depth, invalid, only, texts};
use super::decimal;
use crate::node::{Node, Value};

/// A JSON string with Terraform's additional escapes.
pub(super) fn quote(text: &str) -> String {
    let mut json = String::new();
    for character in serde_json::Value::from(text).to_string().chars() {
        match character {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => json += &format!("\\u{:04x}", u32::from(character)),
            _ => json.push(character),
        }
    }
    json
}

/// JSON with sorted keys and without exponents, so equal values have equal text.
pub(super) fn encode(node: &Node) -> String {
    match &node.value {
        Value::String(text) => quote(text),
        Value::List(items) | Value::Set(items) => {
            format!("[{}]", items.iter().map(encode).collect::<Vec<_>>().join(","))
        }
        Value::Map(map) => {
            let sorted: BTreeMap<_, _> = map.iter().map(|entry| (&entry.key, &entry.value)).collect();
            let members = sorted.into_iter().map(|(key, value)| format!("{}:{}", quote(key), encode(value)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(","))
        }
        _ => node.to_text().unwrap_or_else(|| "null".to_owned()),
    }
}

pub(super) fn jsonencode(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.string(encode(&only(arguments)?))
}

pub(super) fn jsondecode(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text] = texts(arguments)?;
    decode(call, parse(&text)?, 0)
}

/// Parses JSON. `T` must match the text's type, because serde's type errors would quote the input.
fn parse<'t, T: Deserialize<'t>>(text: &'t str) -> Outcome<T> {
    serde_json::from_str(text).map_err(|error| invalid(format!("invalid JSON: {error}")))
}

/// Decodes one level at a time, because only a raw value has the exact digits of a number.
fn decode(call: &mut Call, raw: &RawValue, depth: usize) -> Outcome {
    let text = raw.get();
    if text.starts_with(['[', '{']) {
        check_depth(depth + 1)?;
        call.spend(text.len())?;
    }
    match text.bytes().next() {
        Some(b'[') => {
            let items = parse::<Vec<&RawValue>>(text)?.into_iter().map(|item| decode(call, item, depth + 1));
            let items = items.collect::<Outcome<_>>()?;
            call.list(items)
        }
        Some(b'{') => {
            let pairs = parse::<BTreeMap<String, &RawValue>>(text)?.into_iter();
            let pairs = pairs.map(|(key, value)| Ok((key, decode(call, value, depth + 1)?)));
            let pairs: Vec<_> = pairs.collect::<Outcome<_>>()?;
            call.map(pairs)
        }
        Some(b'"') => call.string(parse::<String>(text)?),
        Some(b't' | b'f') => call.scalar(Value::Bool(text == "true")),
        _ => call.scalar(decimal::parse(text).unwrap_or(Ok(Value::Null))?),
    }
}

//! The Terraform functions that repositories use to build paths. The result of any other is unknown.

use std::collections::BTreeSet;
use std::rc::Rc;

use regex::{Captures, Regex, RegexBuilder};

use crate::decode;
use crate::path::{self, MAX_PATH_BYTES};
use crate::value::{ANY, Map, Value};

const MAX_REGEX_BYTES: usize = 1 << 17;

/// Returns a call's budget cost, in the units of [`Value::weight`].
pub(crate) fn cost(name: &str, arguments: &[Value]) -> usize {
    let weight = arguments.iter().map(Value::weight).sum();
    match (name, arguments) {
        ("lookup" | "element", [_, key, ..]) => key.weight(),
        ("regex" | "regexall", _) => weight + MAX_REGEX_BYTES,
        ("replace", [_, from, _]) if as_regex(&from.pattern()).is_some() => weight + MAX_REGEX_BYTES,
        ("yamldecode" | "jsondecode" | "split", _) => weight * 8,
        _ => weight,
    }
}

/// Evaluates a function. Returns `None` if the result is unknown.
pub(crate) fn call(name: &str, arguments: &[Value]) -> Option<Value> {
    on_values(name, arguments).or_else(|| {
        let texts: Vec<_> = arguments.iter().map(Value::known_text).collect::<Option<_>>()?;
        on_strings(name, &texts.iter().map(|text| &**text).collect::<Vec<_>>())
    })
}

fn on_values(name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("sensitive" | "nonsensitive" | "tomap" | "pathexpand", [value])
        | ("tostring", [value @ Value::Null])
        | ("toset" | "tolist" | "sort" | "distinct", [value @ Value::Matches(_)]) => value.clone(),
        ("tostring", [value]) => Value::text(&value.pattern()),
        ("tobool", [value]) => Value::Bool(value.as_bool()?),
        ("tonumber", [value]) => Value::Integer(value.as_integer()?),
        ("format", [format, values @ ..]) => formatted(&format.known_text()?, values),
        ("join", [separator, list]) => {
            let parts = list.as_list()?.iter().flat_map(|item| [separator, item]);
            Value::concat(parts.skip(1).map(Value::pattern))
        }
        ("coalesce", _) => {
            arguments.iter().find(|value| !is_blank(value)).filter(|it| !may_be_blank(it))?.clone()
        }
        ("lookup", [map, key, default @ ..]) => {
            map.as_map()?.get(&key.known_text()?).or(default.first()).cloned().unwrap_or(Value::Error)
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
        (_, [list, rest @ ..]) => on_list(name, list.as_list()?, rest)?,
        _ => return None,
    })
}

fn on_list(name: &str, items: &[Value], arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("tolist", []) => Value::list(items.iter().cloned()),
        ("length", []) => Value::Integer(items.len().try_into().ok()?),
        ("reverse", []) => Value::list(items.iter().rev().cloned()),
        ("element", [index]) => items.get(index.as_index()?.checked_rem(items.len())?)?.clone(),
        ("slice", [from, to]) => Value::list(items.get(from.as_index()?..to.as_index()?)?.iter().cloned()),
        ("flatten", []) => Value::list(flattened(items)?),
        ("compact", []) if !items.iter().any(may_be_blank) => {
            Value::list(items.iter().filter(|item| !is_blank(item)).cloned())
        }
        _ if !items.iter().chain(arguments).all(Value::is_known) => return None,
        ("contains", [wanted]) => Value::Bool(items.contains(wanted)),
        ("index", [wanted]) => Value::Integer(items.iter().position(|item| item == wanted)?.try_into().ok()?),
        ("sort" | "distinct" | "toset", []) => {
            let string = |item: &Value| if let Value::Text(text) = item { Some(text.clone()) } else { None };
            let mut texts: Vec<_> = items.iter().map(string).collect::<Option<_>>()?;
            let mut seen = BTreeSet::new();
            texts.retain(|text| name == "sort" || seen.insert(text.clone()));
            if name != "distinct" {
                texts.sort();
            }
            match Value::list(texts.into_iter().map(Value::Text)) {
                Value::List(items, extent) if name == "toset" => Value::Set(items, extent),
                list => list,
            }
        }
        _ => return None,
    })
}

fn on_strings(name: &str, arguments: &[&str]) -> Option<Value> {
    Some(match (name, arguments) {
        ("jsondecode", [text]) => decode::from_json(&serde_json::from_str(text).ok()?),
        ("yamldecode", [text]) => decode::yaml(text)?,
        ("trimspace", [text]) => Value::text(text.trim()),
        ("chomp", [text]) => Value::text(text.trim_end_matches(['\r', '\n'])),
        ("split", [separator, text]) if !separator.is_empty() => {
            Value::list(text.split(separator).map(Value::text))
        }
        ("replace", [text, from, to]) if !from.is_empty() && as_regex(from).is_none() => {
            Value::concat(text.split(from).flat_map(|piece| [*to, piece]).skip(1))
        }
        // Some of the remaining functions take quadratic time.
        _ if arguments.iter().map(|text| text.len()).sum::<usize>() > MAX_PATH_BYTES / 4 => return None,
        ("lower", [text]) => Value::text(&text.to_lowercase()),
        ("upper", [text]) => Value::text(&text.to_uppercase()),
        ("trim", [text, set]) => Value::text(text.trim_matches(|character| set.contains(character))),
        ("trimprefix", [text, prefix]) => Value::text(text.strip_prefix(prefix).unwrap_or(text)),
        ("trimsuffix", [text, suffix]) => Value::text(text.strip_suffix(suffix).unwrap_or(text)),
        ("startswith", [text, prefix]) => Value::Bool(text.starts_with(prefix)),
        ("endswith", [text, suffix]) => Value::Bool(text.ends_with(suffix)),
        ("strcontains", [text, part]) => Value::Bool(text.contains(part)),
        ("length", [text]) if text.is_ascii() => Value::Integer(text.len().try_into().ok()?),
        ("substr", [text, offset, length]) if text.is_ascii() => {
            let rest = text.get(offset.parse::<usize>().ok()?..)?;
            Value::text(if *length == "-1" { rest } else { &rest[..rest.len().min(length.parse().ok()?)] })
        }
        ("dirname", [text]) => Value::text(&path::dirname(text)?),
        ("basename", [text]) if *text != path::ROOT => {
            Value::text(text.rsplit('/').find(|name| !name.is_empty())?)
        }
        ("replace", [text, from, to]) => Value::text(&compile(as_regex(from)?)?.replace_all(text, *to)),
        ("regex", [pattern, text]) => {
            let regex = compile(pattern)?;
            regex.captures(text).map_or(Value::Error, |found| captured(&regex, &found))
        }
        ("regexall", [pattern, text]) => {
            let regex = compile(pattern)?;
            Value::list(regex.captures_iter(text).map(|found| captured(&regex, &found)))
        }
        _ => return None,
    })
}

fn is_blank(value: &Value) -> bool {
    *value == Value::Null || value.pattern().is_empty()
}

fn may_be_blank(value: &Value) -> bool {
    !value.is_known() && value.choices().iter().any(|text| text.trim_start_matches(ANY).is_empty())
}

fn flattened(items: &[Value]) -> Option<Vec<Value>> {
    let mut flat = Vec::new();
    for item in items {
        match item {
            Value::Unknown | Value::Matches(_) => return None,
            Value::List(inner, _) | Value::Set(inner, _) => flat.extend(flattened(inner)?),
            _ => flat.push(item.clone()),
        }
    }
    Some(flat)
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

fn as_regex(search: &str) -> Option<&str> {
    search.strip_prefix('/')?.strip_suffix('/')
}

fn compile(pattern: &str) -> Option<Regex> {
    // Go's classes are ASCII, and the Unicode ones would exceed the size limit.
    let ascii = |piece: &str| piece.replace(r"\w", "[[:word:]]").replace(r"\d", "[[:digit:]]");
    let pattern = pattern.split(r"\\").map(ascii).collect::<Vec<_>>().join(r"\\");
    RegexBuilder::new(&pattern).size_limit(MAX_REGEX_BYTES).build().ok()
}

fn captured(regex: &Regex, found: &Captures<'_>) -> Value {
    let value =
        |group: Option<regex::Match<'_>>| group.map_or(Value::Null, |group| Value::text(group.as_str()));
    let named: Map =
        regex.capture_names().flatten().map(|name| (name.into(), value(found.name(name)))).collect();
    match found.len() {
        1 => value(found.get(0)),
        _ if named.is_empty() => Value::list(found.iter().skip(1).map(value)),
        _ => Value::map(named),
    }
}

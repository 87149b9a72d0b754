//! Builds the sensitivity marks of an instance in a state, in the form that a plan has.

use std::collections::BTreeMap;

use crate::Json;
use crate::credential::{Name, is_credential};

/// Whether the engine that wrote a state stores the marks of attributes that only a provider's schema declares sensitive.
/// Terraform does since 1.8. OpenTofu does since 1.11, but not for data sources.
pub(crate) fn stores_schema_marks(version: &str, provider: &str, is_data_source: bool) -> bool {
    let mut numbers = version.split('.').map(|number| number.parse::<u32>().unwrap_or(0));
    let version = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
    if provider.contains("registry.opentofu.org/") {
        version >= (1, 11) && !is_data_source
    } else {
        version >= (1, 8)
    }
}

/// Whether attributes have a name and a value that a provider would probably have marked. `name` is that of their resource type.
pub(crate) fn has_unmarked_secret(name: Name, value: &Json) -> bool {
    match value {
        Json::Text(text) => {
            name >= Name::Secret && is_credential(name, text) && !text::word::is_ordinary(text.as_bytes())
        }
        Json::List(items) => items.iter().any(|item| has_unmarked_secret(name, item)),
        Json::Object(members) => members.iter().any(|(key, member)| {
            has_unmarked_secret(
                if matches!(key.as_str(), "result" | "value") { name } else { Name::of(key) },
                member,
            )
        }),
        _ => false,
    }
}

/// Terraform stores a dynamically typed value as `{"value": …, "type": …}`, and sensitive paths skip that wrapper.
pub(crate) fn without_types(value: &Json) -> Json {
    let is_type = |kind: &Json| match kind {
        Json::Text(name) => ["string", "number", "bool"].contains(&name.as_str()),
        Json::List(parts) => matches!(parts.as_slice(), [Json::Text(name), _, ..]
            if ["list", "set", "map", "tuple", "object"].contains(&name.as_str())),
        _ => false,
    };
    match value {
        Json::Object(members) => match members.get("value") {
            Some(inner) if members.len() == 2 && is_type(value.member("type")) => inner.clone(),
            _ => Json::Object(
                members.iter().map(|(key, member)| (key.clone(), without_types(member))).collect(),
            ),
        },
        Json::List(items) => Json::List(items.iter().map(without_types).collect()),
        other => other.clone(),
    }
}

/// The marks of a member or an item, which are created if needed. `None` if the value has no such child.
fn child<'v, 'm>(value: &'v Json, marks: &'m mut Json, key: &Json) -> Option<(&'v Json, &'m mut Json)> {
    if *marks == Json::Null {
        *marks = match value {
            Json::List(items) => Json::List(vec![Json::Null; items.len()]),
            _ => Json::Object(BTreeMap::new()),
        };
    }
    match (marks, key) {
        (Json::Object(marks), Json::Text(key)) => {
            Some((value.get(key)?, marks.entry(key.clone()).or_default()))
        }
        (Json::List(marks), Json::Number(index)) => {
            let index: usize = index.parse().ok()?;
            value.items().get(index).zip(marks.get_mut(index))
        }
        _ => None,
    }
}

/// Marks the value at `path` as sensitive. If the path does not resolve, marks the deepest value reached.
pub(crate) fn mark_path(value: &Json, marks: &mut Json, path: &[Json]) {
    if let Some((step, rest)) = path.split_first() {
        let key = step.member("value");
        if let Some((value, marks)) = child(value, marks, key.get("value").unwrap_or(key)) {
            return mark_path(value, marks, rest);
        }
    }
    *marks = Json::Bool(true);
}

/// Marks the values at a path of attribute names, in every item of the lists on the way.
pub(crate) fn mark_names(value: &Json, marks: &mut Json, path: &[String]) {
    let Some((name, rest)) = path.split_first() else { return *marks = Json::Bool(true) };
    let (keys, rest) = match value {
        Json::List(items) => ((0..items.len()).map(|index| Json::Number(index.to_string())).collect(), path),
        _ => (vec![Json::Text(name.clone())], rest),
    };
    for key in keys {
        if let Some((value, marks)) = child(value, marks, &key) {
            mark_names(value, marks, rest);
        }
    }
}

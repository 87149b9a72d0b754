//! Builds the sensitivity marks of an instance in a state, in the form that a plan has.

use std::collections::BTreeMap;

use crate::Json;
use crate::marked::SECRET_NAMES;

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

/// Marks copies of secrets, which Terraform does not always track, and strings whose names suggest a secret. Older states do
/// not mark the attributes that only a provider's schema declares sensitive.
pub(crate) fn mark_suspects(value: &Json, marks: &mut Json, name: &str, has_secret: &dyn Fn(&str) -> bool) {
    let has_secret_name = || SECRET_NAMES.iter().any(|part| name.to_lowercase().contains(part));
    let keys: Vec<Json> = match value {
        Json::Object(members) if !members.keys().any(|key| has_secret(key)) => {
            members.keys().cloned().map(Json::Text).collect()
        }
        Json::List(items) => (0..items.len()).map(|index| Json::Number(index.to_string())).collect(),
        Json::Text(text) if !has_secret(text) && !has_secret_name() => return,
        Json::Number(digits) if !has_secret(digits) => return,
        Json::Null | Json::Bool(_) => return,
        Json::Object(_) | Json::Text(_) | Json::Number(_) | Json::Opaque(_) => {
            return *marks = Json::Bool(true);
        }
    };
    for key in keys {
        if let Some((value, marks)) = child(value, marks, &key) {
            mark_suspects(value, marks, if let Json::Text(key) = &key { key } else { name }, has_secret);
        }
    }
}

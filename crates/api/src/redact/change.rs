//! Removes the sensitive values from one change without hiding that they change.

use std::collections::{BTreeMap, HashMap, HashSet};

use review::{Json, PlanSecrets, complete_marks};
use serde_json::Value;

use super::shape::Shape;

/// Replaces each sensitive value with a placeholder. Placeholders at the same path are equal exactly if the values are,
/// so `terraform show` prints the same diff as for the real plan.
///
/// Terraform cannot show a plan without schemas. There, sensitive values are `null` unless a change has two different
/// sides to compare.
pub(super) struct Redactor<'s> {
    schemas: Option<Value>,
    credentials: &'s PlanSecrets,
}

impl<'s> Redactor<'s> {
    pub(super) fn new(schemas: Option<&[u8]>, credentials: &'s PlanSecrets) -> serde_json::Result<Self> {
        Ok(Self { schemas: schemas.map(serde_json::from_slice).transpose()?, credentials })
    }

    pub(super) fn resource(&self, resource: Json) -> Json {
        let shape = self.schemas.as_ref().map_or(Shape::DYNAMIC, |all| Shape::of_resource(all, &resource));
        let Json::Object(mut members) = resource else { return Json::Null };
        if let Some(mut change) = members.remove("change") {
            let kind = if let Some(Json::Text(kind)) = members.get("type") { kind.as_str() } else { "" };
            self.credentials.mask(&mut change);
            complete_marks(&mut change, kind);
            members.insert("change".to_owned(), self.change(&change, shape));
        }
        Json::Object(members)
    }

    pub(super) fn deferred(&self, deferred: &Json) -> Json {
        Json::Object(BTreeMap::from([
            ("reason".to_owned(), deferred.member("reason").clone()),
            ("resource_change".to_owned(), self.resource(deferred.member("resource_change").clone())),
        ]))
    }

    pub(super) fn output(&self, mut change: Json) -> Json {
        self.credentials.mask(&mut change);
        complete_marks(&mut change, "");
        self.change(&change, Shape::DYNAMIC)
    }

    /// An action has one side, which terraform compares with itself.
    pub(super) fn invocation(&self, invocation: Json) -> Json {
        let Json::Object(mut members) = invocation else { return Json::Null };
        if let Some(values) = members.remove("config_values") {
            let marks =
                members.get("config_sensitive").map(|marks| ("after_sensitive".to_owned(), marks.clone()));
            let change = Json::Object(marks.into_iter().chain([("after".to_owned(), values)]).collect());
            let change = self.output(change);
            members.insert("config_values".to_owned(), change.member("after").clone());
            let marks = change.get("after_sensitive").cloned();
            members.extend(marks.map(|marks| ("config_sensitive".to_owned(), marks)));
        }
        Json::Object(members)
    }

    fn change(&self, change: &Json, shape: Shape<'_>) -> Json {
        let Some(members) = change.as_object() else { return Json::Null };
        // Terraform always writes sensitivity marks. If they are missing, hide the whole value.
        let side = |value, marks| match change.get(marks) {
            Some(marks) => Side { value: change.member(value), marks },
            None => Side::NONE,
        };
        let (before, after) = (side("before", "before_sensitive"), side("after", "after_sensitive"));
        let is_compared = before.value != after.value && ![before.value, after.value].contains(&&Json::Null);
        let mut secrets =
            Secrets { ordinals: HashMap::new(), as_null: self.schemas.is_none() && !is_compared };
        secrets.collect(before, "");
        secrets.collect(after, "");
        let mut old = secrets.redact(before, after, shape, "");
        let mut new = secrets.redact(after, before, shape, "");
        let redacted = members.iter().filter_map(|(key, value)| {
            let value = match key.as_str() {
                "before" => std::mem::take(&mut old),
                "after" => std::mem::take(&mut new),
                "after_unknown" => without_sensitive_keys(value, after.marks, shape),
                // Identities have no sensitivity marks, so drop them.
                "before_identity" | "after_identity" => return None,
                _ => value.clone(),
            };
            Some((key.clone(), value))
        });
        Json::Object(redacted.collect())
    }
}

#[derive(Clone, Copy)]
struct Side<'v> {
    value: &'v Json,
    marks: &'v Json,
}

impl Side<'_> {
    const NONE: Self = Self { value: &Json::Null, marks: &Json::Null };

    fn is_sensitive(self) -> bool {
        self.marks.covers(self.value)
    }

    fn member(self, key: &str) -> Self {
        Self { value: self.value.member(key), marks: self.marks.member(key) }
    }

    fn item(self, index: usize) -> Self {
        Self { value: self.value.item(index), marks: self.marks.item(index) }
    }
}

struct Secrets<'v> {
    /// Numbers the distinct secrets at each path. Paths omit list indexes, because items move.
    ordinals: HashMap<String, HashMap<&'v Json, usize>>,
    as_null: bool,
}

impl<'v> Secrets<'v> {
    fn ordinal(&mut self, value: &'v Json, path: &str) -> usize {
        let known = self.ordinals.entry(path.to_owned()).or_default();
        let next = known.len();
        *known.entry(value).or_insert(next)
    }

    /// Finds the marked strings, so that [`Self::redact`] recognises one that the other side has unmarked.
    fn collect(&mut self, side: Side<'v>, path: &str) {
        match side.value {
            Json::Text(_) if side.is_sensitive() => {
                self.ordinal(side.value, path);
            }
            _ if !side.marks.any_true() => {}
            Json::List(items) => (0..items.len()).for_each(|index| self.collect(side.item(index), path)),
            Json::Object(members) => {
                members.keys().for_each(|key| self.collect(side.member(key), &format!("{path}.{key}")));
            }
            _ => {}
        }
    }

    /// Like terraform, hides a value if either side marks it.
    fn redact(&mut self, side: Side<'v>, other: Side<'v>, shape: Shape<'_>, path: &str) -> Json {
        let is_known_secret = matches!(side.value, Json::Text(_))
            && self.ordinals.get(path).is_some_and(|known| known.contains_key(side.value));
        if side.is_sensitive() || other.is_sensitive() || is_known_secret {
            return self.placeholder(side.value, shape, path);
        }
        match side.value {
            Json::Object(members) => {
                let redact = |key: &String| {
                    let path = format!("{path}.{key}");
                    (key.clone(), self.redact(side.member(key), other.member(key), shape.member(key), &path))
                };
                Json::Object(members.keys().map(redact).collect())
            }
            Json::List(items) => {
                let redact = |(index, pair): (usize, Option<usize>)| {
                    let other = pair.map_or(Side::NONE, |pair| other.item(pair));
                    self.redact(side.item(index), other, shape.item(index), path)
                };
                Json::List(pairs(items, other.value.items()).into_iter().enumerate().map(redact).collect())
            }
            value => value.clone(),
        }
    }

    fn placeholder(&mut self, value: &'v Json, shape: Shape<'_>, path: &str) -> Json {
        match value {
            _ if self.as_null => Json::Null,
            // Terraform treats these as unset, and does not print them.
            Json::Null => Json::Null,
            Json::Text(text) if text.is_empty() => value.clone(),
            Json::List(blocks) if shape.is_blocks() => {
                Json::List(blocks.iter().map(|block| self.placeholder(block, shape.item(0), path)).collect())
            }
            Json::Object(blocks) if shape.is_blocks() => {
                let hide = |(label, block): (&String, _)| {
                    (label.clone(), self.placeholder(block, shape.member(label), path))
                };
                Json::Object(blocks.iter().map(hide).collect())
            }
            _ => shape.placeholder(self.ordinal(value, path)),
        }
    }
}

/// The item of `others` that terraform compares each item with: the one at the same index if the lists have the same
/// length and are not merely reordered, otherwise an equal one.
fn pairs(items: &[Json], others: &[Json]) -> Vec<Option<usize>> {
    let is_reordered = items != others && HashSet::<&Json>::from_iter(items) == HashSet::from_iter(others);
    if items.len() == others.len() && !is_reordered {
        return (0..items.len()).map(Some).collect();
    }
    let indexes: HashMap<&Json, usize> = others.iter().zip(0..).collect();
    items.iter().map(|item| indexes.get(item).copied()).collect()
}

/// `after_unknown` mirrors the value, so it would reveal the keys and the length of a sensitive collection.
fn without_sensitive_keys(unknown: &Json, marks: &Json, shape: Shape<'_>) -> Json {
    let all = marks.is_true().then_some(marks);
    match unknown {
        _ if marks.is_true() && !shape.is_blocks() => Json::Bool(unknown.any_true()),
        Json::List(items) => {
            let hide =
                |(at, item)| without_sensitive_keys(item, all.unwrap_or(marks.item(at)), shape.item(at));
            Json::List(items.iter().enumerate().map(hide).collect())
        }
        Json::Object(members) => {
            let hide = |(key, member): (&String, _)| {
                (
                    key.clone(),
                    without_sensitive_keys(member, all.unwrap_or(marks.member(key)), shape.member(key)),
                )
            };
            Json::Object(members.iter().map(hide).collect())
        }
        _ => unknown.clone(),
    }
}

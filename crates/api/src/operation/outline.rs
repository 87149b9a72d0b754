//! Summarizes a request body for the audit log: attribute names, related IDs, and values that cannot be secret.

use std::collections::{BTreeMap, BTreeSet};

use schemars::SchemaGenerator;
use serde_json::Value;

use super::response::SchemaOf;

/// The maximum length of an ID, user name or relationship name.
const MAX_NAME_LEN: usize = 256;

/// Longer texts are cut.
const MAX_TEXT_CHARS: usize = 500;

/// The attributes that list codes, names or patterns.
const PUBLIC_LISTS: [&str; 3] = ["codes", "projects", "workspaces"];

/// The attributes whose text is a name, a level, a mode, a version, a date, or a reason that every reader sees.
const PUBLIC_TEXTS: &[&str] = &[
    "access",
    "category",
    "commit",
    "default-execution-mode",
    "destination-type",
    "enforcement-level",
    "engine",
    "execution-mode",
    "expired-at",
    "expires-at",
    "key",
    "kind",
    "name",
    "override-freeze",
    "reason",
    "runs",
    "sentinel-mocks",
    "service-provider",
    "settings",
    "stage",
    "state-versions",
    "teams",
    "terraform-version",
    "until",
    "variable-sets",
    "variables",
    "visibility",
];

/// The names and IDs in a body.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Outline {
    attributes: Vec<String>,
    relationships: Vec<String>,
    pub(super) related: Vec<String>,
    facts: BTreeMap<String, Value>,
}

impl Outline {
    pub(super) fn of(body: &Value) -> Self {
        let keys =
            |object: &Value| object.as_object().into_iter().flat_map(|map| map.keys().cloned()).collect();
        let Some(data) = body.get("data") else {
            let mut outline = Self { attributes: keys(body), ..Self::default() };
            outline.add_facts("", body);
            return outline;
        };
        let mut outline = Self { attributes: keys(&data["attributes"]), ..Self::default() };
        outline.add_facts("", &data["attributes"]);
        if data.is_array() {
            outline.relate(data);
        }
        for (name, relationship) in data["relationships"].as_object().into_iter().flatten() {
            outline.relationships.extend(is_printable(name).then(|| name.clone()));
            outline.relate(&relationship["data"]);
        }
        outline
    }

    fn add_facts(&mut self, prefix: &str, attributes: &Value) {
        for (name, value) in attributes.as_object().into_iter().flatten() {
            let fact = match value {
                Value::Bool(_) if name != "value" => value.clone(),
                Value::Number(_) if name == "number" => value.clone(),
                Value::String(text) if PUBLIC_TEXTS.contains(&name.as_str()) && !text.is_empty() => {
                    one_line(text).into()
                }
                Value::Array(all) if PUBLIC_LISTS.contains(&name.as_str()) => {
                    Value::from_iter(BTreeSet::from_iter(all.iter().filter_map(Value::as_str).map(one_line)))
                }
                _ => {
                    if prefix.is_empty() && name.ends_with("-access") {
                        self.add_facts(&format!("{name}."), value);
                    }
                    continue;
                }
            };
            self.facts.insert(format!("{prefix}{name}"), fact);
        }
    }

    /// Returns the non-secret values of the attributes in `known`.
    pub(super) fn facts(&self, known: &BTreeSet<String>) -> BTreeMap<String, Value> {
        let mut facts = self.facts.clone();
        facts.retain(|path, _| {
            is_printable(path) && path.split('.').next().is_some_and(|name| known.contains(name))
        });
        facts
    }

    fn relate(&mut self, data: &Value) {
        let all = data.as_array().map_or(std::slice::from_ref(data), Vec::as_slice);
        let ids = all.iter().filter_map(|one| one["id"].as_str()).filter(|id| is_printable(id));
        self.related.extend(ids.map(str::to_owned));
    }

    /// Returns the names of all relationships, and of the attributes in `known`.
    pub(super) fn names(&self, known: &BTreeSet<String>) -> Vec<String> {
        let attributes = self.attributes.iter().filter(|name| known.contains(*name));
        BTreeSet::from_iter(attributes.chain(&self.relationships)).into_iter().cloned().collect()
    }
}

fn one_line(text: &str) -> String {
    text.chars().take(MAX_TEXT_CHARS).map(|one| if one.is_control() { ' ' } else { one }).collect()
}

fn is_printable(text: &str) -> bool {
    (1..=MAX_NAME_LEN).contains(&text.len()) && !text.contains(char::is_control)
}

/// The names of all properties in a schema, at any depth.
pub(super) fn property_names(schema: SchemaOf) -> BTreeSet<String> {
    let mut generator = SchemaGenerator::default();
    let root = schema(&mut generator);
    let mut open: Vec<&Value> = generator.definitions().values().chain([root.as_value()]).collect();
    let mut names = BTreeSet::new();
    while let Some(value) = open.pop() {
        names.extend(value["properties"].as_object().into_iter().flat_map(|map| map.keys().cloned()));
        open.extend(value.as_array().into_iter().flatten());
        open.extend(value.as_object().into_iter().flat_map(|map| map.values()));
    }
    names
}

//! Summarizes a request body for the audit log: attribute names, related IDs, and values that cannot be secret.

use std::collections::{BTreeMap, BTreeSet};

use schemars::SchemaGenerator;
use serde_json::Value;

use super::response::SchemaOf;

/// The maximum length of an ID, user name or relationship name.
const MAX_NAME_LEN: usize = 256;

/// The attributes whose text is a level, a mode, a version, a date, or a reason that every reader sees.
const PUBLIC_TEXTS: [&str; 22] = [
    "access",
    "category",
    "default-execution-mode",
    "destination-type",
    "enforcement-level",
    "engine",
    "execution-mode",
    "expired-at",
    "kind",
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
            let is_public = match value {
                Value::Bool(_) => name != "value",
                Value::String(text) => PUBLIC_TEXTS.contains(&name.as_str()) && is_printable(text),
                _ => false,
            };
            if is_public {
                self.facts.insert(format!("{prefix}{name}"), value.clone());
            } else if name == "codes" {
                // An override is recorded only if all its codes are valid.
                let codes =
                    BTreeSet::from_iter(value.as_array().into_iter().flatten().filter_map(Value::as_str));
                self.facts.insert(format!("{prefix}{name}"), codes.into_iter().collect());
            } else if prefix.is_empty() && name.ends_with("-access") {
                self.add_facts(&format!("{name}."), value);
            }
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

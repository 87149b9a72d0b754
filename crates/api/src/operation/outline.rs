//! What the audit log takes from a request body: the names of attributes and the IDs of related records, never a value.

use std::collections::BTreeSet;

use schemars::SchemaGenerator;
use serde_json::Value;

use super::answer::SchemaOf;

/// No ID, user name or relationship name is longer.
const LONGEST: usize = 256;

/// The names and IDs in a body.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Outline {
    attributes: Vec<String>,
    relationships: Vec<String>,
    pub(super) related: Vec<String>,
}

impl Outline {
    pub(super) fn of(body: &Value) -> Self {
        let keys =
            |object: &Value| object.as_object().into_iter().flat_map(|map| map.keys().cloned()).collect();
        let Some(data) = body.get("data") else {
            return Self { attributes: keys(body), ..Self::default() };
        };
        let mut outline = Self { attributes: keys(&data["attributes"]), ..Self::default() };
        if data.is_array() {
            outline.relate(data);
        }
        for (name, relationship) in data["relationships"].as_object().into_iter().flatten() {
            outline.relationships.extend(is_printable(name).then(|| name.clone()));
            outline.relate(&relationship["data"]);
        }
        outline
    }

    fn relate(&mut self, data: &Value) {
        let all = data.as_array().map_or(std::slice::from_ref(data), Vec::as_slice);
        let ids = all.iter().filter_map(|one| one["id"].as_str()).filter(|id| is_printable(id));
        self.related.extend(ids.map(str::to_owned));
    }

    /// The relationships, and the attributes that the operation knows. It ignores the others.
    pub(super) fn names(&self, known: &BTreeSet<String>) -> Vec<String> {
        let attributes = self.attributes.iter().filter(|name| known.contains(*name));
        BTreeSet::from_iter(attributes.chain(&self.relationships)).into_iter().cloned().collect()
    }
}

fn is_printable(text: &str) -> bool {
    (1..=LONGEST).contains(&text.len()) && !text.contains(char::is_control)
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

//! JSON:API resources. Versions of Terraform Enterprise differ in their fields, so each may be absent or null.

use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Clone, Default, Deserialize)]
pub(crate) struct Resource {
    pub(crate) id: String,
    #[serde(default)]
    pub(crate) attributes: Value,
    #[serde(default)]
    pub(crate) relationships: Value,
}

impl Resource {
    pub(crate) fn text(&self, attribute: &str) -> &str {
        self.attributes[attribute].as_str().unwrap_or_default()
    }

    pub(crate) fn flag(&self, attribute: &str) -> bool {
        self.attributes[attribute] == true
    }

    pub(crate) fn number(&self, attribute: &str) -> Option<u64> {
        self.attributes[attribute].as_u64()
    }

    pub(crate) fn name(&self) -> &str {
        self.text("name")
    }

    pub(crate) fn has_name_of(&self, other: &Self) -> bool {
        self.name().eq_ignore_ascii_case(other.name())
    }

    pub(crate) fn permits(&self, permission: &str) -> bool {
        self.attributes["permissions"][permission] == true
    }

    pub(crate) fn related(&self, relationship: &str) -> Option<&str> {
        self.relationships[relationship]["data"]["id"].as_str()
    }

    pub(crate) fn all_related(&self, relationship: &str) -> impl Iterator<Item = &str> {
        elements(&self.relationships[relationship]["data"]).iter().filter_map(|one| one["id"].as_str())
    }

    /// Returns a JSON object with the given attributes, skipping absent ones.
    pub(crate) fn pick(&self, attributes: &[&str]) -> Value {
        attributes.iter().filter_map(|name| Some((*name, self.attributes.get(name)?.clone()))).collect()
    }
}

pub(crate) fn elements(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn body(kind: &str, attributes: &Value) -> Value {
    related_body(kind, attributes, &json!({}))
}

pub(crate) fn related_body(kind: &str, attributes: &Value, relationships: &Value) -> Value {
    json!({ "data": { "type": kind, "attributes": attributes, "relationships": relationships } })
}

pub(crate) fn to_one(kind: &str, id: &str) -> Value {
    json!({ "data": { "type": kind, "id": id } })
}

pub(crate) fn to_many(kind: &str, ids: &[&str]) -> Value {
    json!({ "data": ids.iter().map(|id| json!({ "type": kind, "id": id })).collect::<Value>() })
}

//! Request bodies.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use serde_path_to_error::{Path, Segment};

use crate::Text;

/// A JSON:API request that creates or updates a resource. Unknown attributes are ignored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(bound(deserialize = "A: Deserialize<'de> + Default"))]
#[schemars(bound = "A: JsonSchema + Default + Serialize")]
#[schemars(inline)]
pub struct Body<A> {
    /// The resource.
    pub data: Data<A>,
}

/// The primary data of a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(bound(deserialize = "A: Deserialize<'de> + Default"))]
#[schemars(bound = "A: JsonSchema + Default + Serialize")]
#[schemars(inline)]
pub struct Data<A> {
    /// The JSON:API type. Ignored, because the URL determines the type.
    #[serde(rename = "type", default)]
    pub kind: Text,
    /// The attributes to set.
    #[serde(default)]
    pub attributes: A,
    /// The relationships to set.
    #[serde(default, skip_serializing_if = "Related::is_empty")]
    pub relationships: Related,
}

/// The relationships to set, by name. Omitted relationships are unchanged.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Related(BTreeMap<String, RelatedTo>);

/// A relationship in a request, or the body of a request to a relationship endpoint.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct RelatedTo {
    /// One resource, several, or `null`.
    #[serde(default)]
    data: Option<OneOrMany>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
enum OneOrMany {
    Many(Vec<Linked>),
    One(Linked),
}

/// A related resource, given by ID or by inline attributes.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(inline)]
pub struct Linked {
    /// The JSON:API type.
    #[serde(rename = "type")]
    pub kind: String,
    /// The resource's ID.
    pub id: Option<String>,
    /// Inline attributes, such as a tag's name or a tag binding's key and value.
    pub attributes: BTreeMap<String, Value>,
}

impl Linked {
    /// Returns an attribute if it is a string.
    pub fn text(&self, attribute: &str) -> Option<&str> {
        self.attributes.get(attribute).and_then(Value::as_str)
    }
}

impl RelatedTo {
    /// Returns all related resources.
    pub fn all(&self) -> &[Linked] {
        match &self.data {
            Some(OneOrMany::Many(many)) => many,
            Some(OneOrMany::One(one)) => std::slice::from_ref(one),
            None => &[],
        }
    }

    /// Returns the IDs of all related resources.
    pub fn ids(&self) -> Vec<String> {
        self.all().iter().filter_map(|linked| linked.id.clone()).collect()
    }
}

impl Related {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks up a relationship by name.
    pub fn get(&self, name: &str) -> Option<&RelatedTo> {
        self.0.get(name)
    }

    /// Returns the target ID of a to-one relationship.
    pub fn id(&self, name: &str) -> Option<&str> {
        self.get(name)?.all().first()?.id.as_deref()
    }
}

impl<A> Body<A> {
    /// Creates a body for a resource of type `kind`.
    pub fn new(kind: &'static str, attributes: A) -> Self {
        Self { data: Data { kind: kind.into(), attributes, relationships: Related::default() } }
    }
}

/// A field of an update request, which distinguishes absent from `null`.
///
/// Fields of this type need `#[serde(default, skip_serializing_if = "Patch::is_kept")]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Patch<T> {
    /// The field was absent: leave the value unchanged.
    #[default]
    Keep,
    /// The field was `null`: clear the value.
    Clear,
    /// Set a new value.
    Set(T),
}

impl<T> Patch<T> {
    /// Whether the patch leaves the value unchanged.
    pub const fn is_kept(&self) -> bool {
        matches!(self, Self::Keep)
    }

    /// Maps the new value, if there is one.
    pub fn map<U>(self, of: impl FnOnce(T) -> U) -> Patch<U> {
        match self {
            Self::Keep => Patch::Keep,
            Self::Clear => Patch::Clear,
            Self::Set(value) => Patch::Set(of(value)),
        }
    }

    /// Applies the patch to `value`.
    pub fn apply(self, value: Option<T>) -> Option<T> {
        match self {
            Self::Keep => value,
            Self::Clear => None,
            Self::Set(value) => Some(value),
        }
    }
}

impl<T: Serialize> Serialize for Patch<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Keep | Self::Clear => serializer.serialize_none(),
            Self::Set(value) => serializer.serialize_some(value),
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Patch<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(Self::Clear, Self::Set))
    }
}

impl<T: JsonSchema> JsonSchema for Patch<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        Option::<T>::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Option::<T>::json_schema(generator)
    }
}

/// The body of an action: `{"comment": "…"}`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Comment {
    /// A comment to record in the run's history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// The body of a lock request: `{"reason": "…"}`, or a JSON:API document with that attribute, as the Terraform CLI
/// sends.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct LockReason {
    /// The reason for locking, shown to other users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The reason in JSON:API form.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<LockReasonData>,
}

/// The primary data of a lock request in JSON:API form.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct LockReasonData {
    /// The attributes that hold the reason.
    pub attributes: Option<LockReasonAttributes>,
}

/// The attributes of a lock request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct LockReasonAttributes {
    /// The reason for locking, shown to other users.
    pub reason: Option<String>,
}

impl LockReason {
    /// Returns the reason from either form, or an empty string.
    pub fn text(self) -> String {
        let of_document = || self.data?.attributes?.reason;
        self.reason.or_else(of_document).unwrap_or_default()
    }
}

/// A request body that does not match its schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail} (at {pointer})")]
pub struct Misfit {
    /// The location of the error, as a JSON pointer (RFC 6901).
    pub pointer: String,
    /// The error message.
    pub detail: String,
}

/// Deserializes a request body.
///
/// # Errors
/// [`Misfit`] if the body is not a JSON object or does not match `T`.
pub fn read<T: DeserializeOwned>(document: &Value) -> Result<T, Misfit> {
    // Serde would also accept an array as a struct's fields in order, which no client intends.
    if !document.is_object() {
        return Err(Misfit { pointer: String::new(), detail: "expected a JSON object".to_owned() });
    }
    serde_path_to_error::deserialize(document).map_err(|error| {
        let pointer = pointer(error.path());
        Misfit { pointer, detail: error.into_inner().to_string() }
    })
}

fn pointer(path: &Path) -> String {
    let mut pointer = String::new();
    for segment in path {
        match segment {
            Segment::Seq { index } => pointer += &format!("/{index}"),
            Segment::Map { key } | Segment::Enum { variant: key } => {
                pointer.push('/');
                pointer += &key.replace('~', "~0").replace('/', "~1");
            }
            Segment::Unknown => {}
        }
    }
    pointer
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case", default)]
    struct Settings {
        #[serde(skip_serializing_if = "Patch::is_kept")]
        description: Patch<String>,
        #[serde(skip_serializing_if = "Patch::is_kept")]
        trigger_prefixes: Patch<Vec<String>>,
    }

    fn settings(attributes: &Value) -> Result<Settings, Misfit> {
        let body = json!({ "data": { "type": "workspaces", "attributes": attributes, "more": 1 } });
        read::<Body<Settings>>(&body).map(|body| body.data.attributes)
    }

    #[test]
    fn patch_distinguishes_absent_from_null() {
        let table = [
            (json!({}), Patch::Keep),
            (json!({ "description": null }), Patch::Clear),
            (json!({ "description": "" }), Patch::Set(String::new())),
        ];
        for (attributes, description) in table {
            let read = settings(&attributes).unwrap();
            assert_eq!(read, Settings { description, ..Settings::default() });
            assert_eq!(serde_json::to_value(read).unwrap(), attributes);
        }
        assert_eq!(Patch::Keep.apply(Some(1)), Some(1));
        assert_eq!(Patch::Clear.apply(Some(1)), None);
        assert_eq!(Patch::Set(2).apply(Some(1)), Some(2));
    }

    #[test]
    fn invalid_body_reports_json_pointer() {
        let at = |attributes: Value| settings(&attributes).unwrap_err().pointer;
        assert_eq!(at(json!({ "trigger-prefixes": "a" })), "/data/attributes/trigger-prefixes");
        assert_eq!(at(json!({ "trigger-prefixes": ["a", 1] })), "/data/attributes/trigger-prefixes/1");
        for body in [json!([]), json!(3), json!("x"), json!(null)] {
            let misfit = read::<Body<Settings>>(&body).unwrap_err();
            assert_eq!((misfit.pointer.as_str(), misfit.detail.as_str()), ("", "expected a JSON object"));
        }
        let missing = read::<Body<Settings>>(&json!({})).unwrap_err();
        assert_eq!((missing.pointer.as_str(), missing.detail.as_str()), ("", "missing field `data`"));
    }

    #[test]
    fn lock_reason_accepts_both_forms() {
        let document = json!({ "data": { "type": "", "attributes": { "reason": "Locked by Terraform" } } });
        let table = [
            (json!({ "reason": "why" }), "why"),
            (document, "Locked by Terraform"),
            (json!({}), ""),
            (json!({ "data": {} }), ""),
            (json!({ "data": { "attributes": null } }), ""),
        ];
        for (body, reason) in table {
            assert_eq!(read::<LockReason>(&body).unwrap().text(), reason, "{body}");
        }
        assert_eq!(read::<LockReason>(&json!({ "reason": 1 })).unwrap_err().pointer, "/reason");
    }
}

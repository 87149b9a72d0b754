//! JSON:API resources and relationships.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Deref;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{DeserializeOwned, Error as _};
use serde::ser::SerializeStruct as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::Text;

/// URLs by link name, such as `self`, `related` or `download`.
pub type Links = BTreeMap<Text, String>;

/// The attributes of a resource type. They also identify the type: a run is a `Resource<RunAttributes>`.
pub trait Attributes: Serialize + DeserializeOwned + JsonSchema + Send + 'static {
    /// The JSON:API type. Clients fail to decode a resource with an unexpected type.
    const TYPE: &'static str;
    /// The resource type's relationships.
    type Relationships: Relationships;
}

/// The relationships of one type of resource: a struct with a [`Relationship`] for each.
pub trait Relationships: Serialize + DeserializeOwned + JsonSchema + Default + Send + 'static {
    /// Whether the type has no relationships, in which case the member is omitted.
    const NONE: bool = false;
}

/// The relationships of a resource type that has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct NoRelationships {}

impl Relationships for NoRelationships {
    const NONE: bool = true;
}

/// A JSON:API resource identifier.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Identifier {
    /// The ID, unique within the type.
    pub id: String,
    /// The JSON:API type.
    #[serde(rename = "type")]
    pub kind: Text,
}

impl Identifier {
    /// Creates an identifier for a resource of type `A`.
    pub fn of<A: Attributes>(id: impl Display) -> Self {
        Self { id: id.to_string(), kind: A::TYPE.into() }
    }
}

/// A JSON:API relationship. The default has neither data nor links, and is omitted where optional.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Relationship {
    /// The related resources. Omitted in favor of a link if they are expensive to look up.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    data: Option<Linkage>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    links: Links,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
enum Linkage {
    One(Option<Identifier>),
    Many(Vec<Identifier>),
}

/// Distinguishes `null` (an empty relationship) from an absent member.
fn some<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Linkage>, D::Error> {
    Linkage::deserialize(deserializer).map(Some)
}

impl Relationship {
    /// Creates a to-one relationship.
    pub fn one<A: Attributes>(id: impl Display) -> Self {
        Self::optional(Some(Identifier::of::<A>(id)))
    }

    /// Creates a to-one relationship that may be empty.
    pub fn optional(to: Option<Identifier>) -> Self {
        Self { data: Some(Linkage::One(to)), links: Links::new() }
    }

    /// Creates an empty to-one relationship, which clients expect for disabled features.
    pub fn none() -> Self {
        Self::optional(None)
    }

    /// Creates an ordered to-many relationship.
    pub fn many(to: Vec<Identifier>) -> Self {
        Self { data: Some(Linkage::Many(to)), links: Links::new() }
    }

    /// Creates a relationship with only a `related` link.
    pub fn related(path: impl Into<String>) -> Self {
        Self::default().and_related(path)
    }

    /// Adds a `related` link.
    #[must_use]
    pub fn and_related(mut self, path: impl Into<String>) -> Self {
        self.links.insert("related".into(), path.into());
        self
    }

    /// Returns the target of a to-one relationship.
    pub fn to_one(&self) -> Option<&Identifier> {
        match &self.data {
            Some(Linkage::One(to)) => to.as_ref(),
            Some(Linkage::Many(_)) | None => None,
        }
    }

    /// Returns the targets of a to-many relationship.
    pub fn to_many(&self) -> &[Identifier] {
        match &self.data {
            Some(Linkage::Many(to)) => to,
            Some(Linkage::One(_)) | None => &[],
        }
    }

    /// Whether the relationship has neither data nor links.
    pub fn is_left_out(&self) -> bool {
        *self == Self::default()
    }
}

/// A JSON:API resource. Deserialization fails if its type is not `A::TYPE`.
#[derive(Debug, Clone, PartialEq)]
pub struct Resource<A: Attributes> {
    /// The ID, unique within the type.
    pub id: String,
    /// The resource's attributes.
    pub attributes: A,
    /// The resource's relationships.
    pub relationships: A::Relationships,
    /// Links to the resource and its content.
    pub links: Links,
}

impl<A: Attributes> Resource<A> {
    /// Creates a resource without relationships or links.
    pub fn new(id: impl Display, attributes: A) -> Self {
        let relationships = A::Relationships::default();
        Self { id: id.to_string(), attributes, relationships, links: Links::new() }
    }

    /// Sets the relationships.
    #[must_use]
    pub fn related(self, relationships: A::Relationships) -> Self {
        Self { relationships, ..self }
    }

    /// Adds a link.
    #[must_use]
    pub fn link(mut self, name: &'static str, to: impl Into<String>) -> Self {
        self.links.insert(name.into(), to.into());
        self
    }

    /// Returns the resource's type and ID.
    pub fn identifier(&self) -> Identifier {
        Identifier::of::<A>(&self.id)
    }
}

/// Gives direct access to attributes, as in `run.message`.
impl<A: Attributes> Deref for Resource<A> {
    type Target = A;

    fn deref(&self) -> &A {
        &self.attributes
    }
}

impl<A: Attributes> Serialize for Resource<A> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut resource = serializer.serialize_struct("Resource", 5)?;
        resource.serialize_field("id", &self.id)?;
        resource.serialize_field("type", A::TYPE)?;
        resource.serialize_field("attributes", &self.attributes)?;
        if !A::Relationships::NONE {
            resource.serialize_field("relationships", &self.relationships)?;
        }
        if !self.links.is_empty() {
            resource.serialize_field("links", &self.links)?;
        }
        resource.end()
    }
}

impl<'de, A: Attributes> Deserialize<'de> for Resource<A> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(bound = "R: Relationships")]
        struct Any<R> {
            id: String,
            #[serde(rename = "type")]
            kind: String,
            /// Raw JSON, so that parsing follows the type check and numbers keep their precision.
            attributes: Box<RawValue>,
            #[serde(default)]
            relationships: R,
            #[serde(default)]
            links: Links,
        }
        let Any { id, kind, attributes, relationships, links } = Any::deserialize(deserializer)?;
        if kind != A::TYPE {
            let why = format_args!("a resource of type {kind:?} instead of {:?}", A::TYPE);
            return Err(D::Error::custom(why));
        }
        let attributes = serde_json::from_str(attributes.get())
            .map_err(|error| D::Error::custom(format_args!("{kind} {id}: {error}")))?;
        Ok(Self { id, attributes, relationships, links })
    }
}

impl<A: Attributes> JsonSchema for Resource<A> {
    fn schema_name() -> Cow<'static, str> {
        let attributes = A::schema_name();
        attributes.strip_suffix("Attributes").unwrap_or(&attributes).to_owned().into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let attributes = generator.subschema_for::<A>();
        let relationships = (!A::Relationships::NONE).then(|| generator.subschema_for::<A::Relationships>());
        resource_schema(generator, A::TYPE, attributes, relationships)
    }
}

fn resource_schema(
    generator: &mut SchemaGenerator,
    kind: &str,
    attributes: Schema,
    relationships: Option<Schema>,
) -> Schema {
    let mut properties = serde_json::Map::new();
    properties.insert("id".into(), generator.subschema_for::<String>().into());
    properties.insert("type".into(), json_schema!({ "const": kind }).into());
    properties.insert("attributes".into(), attributes.into());
    properties.extend(relationships.map(|schema| ("relationships".into(), schema.into())));
    properties.insert("links".into(), generator.subschema_for::<Links>().into());
    let required: Vec<_> = properties.keys().filter(|member| *member != "links").cloned().collect();
    json_schema!({ "type": "object", "properties": properties, "required": required })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        IngressAttributes, RunAttributes, RunEvent, RunEventAttributes, RunEventRelationships,
        StateOutputAttributes, UserAttributes, WorkspaceAttributes,
    };

    fn event() -> RunEvent {
        let attributes = RunEventAttributes {
            action: "queued".into(),
            description: "Queued by owner".into(),
            created_at: "2026-01-01T00:00:00Z".parse().unwrap(),
        };
        Resource::new("re-1", attributes)
            .related(RunEventRelationships {
                run: Relationship::one::<RunAttributes>("run-1").and_related("/api/v2/runs/run-1"),
                actor: Relationship::none(),
                comment: Relationship::default(),
            })
            .link("self", "/api/v2/run-events/re-1")
    }

    #[test]
    fn resource_round_trips() {
        let expected = json!({
            "type": "run-events",
            "id": "re-1",
            "attributes": {
                "action": "queued", "description": "Queued by owner", "created-at": "2026-01-01T00:00:00Z",
            },
            "relationships": {
                "run": {
                    "data": { "type": "runs", "id": "run-1" },
                    "links": { "related": "/api/v2/runs/run-1" },
                },
                "actor": { "data": null },
                "comment": {},
            },
            "links": { "self": "/api/v2/run-events/re-1" },
        });
        assert_eq!(serde_json::to_value(event()).unwrap(), expected);
        assert_eq!(serde_json::from_value::<RunEvent>(expected).unwrap(), event());
    }

    #[test]
    fn empty_relationships_and_links_are_omitted() {
        let attributes = UserAttributes::named("operator");
        let shown = serde_json::to_value(Resource::new("user-1", attributes)).unwrap();
        assert!(shown.get("relationships").is_none() && shown.get("links").is_none(), "{shown}");
    }

    #[test]
    fn relationship_distinguishes_null_from_absent() {
        let read = |value: Value| serde_json::from_value::<Relationship>(value).unwrap();
        assert!(read(json!({})).is_left_out());
        assert_eq!(read(json!({ "data": null })), Relationship::none());
        assert_eq!(read(json!({ "data": [] })), Relationship::many(vec![]));
        let to = Identifier::of::<WorkspaceAttributes>("ws-1");
        let one = read(json!({ "data": { "type": "workspaces", "id": "ws-1", "meta": {} } }));
        assert_eq!((one.to_one(), one.to_many()), (Some(&to), &[][..]));
        let many =
            read(json!({ "data": [{ "type": "workspaces", "id": "ws-1" }], "links": { "related": "/x" } }));
        assert_eq!((many.to_one(), many.to_many()), (None, &[to][..]));
    }

    #[test]
    fn decode_errors_name_resource_type() {
        let workspace = json!({ "type": "workspaces", "id": "ws-1", "attributes": {} });
        let refused = serde_json::from_value::<RunEvent>(workspace).unwrap_err();
        assert!(
            refused.to_string().starts_with("a resource of type \"workspaces\" instead of \"run-events\"")
        );
        let broken = json!({ "type": "run-events", "id": "re-1", "attributes": { "action": 1 } });
        let refused = serde_json::from_value::<RunEvent>(broken).unwrap_err();
        assert!(refused.to_string().starts_with("run-events re-1: "), "{refused}");
    }

    #[test]
    fn numbers_round_trip_at_full_precision() {
        let text = concat!(
            r#"{"id":"wsout-1","type":"state-version-outputs","attributes":{"name":"n","sensitive":false,"#,
            r#""type":"number","detailed-type":"number","value":12345678901234567890123.10}}"#
        );
        let output: Resource<StateOutputAttributes> = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&output).unwrap(), text);
    }

    #[test]
    fn schema_name_drops_attributes_suffix() {
        assert_eq!(Resource::<RunAttributes>::schema_name(), "Run");
        assert_eq!(IngressAttributes::schema_name(), "IngressAttributes");
    }
}

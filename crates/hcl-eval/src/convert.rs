//! Converts values to and from JSON, and the values of `hcl_functions`.

use hcl_functions::{Entry, Node, Origin, Value as Exact};
use serde_json::Value as Json;

use crate::value::Value;

impl Value {
    /// Converts JSON. A number with a fraction is unknown.
    pub fn from_json(json: &Json) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) => number.as_i64().map_or(Self::Unknown, Self::Integer),
            Json::String(text) => Self::text(text),
            Json::Array(items) => Self::list(items.iter().map(Self::from_json)),
            Json::Object(members) => Self::map(
                members.iter().map(|(key, value)| (key.as_str().into(), Self::from_json(value))).collect(),
            ),
        }
    }

    /// Converts to JSON, with null for each unknown part.
    pub fn to_json(&self) -> Json {
        match self {
            Self::Bool(value) => (*value).into(),
            Self::Integer(value) => (*value).into(),
            Self::Text(_) => self.known_text().as_deref().into(),
            Self::List(items, _) | Self::Set(items, _) => items.iter().map(Self::to_json).collect(),
            Self::Map(map, _) => map.iter().map(|(key, value)| (key.to_string(), value.to_json())).collect(),
            _ => Json::Null,
        }
    }

    pub(crate) fn from_node(node: &Node) -> Self {
        match &node.value {
            Exact::Null => Self::Null,
            Exact::Bool(value) => Self::Bool(*value),
            Exact::Number(number) => number.as_i64().map_or(Self::Unknown, Self::Integer),
            Exact::String(text) => Self::text(text),
            Exact::List(items) => Self::list(items.iter().map(Self::from_node)),
            Exact::Set(items) => match Self::list(items.iter().map(Self::from_node)) {
                Self::List(items, extent) => Self::Set(items, extent),
                other => other,
            },
            Exact::Map(map) => Self::map(
                map.iter().map(|entry| (entry.key.as_str().into(), Self::from_node(&entry.value))).collect(),
            ),
            Exact::Invalid => Self::Error,
        }
    }

    /// `None` if any part is unknown.
    pub(crate) fn to_node(&self) -> Option<Node> {
        let nodes = |items: &[Self]| items.iter().map(Self::to_node).collect::<Option<Vec<_>>>();
        let value = match self {
            Self::Null => Exact::Null,
            Self::Bool(value) => Exact::Bool(*value),
            Self::Integer(value) => Exact::Number((*value).into()),
            Self::Text(_) => Exact::String(self.known_text()?.to_string()),
            Self::List(items, _) => Exact::List(nodes(items)?),
            Self::Set(items, _) => Exact::Set(nodes(items)?),
            Self::Map(map, _) => {
                let entries = map.iter().map(|(key, value)| {
                    let (key, value) = (key.to_string(), value.to_node()?);
                    Some(Entry { key, key_span: 0..0, key_origin: Origin::default(), value })
                });
                Exact::Map(entries.collect::<Option<Vec<_>>>()?.into())
            }
            Self::Unknown | Self::Error | Self::Open(..) | Self::OneOf(..) => return None,
        };
        Some(Node::computed(value, &(0..0)))
    }
}

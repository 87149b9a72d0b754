//! A JSON value that preserves number precision, key order and duplicate keys.

use std::fmt;

use serde::de::{Error as _, MapAccess, Visitor};
use serde::{Deserializer as _, Serialize, Serializer};
use serde_json::value::RawValue;

/// A JSON value. Serialising it writes strings without needless escapes such as `\u0026`.
pub(crate) enum Json<'t> {
    /// A number, a boolean or `null`, as written.
    Scalar(&'t RawValue),
    String(String),
    Array(Vec<Self>),
    Object(Vec<(String, Self)>),
}

impl<'t> Json<'t> {
    /// Parses a raw value.
    ///
    /// # Errors
    /// Fails if it is nested too deeply, or a string is not valid Unicode.
    pub(crate) fn new(raw: &'t RawValue) -> serde_json::Result<Self> {
        Self::at_depth(raw, 0)
    }

    fn at_depth(raw: &'t RawValue, depth: usize) -> serde_json::Result<Self> {
        if depth > hcl_reader::MAX_DEPTH {
            return Err(serde_json::Error::custom(format!(
                "nested more than {} deep",
                hcl_reader::MAX_DEPTH
            )));
        }
        let (text, inner) = (raw.get(), |raw| Self::at_depth(raw, depth + 1));
        Ok(match text.as_bytes().first() {
            Some(b'"') => Self::String(serde_json::from_str(text)?),
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                Self::Array(items.into_iter().map(inner).collect::<Result<_, _>>()?)
            }
            Some(b'{') => {
                let members = serde_json::Deserializer::from_str(text).deserialize_map(Members)?;
                let members = members.into_iter().map(|(key, value)| Ok((key, inner(value)?)));
                Self::Object(members.collect::<serde_json::Result<_>>()?)
            }
            _ => Self::Scalar(raw),
        })
    }
}

impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Scalar(raw) => raw.serialize(serializer),
            Self::String(text) => text.serialize(serializer),
            Self::Array(items) => items.serialize(serializer),
            Self::Object(members) => serializer.collect_map(members.iter().map(|(key, value)| (key, value))),
        }
    }
}

struct Members;

impl<'t> Visitor<'t> for Members {
    type Value = Vec<(String, &'t RawValue)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}

//! A lossless JSON value. Terraform's numbers can exceed 64 bits, and rounding would hide a change.

use std::collections::BTreeMap;
use std::fmt;

use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

/// A JSON value.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Json {
    /// `null`.
    #[default]
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number, as it was written.
    Number(String),
    /// A string.
    Text(String),
    /// An array.
    List(Vec<Json>),
    /// An object.
    Object(BTreeMap<String, Json>),
    /// The source of a value that is nested too deeply, repeats a key, or has an invalid escape.
    Opaque(String),
}

impl Json {
    /// The same value as `serde_json` has it.
    #[must_use]
    pub fn to_plain(&self) -> serde_json::Value {
        use serde_json::Value;
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => (*value).into(),
            // A number that would be rounded is passed as a string.
            Self::Number(digits) => serde_json::from_str::<Value>(digits)
                .ok()
                .filter(|number| serde_json::to_string(number).is_ok_and(|text| text == *digits))
                .unwrap_or_else(|| digits.as_str().into()),
            Self::Text(text) | Self::Opaque(text) => text.as_str().into(),
            Self::List(items) => items.iter().map(Self::to_plain).collect(),
            Self::Object(members) => {
                members.iter().map(|(key, member)| (key.clone(), member.to_plain())).collect()
            }
        }
    }

    /// A member of an object.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.as_object()?.get(key)
    }

    /// The members of an object.
    #[must_use]
    pub const fn as_object(&self) -> Option<&BTreeMap<String, Self>> {
        match self {
            Self::Object(members) => Some(members),
            _ => None,
        }
    }

    /// The items of an array; empty for any other value.
    #[must_use]
    pub fn items(&self) -> &[Self] {
        match self {
            Self::List(items) => items,
            _ => &[],
        }
    }

    /// The text of a string.
    #[must_use]
    pub fn as_text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Whether the value is `null`, or an empty string, array or object.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Null => true,
            Self::Text(text) => text.is_empty(),
            Self::List(items) => items.is_empty(),
            Self::Object(members) => members.is_empty(),
            _ => false,
        }
    }

    /// The member, or `null`.
    #[must_use]
    pub fn member(&self, key: &str) -> &Self {
        self.get(key).unwrap_or(&Self::Null)
    }

    /// The item, or `null`.
    #[must_use]
    pub fn item(&self, index: usize) -> &Self {
        self.items().get(index).unwrap_or(&Self::Null)
    }

    /// Whether the value is `true`. Terraform marks sensitive and unknown values with `true` in a tree of the same
    /// shape.
    #[must_use]
    pub const fn is_true(&self) -> bool {
        matches!(self, Self::Bool(true))
    }

    /// Whether `true` occurs anywhere in the value.
    #[must_use]
    pub fn any_true(&self) -> bool {
        match self {
            Self::List(items) => items.iter().any(Self::any_true),
            Self::Object(members) => members.values().any(Self::any_true),
            Self::Opaque(source) => source.contains("true"),
            other => other.is_true(),
        }
    }

    /// Whether these marks cover all of `value`. If the shapes differ, any `true` mark covers it.
    #[must_use]
    pub fn covers(&self, value: &Self) -> bool {
        match (self, value) {
            (Self::Object(_), Self::Object(_) | Self::Null) | (Self::List(_), Self::List(_) | Self::Null) => {
                false
            }
            _ => self.any_true(),
        }
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Box::<RawValue>::deserialize(deserializer).map(|raw| Self::of(&raw))
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(value) => value.serialize(serializer),
            Self::Text(text) => text.serialize(serializer),
            Self::List(items) => items.serialize(serializer),
            Self::Object(members) => members.serialize(serializer),
            Self::Number(source) | Self::Opaque(source) => {
                serde_json::from_str::<&RawValue>(source).map_err(S::Error::custom)?.serialize(serializer)
            }
        }
    }
}

/// Compact JSON, or indented with `{:#}`.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text =
            if f.alternate() { serde_json::to_string_pretty(self) } else { serde_json::to_string(self) };
        f.write_str(&text.map_err(|_| fmt::Error)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_round_trips_losslessly() {
        let deep = "[".repeat(10_000) + &"]".repeat(10_000);
        let numbers = "[12345678901234567890123,0.1000000000000000055511151231257827,1e400,-0.0]";
        for json in [numbers, r#"{"a":{"b":1,"b":2},"c":null}"#, r#"["\ud800",true]"#, &deep] {
            assert_eq!(serde_json::from_str::<Json>(json).unwrap().to_string(), json);
        }
    }

    #[test]
    fn needless_escapes_are_decoded() {
        assert_eq!(serde_json::from_str::<Json>(r#""a\u0026b""#).unwrap().to_string(), r#""a&b""#);
    }
}

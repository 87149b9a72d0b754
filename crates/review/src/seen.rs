//! A changed value, as far as it may be shown.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) const SENSITIVE: &str = "(sensitive value)";
pub(crate) const UNKNOWN: &str = "(known after apply)";

/// A value that would be another.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ValueChange {
    /// Where it is: `network[0].id`.
    pub path: String,
    /// What it is now.
    pub before: Seen,
    /// What it would be.
    pub after: Seen,
    /// Whether the resource is replaced because of it.
    pub forces_replacement: bool,
    /// The value stays the same, but becomes or stops being sensitive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_sensitivity: bool,
}

impl ValueChange {
    /// Whether a side is wholly or partly hidden. Two such changes may differ although they look the same.
    #[must_use]
    pub fn has_sensitive_part(&self) -> bool {
        [&self.before, &self.after].into_iter().any(|side| match side {
            Seen::Sensitive => true,
            Seen::Known(value) => value.to_string().contains(SENSITIVE),
            Seen::Unset | Seen::Unknown => false,
        })
    }
}

/// What can be seen of a value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "value")]
pub enum Seen {
    /// There is none.
    Unset,
    /// The value. Its sensitive and unknown parts are placeholders, and a number that would be rounded is a string.
    Known(Value),
    /// That there is one, and that it is sensitive.
    Sensitive,
    /// That there will be one, which is known after the apply.
    Unknown,
}

//! Changed values, with sensitive parts redacted.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) const SENSITIVE: &str = "(sensitive value)";
pub(crate) const UNKNOWN: &str = "(known after apply)";

/// Whether a text has the placeholder of a secret, with or without a number.
pub(crate) fn has_placeholder(text: &str) -> bool {
    text.contains(SENSITIVE.trim_end_matches(')'))
}

/// A change to one value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ValueChange {
    /// The attribute path, such as `network[0].id`.
    pub path: String,
    /// The old value.
    pub before: Seen,
    /// The new value.
    pub after: Seen,
    /// Whether this change forces replacement of the resource.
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
            Seen::Known(value) => has_placeholder(&value.to_string()),
            Seen::Unset | Seen::Unknown => false,
        })
    }
}

/// A value as displayed in a plan.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "value")]
pub enum Seen {
    /// The value is not set.
    Unset,
    /// The value. Its sensitive and unknown parts are placeholders, and a number that would be rounded is a string.
    Known(Value),
    /// The value is sensitive, and hidden.
    Sensitive,
    /// The value is known only after the apply.
    Unknown,
}

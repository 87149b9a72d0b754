//! The keys that sign workload identity tokens.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

/// The body that replaces the signing key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyRotation {
    /// Whether the new key signs at once, and the tokens of all earlier keys stop working.
    #[serde(default)]
    pub revoke: bool,
}

/// A key that verifies workload identity tokens.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct IdentityKey {
    /// Its `kid` in `/.well-known/jwks`.
    pub id: String,
    /// It signs from then on, until the next key does.
    #[schemars(with = "DateTime")]
    pub signs_from: Timestamp,
    /// When it is withdrawn. Null for the newest key.
    #[schemars(with = "Option<DateTime>")]
    pub published_until: Option<Timestamp>,
}

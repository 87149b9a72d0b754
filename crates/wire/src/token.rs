//! Tokens.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource};

/// A token.
pub type Token = Resource<TokenAttributes>;

impl Attributes for TokenAttributes {
    const TYPE: &'static str = "authentication-tokens";
    type Relationships = TokenRelationships;
}

/// The attributes of a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TokenAttributes {
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// Always `null`: token use is not tracked.
    #[schemars(with = "Option<DateTime>")]
    pub last_used_at: Option<Timestamp>,
    /// A free-form description.
    pub description: Option<String>,
    /// The secret token, returned only on creation.
    pub token: Option<String>,
    /// The expiry time; `null` if the token never expires.
    #[schemars(with = "Option<DateTime>")]
    pub expired_at: Option<Timestamp>,
}

/// The relationships of a token.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TokenRelationships {
    /// The user who created the token.
    pub created_by: Relationship,
    /// The team that owns the token.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub team: Relationship,
}

impl Relationships for TokenRelationships {}

/// The attributes for creating a token.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewToken {
    /// A free-form description.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The expiry time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<DateTime>")]
    pub expired_at: Option<Timestamp>,
}

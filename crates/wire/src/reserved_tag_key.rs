//! Reserved tag keys.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Resource};

/// A tag key reserved by an organization.
pub type ReservedTagKey = Resource<ReservedTagKeyAttributes>;

impl Attributes for ReservedTagKeyAttributes {
    const TYPE: &'static str = "reserved-tag-keys";
    type Relationships = crate::NoRelationships;
}

/// The attributes of a reserved tag key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ReservedTagKeyAttributes {
    /// The key.
    pub key: String,
    /// Whether workspaces are prevented from overriding their project's value.
    pub disable_overrides: bool,
    /// When the key was reserved.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
}

/// The attributes for creating or updating a reserved tag key.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ReservedTagKeySettings {
    /// The key.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub key: Patch<String>,
    /// Whether workspaces are prevented from overriding their project's value. Defaults to false.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub disable_overrides: Patch<bool>,
}

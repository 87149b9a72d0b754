//! Reserved tag keys.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Resource};

/// A key of tags that an organization reserves.
pub type ReservedTagKey = Resource<ReservedTagKeyAttributes>;

impl Attributes for ReservedTagKeyAttributes {
    const TYPE: &'static str = "reserved-tag-keys";
    type Relationships = crate::NoRelationships;
}

/// What a reserved key of tags is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ReservedTagKeyAttributes {
    /// The key.
    pub key: String,
    /// Whether the value that a project gives it holds for all of its workspaces.
    pub disable_overrides: bool,
    /// When it was reserved.
    pub created_at: Timestamp,
    /// When that was last changed.
    pub updated_at: Timestamp,
}

/// What reserves a key of tags, or changes one that is reserved.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ReservedTagKeySettings {
    /// The key.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub key: Patch<String>,
    /// Whether the value that a project gives it holds for all of its workspaces; false unless given.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub disable_overrides: Patch<bool>,
}

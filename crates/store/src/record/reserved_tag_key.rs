//! Reserved tag keys.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// A key of tags that the organization keeps for a purpose of its own. It is the object's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReservedTagKey {
    /// Whether the value that a project gives it holds for all of its workspaces.
    pub disable_overrides: bool,
}

impl ObjectData for ReservedTagKey {
    type Kind = id::ReservedTagKey;
}

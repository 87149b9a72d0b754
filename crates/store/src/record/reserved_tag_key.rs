//! Reserved tag keys.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// A tag key that the organization reserves. The key is the object's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReservedTagKey {
    /// Whether workspaces are forbidden to override their project's value.
    pub disable_overrides: bool,
}

impl ObjectData for ReservedTagKey {
    type Kind = id::ReservedTagKey;
}

//! SSH keys.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Resource};

/// An SSH key.
pub type SshKey = Resource<SshKeyAttributes>;

impl Attributes for SshKeyAttributes {
    const TYPE: &'static str = "ssh-keys";
    type Relationships = crate::NoRelationships;
}

/// What an SSH key is like. The key itself is written and never read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SshKeyAttributes {
    /// Unique in its organization.
    pub name: String,
}

/// What makes or changes an SSH key.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct SshKeySettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// The private key, as `ssh-keygen` writes it.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub value: Patch<String>,
}

/// The SSH key that a workspace gets.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SshKeyChoice {
    /// The id of the key; `null` for none.
    pub id: Option<String>,
}

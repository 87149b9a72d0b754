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

/// The attributes of an SSH key. The private key is write-only.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SshKeyAttributes {
    /// The name, unique within the organization.
    pub name: String,
}

/// The attributes for creating or updating an SSH key.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct SshKeySettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// The private key, as `ssh-keygen` writes it.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub value: Patch<String>,
}

/// The SSH key to assign to a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SshKeyChoice {
    /// The key's ID; `null` to unassign the key.
    pub id: Option<String>,
}

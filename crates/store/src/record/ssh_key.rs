//! SSH keys.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// An SSH key for fetching modules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SshKey {
    /// The secret blob with the private key.
    pub value: Digest,
}

impl ObjectData for SshKey {
    type Kind = id::SshKey;
}

//! SSH keys.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// A private key that runs get code with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SshKey {
    /// The key itself, kept as a sensitive value is.
    pub value: Digest,
}

impl ObjectData for SshKey {
    type Kind = id::SshKey;
}

//! The key that signs workload identity tokens.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// The key that signs workload identity tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SigningKey {
    /// The secret blob with the private key.
    pub key: Digest,
}

impl ObjectData for SigningKey {
    type Kind = id::SigningKey;
}

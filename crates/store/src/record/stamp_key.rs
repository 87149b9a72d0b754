//! The key of the digests of plans' settings, and of the config file's.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// Keeps a stored digest of settings from confirming a guess of a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StampKey {
    /// The secret blob with the key.
    pub key: Digest,
}

impl ObjectData for StampKey {
    type Kind = id::StampKey;
}

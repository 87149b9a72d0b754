//! The key that signs workload identity tokens.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// What the daemon signs the tokens of runs with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SigningKey {
    /// The key itself, kept as a sensitive value is.
    pub key: Digest,
}

impl ObjectData for SigningKey {
    type Kind = id::SigningKey;
}

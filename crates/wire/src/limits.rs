//! The limits that a client can check before it sends anything.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The limits that apply to a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceLimits {
    /// The maximum size of an uploaded state, in bytes.
    pub max_state_size: u64,
}

//! Agent pools.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// An agent pool. There are no agents yet: it is kept for clients that manage it with the rest of an organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPool {
    /// Whether every workspace of the organization may use it.
    pub organization_scoped: bool,
}

impl ObjectData for AgentPool {
    type Kind = id::AgentPool;
}

//! Agent pools.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// An agent pool. Pools of the config file have no record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPool {
    /// Whether every workspace of the organization may use it.
    pub organization_scoped: bool,
}

impl ObjectData for AgentPool {
    type Kind = id::AgentPool;
}

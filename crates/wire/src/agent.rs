//! Agents.

use jiff::Timestamp;
pub use lifecycle::job::AgentStatus;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Resource};

/// An agent.
pub type Agent = Resource<AgentAttributes>;

impl Attributes for AgentAttributes {
    const TYPE: &'static str = "agents";
    type Relationships = NoRelationships;
}

/// The attributes of an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentAttributes {
    /// The name that the agent reports, which need not be unique.
    pub name: String,
    /// The agent's status.
    pub status: AgentStatus,
    /// When the agent last contacted the daemon. May lag by up to a minute.
    #[schemars(with = "DateTime")]
    pub last_ping_at: Timestamp,
    /// The agent's Signalbox version.
    pub version: String,
    /// The operating system and architecture.
    pub platform: String,
    /// The number of jobs assigned to the agent.
    pub jobs: usize,
    /// The maximum number of concurrent jobs.
    pub slots: u32,
}

/// An agent pool with its agents, whether defined in the config file or through the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPoolStatus {
    /// The pool's ID.
    pub id: String,
    /// The name.
    pub name: String,
    /// Whether the config file defines the pool.
    pub in_config_file: bool,
    /// The number of plans and applies waiting for an agent.
    pub queued_jobs: usize,
    /// The pool's agents, sorted by name.
    pub agents: Vec<AgentAttributes>,
}

//! Agents.

use jiff::Timestamp;
pub use lifecycle::job::AgentStatus;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, NoRelationships, Resource};

/// An agent.
pub type Agent = Resource<AgentAttributes>;

impl Attributes for AgentAttributes {
    const TYPE: &'static str = "agents";
    type Relationships = NoRelationships;
}

/// What an agent is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentAttributes {
    /// Chosen by the agent; not unique.
    pub name: String,
    /// What it is doing.
    pub status: AgentStatus,
    /// Its last recorded contact, which can be a minute behind.
    pub last_ping_at: Timestamp,
    /// Its Signalbox version.
    pub version: String,
    /// Its operating system and architecture.
    pub platform: String,
    /// How many jobs it has.
    pub jobs: usize,
    /// How many jobs it executes at once.
    pub slots: u32,
}

/// A pool of the config file or of the API, with its agents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPoolStatus {
    /// The pool's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Whether the config file defines it.
    pub in_config_file: bool,
    /// The plans and applies that wait for an agent.
    pub queued_jobs: usize,
    /// By name.
    pub agents: Vec<AgentAttributes>,
}

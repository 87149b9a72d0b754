//! Agent pools.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Relationship, Relationships, Resource};

/// An agent pool.
pub type AgentPool = Resource<AgentPoolAttributes>;

impl Attributes for AgentPoolAttributes {
    const TYPE: &'static str = "agent-pools";
    type Relationships = AgentPoolRelationships;
}

/// What an agent pool is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPoolAttributes {
    /// Unique in its organization.
    pub name: String,
    /// Whether every workspace of the organization may use it.
    pub organization_scoped: bool,
    /// How many of its agents are connected.
    pub agent_count: usize,
    /// When it was made.
    pub created_at: Timestamp,
}

/// What an agent pool is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AgentPoolRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// The workspaces that use it.
    pub workspaces: Relationship,
    /// The workspaces that may use it.
    pub allowed_workspaces: Relationship,
    /// The projects whose workspaces may use it.
    pub allowed_projects: Relationship,
    /// The workspaces that may not.
    pub excluded_workspaces: Relationship,
    /// Its tokens.
    pub authentication_tokens: Relationship,
}

impl Relationships for AgentPoolRelationships {}

/// What makes or changes an agent pool.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AgentPoolSettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// Whether every workspace of the organization may use it; true unless given.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub organization_scoped: Patch<bool>,
}

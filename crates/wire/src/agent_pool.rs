//! Agent pools.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource};

/// An agent pool.
pub type AgentPool = Resource<AgentPoolAttributes>;

impl Attributes for AgentPoolAttributes {
    const TYPE: &'static str = "agent-pools";
    type Relationships = AgentPoolRelationships;
}

/// The attributes of an agent pool.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AgentPoolAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// Whether every workspace in the organization may use the pool.
    pub organization_scoped: bool,
    /// The number of connected agents.
    pub agent_count: usize,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
}

/// The relationships of an agent pool.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AgentPoolRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The workspaces that use the pool.
    pub workspaces: Relationship,
    /// The workspaces allowed to use the pool.
    pub allowed_workspaces: Relationship,
    /// The projects whose workspaces are allowed to use the pool.
    pub allowed_projects: Relationship,
    /// The workspaces excluded from the pool.
    pub excluded_workspaces: Relationship,
    /// The pool's agent tokens.
    pub authentication_tokens: Relationship,
}

impl Relationships for AgentPoolRelationships {}

/// The attributes for creating or updating an agent pool.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AgentPoolSettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// Whether every workspace in the organization may use the pool. Defaults to true.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub organization_scoped: Patch<bool>,
}

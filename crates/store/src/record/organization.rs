//! Organizations, projects, teams and access grants.

use std::collections::BTreeMap;

use lifecycle::AccessLevel;
use lifecycle::id;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ObjectData;

/// An organization created through the API. The config file's organization needs no record.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Organization {
    /// The contact email address.
    pub email: String,
    /// The default execution mode of its workspaces.
    pub default_execution_mode: super::ExecutionMode,
    /// Whether workspace admins may delete a workspace that still has resources.
    pub allow_force_delete_workspaces: bool,
    /// API attributes that are stored as they were given.
    pub notes: BTreeMap<String, Value>,
}

impl ObjectData for Organization {
    type Kind = id::Organization;
    const GRANTS: bool = true;
}

/// A group of workspaces.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Project {
    /// The project's description.
    pub description: String,
    /// The default execution mode of its workspaces. `None` inherits the organization's.
    pub default_execution_mode: Option<super::ExecutionMode>,
}

impl ObjectData for Project {
    type Kind = id::Project;
    // The authorizer caches the default execution mode.
    const GRANTS: bool = true;
}

/// A team created through the API.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Team {
    /// The keys of `organization-access` that are true.
    pub organization_access: Vec<String>,
    /// Whether the team is visible only to its members.
    pub secret: bool,
    /// Whether members may manage team tokens.
    pub allow_member_token_management: bool,
    /// The team's ID at the SSO provider.
    pub sso_team_id: Option<String>,
}

impl ObjectData for Team {
    type Kind = id::Team;
    const GRANTS: bool = true;
}

/// A team's permissions on the parent workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TeamAccess {
    /// The team's ID.
    pub team: id::TeamId,
    /// The granted permissions.
    pub access: Access,
}

/// A team's permissions on the parent project and its workspaces.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TeamProjectAccess {
    /// The team's ID.
    pub team: id::TeamId,
    /// `read`, `write`, `maintain`, `admin` or `custom`.
    pub level: String,
    /// The project permissions, as [`lifecycle::access::ProjectPermissionSet`] bits.
    pub project: u32,
    /// The permissions on each workspace in the project.
    pub workspaces: Access,
}

/// A team's workspace permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    /// A fixed level.
    Level(AccessLevel),
    /// Custom permissions, as [`lifecycle::WorkspacePermissionSet`] bits.
    Custom(u32),
}

/// An organization membership. The object's name is the invited email address in lowercase, or a username.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Membership {}

impl ObjectData for Membership {
    type Kind = id::Membership;
    const GRANTS: bool = true;
}

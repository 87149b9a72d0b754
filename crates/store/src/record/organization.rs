use std::collections::BTreeMap;

use lifecycle::AccessLevel;
use lifecycle::id;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ObjectData;
use crate::Digest;

/// An organization that was made through the API. That of the config file is there without a record.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Organization {
    /// Whom to write to.
    pub email: String,
    /// How runs of its new workspaces are carried out.
    pub default_execution_mode: super::ExecutionMode,
    /// Whether admins of a workspace may delete it although it has resources.
    pub allow_force_delete_workspaces: bool,
    /// API attributes that are stored as they were given.
    pub notes: BTreeMap<String, Value>,
}

impl ObjectData for Organization {
    type Kind = id::Organization;
    const GRANTS: bool = true;
}

/// A project: workspaces that belong together.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Project {
    /// For people.
    pub description: String,
    /// The execution mode of its workspaces that have none of their own; `None`: as the organization says.
    pub default_execution_mode: Option<super::ExecutionMode>,
}

impl ObjectData for Project {
    type Kind = id::Project;
    // the directory holds its default execution mode
    const GRANTS: bool = true;
}

/// A team that was made through the API.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Team {
    /// The keys of `organization-access` that are true.
    pub organization_access: Vec<String>,
    /// Whether only its members see it.
    pub secret: bool,
    /// Whether its members may make tokens for it.
    pub allow_member_token_management: bool,
    /// What a provider of single sign-on calls it.
    pub sso_team_id: Option<String>,
}

impl ObjectData for Team {
    type Kind = id::Team;
    const GRANTS: bool = true;
}

/// What a team may do in a workspace; its parent is the workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TeamAccess {
    /// Its id.
    pub team: id::TeamId,
    /// A fixed level, or else each right by itself.
    pub access: Access,
}

/// What a team may do in a project and its workspaces; its parent is the project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TeamProjectAccess {
    /// Its id.
    pub team: id::TeamId,
    /// `read`, `write`, `maintain`, `admin` or `custom`.
    pub level: String,
    /// In the project, by bits of [`lifecycle::access::ProjectRights`].
    pub project: u32,
    /// In each of its workspaces.
    pub workspaces: Access,
}

/// What a team may do in a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    /// A fixed level.
    Level(AccessLevel),
    /// Each right by itself, by bits of [`lifecycle::WorkspaceRights`].
    Custom(u32),
}

/// Somebody's membership in an organization. Its name is the address to which they were invited, in lower case, or the name of a
/// user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Membership {}

impl ObjectData for Membership {
    type Kind = id::Membership;
    const GRANTS: bool = true;
}

/// A token. Its secret is shown once and kept nowhere. Its parent is what it goes with: a team, an organization, an agent pool,
/// or [`Token::USERS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Token {
    /// Of its secret.
    pub digest: Digest,
    /// Whom it lets in, by the name under which they act.
    pub who: String,
    /// For people.
    pub description: String,
    /// Who made it.
    pub created_by: String,
    /// When it stops to be good.
    pub expires_at: Option<jiff::Timestamp>,
}

impl Token {
    /// The parent of users' tokens.
    pub const USERS: &str = "users";
}

//! Teams, memberships and team access.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Permissions, Relationship, Relationships, Resource, Text};

/// A team.
pub type Team = Resource<TeamAttributes>;
/// A user's membership in an organization.
pub type Membership = Resource<MembershipAttributes>;
/// A team's access to a workspace.
pub type TeamAccess = Resource<TeamAccessAttributes>;
/// A team's access to a project and its workspaces.
pub type TeamProjectAccess = Resource<TeamProjectAccessAttributes>;

impl Attributes for TeamAttributes {
    const TYPE: &'static str = "teams";
    type Relationships = TeamRelationships;
}

impl Attributes for MembershipAttributes {
    const TYPE: &'static str = "organization-memberships";
    type Relationships = MembershipRelationships;
}

impl Attributes for TeamAccessAttributes {
    const TYPE: &'static str = "team-workspaces";
    type Relationships = TeamAccessRelationships;
}

impl Attributes for TeamProjectAccessAttributes {
    const TYPE: &'static str = "team-projects";
    type Relationships = TeamProjectAccessRelationships;
}

/// The attributes of a team.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TeamAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// The team's ID at the SSO provider.
    pub sso_team_id: Option<String>,
    /// The number of members.
    pub users_count: usize,
    /// `secret` (visible only to members) or `organization`.
    pub visibility: Text,
    /// Whether members may create team tokens.
    pub allow_member_token_management: bool,
    /// The team's organization-level permissions, by name.
    pub organization_access: BTreeMap<Text, bool>,
    /// The caller's permissions.
    pub permissions: Permissions,
}

/// The relationships of a team.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The team's members.
    pub users: Relationship,
    /// The organization memberships of the team's members.
    pub organization_memberships: Relationship,
}

impl Relationships for TeamRelationships {}

/// The attributes for creating or updating a team.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamSettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// The team's ID at the SSO provider.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub sso_team_id: Patch<String>,
    /// `secret` or `organization`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub visibility: Patch<String>,
    /// Whether members may create team tokens.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub allow_member_token_management: Patch<bool>,
    /// The team's organization-level permissions, by name. Omitted permissions are unchanged.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub organization_access: Patch<BTreeMap<String, Option<bool>>>,
}

/// The attributes of a membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct MembershipAttributes {
    /// `active`, or `invited` until the config file has a user with this email address.
    pub status: Text,
    /// The invited email address; `null` for a user without one.
    pub email: Option<String>,
}

/// The relationships of a membership.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct MembershipRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The user.
    pub user: Relationship,
    /// The user's teams.
    pub teams: Relationship,
}

impl Relationships for MembershipRelationships {}

/// The attributes for inviting a user to an organization.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct Invitation {
    /// The user's email address or username.
    pub email: String,
}

/// A team's permissions on a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TeamAccessAttributes {
    /// `read`, `plan`, `write`, `admin`, or `custom`.
    pub access: Text,
    /// `read`, `plan` or `apply`.
    pub runs: Text,
    /// `none`, `read` or `write`.
    pub variables: Text,
    /// `none`, `masked`, `read-outputs`, `read` or `write`.
    pub state_versions: Text,
    /// `none` or `read`. Grants access to the full plan, from which Sentinel mocks are generated.
    pub sentinel_mocks: Text,
    /// Whether the team may lock the workspace.
    pub workspace_locking: bool,
    /// Whether the team may attach run tasks.
    pub run_tasks: bool,
    /// Whether the team may override failed soft-mandatory policies.
    pub policy_overrides: bool,
}

/// The relationships of a team's access.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamAccessRelationships {
    /// The team.
    pub team: Relationship,
    /// The workspace.
    pub workspace: Relationship,
}

impl Relationships for TeamAccessRelationships {}

/// The attributes for granting or updating a team's workspace access. Individual permissions apply only if `access` is
/// `custom`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamAccessSettings {
    /// `read`, `plan`, `write`, `admin`, or `custom`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access: Option<String>,
    /// `read`, `plan` or `apply`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runs: Option<String>,
    /// `none`, `read` or `write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variables: Option<String>,
    /// `none`, `masked`, `read-outputs`, `read` or `write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_versions: Option<String>,
    /// `none` or `read`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sentinel_mocks: Option<String>,
    /// Whether the team may lock the workspace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workspace_locking: Option<bool>,
    /// Whether the team may attach run tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_tasks: Option<bool>,
    /// Whether the team may override failed soft-mandatory policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_overrides: Option<bool>,
}

/// A team's permissions on a project and its workspaces.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TeamProjectAccessAttributes {
    /// `read`, `write`, `maintain`, `admin`, or `custom`.
    pub access: Text,
    /// The permissions on the project.
    pub project_access: ProjectAccess,
    /// The permissions on each workspace in the project.
    pub workspace_access: ProjectWorkspaceAccess,
}

/// A team's permissions on a project.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectAccess {
    /// `read`, `update` or `delete`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settings: Option<Text>,
    /// `none`, `read` or `manage`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teams: Option<Text>,
    /// `none`, `read` or `write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variable_sets: Option<Text>,
}

/// A team's permissions on each workspace in a project.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectWorkspaceAccess {
    /// Whether the team may create workspaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub create: Option<bool>,
    /// Whether the team may move workspaces to other projects.
    #[serde(rename = "move", skip_serializing_if = "Option::is_none")]
    pub r#move: Option<bool>,
    /// Whether the team may delete workspaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delete: Option<bool>,
    /// Whether the team may lock workspaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub locking: Option<bool>,
    /// `read`, `plan` or `apply`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runs: Option<Text>,
    /// `none`, `read` or `write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variables: Option<Text>,
    /// `none`, `masked`, `read-outputs`, `read` or `write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_versions: Option<Text>,
    /// `none` or `read`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sentinel_mocks: Option<Text>,
    /// Whether the team may attach run tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_tasks: Option<bool>,
    /// Whether the team may override failed soft-mandatory policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_overrides: Option<bool>,
}

/// The relationships of a team's access to a project.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamProjectAccessRelationships {
    /// The team.
    pub team: Relationship,
    /// The project.
    pub project: Relationship,
}

impl Relationships for TeamProjectAccessRelationships {}

/// The attributes for granting or updating a team's project access. Individual permissions apply only if `access` is
/// `custom`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TeamProjectAccessSettings {
    /// `read`, `write`, `maintain`, `admin`, or `custom`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access: Option<String>,
    /// The permissions on the project.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project_access: Option<ProjectAccess>,
    /// The permissions on each workspace in the project.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workspace_access: Option<ProjectWorkspaceAccess>,
}

//! Organizations.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Permissions, Relationship, Relationships, Resource, Text};

/// An organization. Its ID is its name.
pub type Organization = Resource<OrganizationAttributes>;
/// The features available to an organization.
pub type EntitlementSet = Resource<EntitlementSetAttributes>;
/// An organization's pending and running run counts. The ID is the organization's name.
pub type Capacity = Resource<CapacityAttributes>;

impl Attributes for OrganizationAttributes {
    const TYPE: &'static str = "organizations";
    type Relationships = OrganizationRelationships;
}

impl Attributes for EntitlementSetAttributes {
    const TYPE: &'static str = "entitlement-sets";
    type Relationships = NoRelationships;
}

impl Attributes for CapacityAttributes {
    const TYPE: &'static str = "organization-capacity";
    type Relationships = NoRelationships;
}

/// The attributes of the organization.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct OrganizationAttributes {
    /// The name, which is also the organization's ID.
    pub name: String,
    /// A stable ID that does not change when the organization is renamed.
    pub external_id: String,
    /// The contact email address; `null` for the config file's organization.
    pub email: Option<String>,
    /// The creation time; `null` for the config file's organization.
    #[serde(default)]
    #[schemars(with = "Option<DateTime>")]
    pub created_at: Option<jiff::Timestamp>,
    /// Always `null`.
    #[serde(default)]
    pub session_timeout: Option<u64>,
    /// Always `null`.
    #[serde(default)]
    pub session_remember: Option<u64>,
    /// Always true.
    #[serde(default)]
    pub user_tokens_enabled: bool,
    /// Always `password`.
    pub collaborator_auth_policy: Text,
    /// Stored for compatibility, but has no effect.
    pub cost_estimation_enabled: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub speculative_plan_management_enabled: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub aggregated_commit_status_enabled: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub send_passing_statuses_for_untriggered_speculative_plans: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub stacks_enabled: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub owners_team_saml_role_id: Option<String>,
    /// Always false.
    #[serde(default)]
    pub enforce_hyok: bool,
    /// Always false.
    #[serde(default)]
    pub max_ttl_enabled: bool,
    /// The default execution mode for workspaces.
    pub default_execution_mode: Text,
    /// Always false: drift detection is enabled per workspace.
    pub assessments_enforced: bool,
    /// Whether workspace admins may delete a workspace that still manages resources.
    pub allow_force_delete_workspaces: bool,
    /// The caller's permissions.
    pub permissions: Permissions,
}

/// Whether each feature is supported, by name. Limits are `null`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct EntitlementSetAttributes(pub BTreeMap<Text, Option<bool>>);

/// An organization's pending and running run counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CapacityAttributes {
    /// The number of queued runs.
    pub pending: usize,
    /// The number of runs in progress.
    pub running: usize,
}

/// The relationships of the organization.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OrganizationRelationships {
    /// The features available to the organization.
    pub entitlement_set: Relationship,
    /// The project for workspaces that do not specify one.
    pub default_project: Relationship,
    /// Always `null`: agent pools are assigned per workspace.
    pub default_agent_pool: Relationship,
}

impl Relationships for OrganizationRelationships {}

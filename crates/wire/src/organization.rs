//! Organizations.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, NoRelationships, Permissions, Relationship, Relationships, Resource, Text};

/// An organization. Its id is its name.
pub type Organization = Resource<OrganizationAttributes>;
/// What the organization can do.
pub type EntitlementSet = Resource<EntitlementSetAttributes>;
/// How busy the organization is. Its id is the organization's name.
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

/// What the organization is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct OrganizationAttributes {
    /// Its name, which is its id as well.
    pub name: String,
    /// The same whatever its name is.
    pub external_id: String,
    /// Whom to write to; `null` for that of the config file.
    pub email: Option<String>,
    /// When it was made; `null` for that of the config file.
    #[serde(default)]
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
    /// Stored without effect.
    pub cost_estimation_enabled: bool,
    /// Stored without effect.
    #[serde(default)]
    pub speculative_plan_management_enabled: bool,
    /// Stored without effect.
    #[serde(default)]
    pub aggregated_commit_status_enabled: bool,
    /// Stored without effect.
    #[serde(default)]
    pub send_passing_statuses_for_untriggered_speculative_plans: bool,
    /// Stored without effect.
    #[serde(default)]
    pub stacks_enabled: bool,
    /// Stored without effect.
    #[serde(default)]
    pub owners_team_saml_role_id: Option<String>,
    /// Always false.
    #[serde(default)]
    pub enforce_hyok: bool,
    /// Always false.
    #[serde(default)]
    pub max_ttl_enabled: bool,
    /// How runs of its new workspaces are carried out.
    pub default_execution_mode: Text,
    /// Always false.
    pub assessments_enforced: bool,
    /// Whether admins of a workspace may delete it although it has resources.
    pub allow_force_delete_workspaces: bool,
    /// What the reader may do with it.
    pub permissions: Permissions,
}

/// What the daemon does, by name. Limits are `null`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct EntitlementSetAttributes(pub BTreeMap<Text, Option<bool>>);

/// How busy the organization is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CapacityAttributes {
    /// Runs that wait for their turn.
    pub pending: usize,
    /// Runs that work.
    pub running: usize,
}

/// What the organization is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OrganizationRelationships {
    /// What it can do.
    pub entitlement_set: Relationship,
    /// The project of workspaces that name no other.
    pub default_project: Relationship,
    /// Always nothing: there are no agents.
    pub default_agent_pool: Relationship,
}

impl Relationships for OrganizationRelationships {}

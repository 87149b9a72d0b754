//! Policies and policy sets.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A policy.
pub type Policy = Resource<PolicyAttributes>;
/// A policy set.
pub type PolicySet = Resource<PolicySetAttributes>;
/// A version of a policy set.
pub type PolicySetVersion = Resource<PolicySetVersionAttributes>;

impl Attributes for PolicyAttributes {
    const TYPE: &'static str = "policies";
    type Relationships = PolicyRelationships;
}

impl Attributes for PolicySetAttributes {
    const TYPE: &'static str = "policy-sets";
    type Relationships = PolicySetRelationships;
}

impl Attributes for PolicySetVersionAttributes {
    const TYPE: &'static str = "policy-set-versions";
    type Relationships = PolicySetVersionRelationships;
}

/// The attributes of a policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// A free-form description.
    pub description: String,
    /// `sentinel` or `opa`.
    pub kind: Text,
    /// For an OPA policy, the rule that lists violations.
    pub query: Option<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    pub enforcement_level: String,
    /// The legacy form of `enforcement-level`.
    pub enforce: Vec<Enforcement>,
    /// The number of policy sets that contain the policy.
    pub policy_set_count: usize,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
}

/// A policy's enforcement level, in the legacy format.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct Enforcement {
    /// The policy's file name.
    pub path: String,
    /// The enforcement level.
    pub mode: String,
}

/// The relationships of a policy.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicyRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The policy sets that contain the policy.
    pub policy_sets: Relationship,
}

impl Relationships for PolicyRelationships {}

/// The attributes for creating or updating a policy.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// A free-form description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `sentinel` or `opa`. Cannot be changed after creation.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub kind: Patch<String>,
    /// For an OPA policy, the rule that lists violations, such as `data.terraform.deny`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub query: Patch<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforcement_level: Patch<String>,
    /// The legacy form of `enforcement-level`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforce: Patch<Vec<Enforcement>>,
}

/// The attributes of a policy set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicySetAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// A free-form description.
    pub description: String,
    /// `sentinel` or `opa`.
    pub kind: Text,
    /// Whether the set applies to every workspace in the organization.
    pub global: bool,
    /// Whether an OPA set's mandatory policies can be overridden. `null` for Sentinel, where the enforcement level
    /// decides.
    pub overridable: Option<bool>,
    /// Stored for compatibility, but has no effect.
    pub agent_enabled: bool,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub policy_tool_version: Option<String>,
    /// Stored for compatibility, but has no effect.
    #[serde(default)]
    pub policy_update_patterns: Vec<String>,
    /// The directory that contains the policies within an uploaded version.
    pub policies_path: String,
    /// Whether the set uses uploaded versions instead of individual policies.
    pub versioned: bool,
    /// The number of individual policies in the set.
    pub policy_count: usize,
    /// The number of attached workspaces.
    pub workspace_count: usize,
    /// The number of attached projects.
    pub project_count: usize,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
}

/// A policy set defined in the config file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfiguredPolicySet {
    /// The name, unique within the config file.
    pub name: String,
    /// The names of the workspaces that the set applies to, with `*` as a wildcard.
    pub workspaces: Vec<String>,
    /// The names of projects to whose workspaces it applies too.
    #[serde(default)]
    pub projects: Vec<String>,
}

/// The relationships of a policy set.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The policies in the set.
    pub policies: Relationship,
    /// The workspaces that the set applies to.
    pub workspaces: Relationship,
    /// The projects that the set applies to.
    pub projects: Relationship,
    /// The excluded workspaces.
    pub workspace_exclusions: Relationship,
    /// The excluded projects.
    pub project_exclusions: Relationship,
    /// The active version.
    pub current_version: Relationship,
    /// Identical to `current-version`.
    pub newest_version: Relationship,
}

impl Relationships for PolicySetRelationships {}

/// The attributes for creating or updating a policy set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetSettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// A free-form description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `sentinel` or `opa`. Cannot be changed after creation.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub kind: Patch<String>,
    /// Whether the set applies to every workspace in the organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global: Patch<bool>,
    /// Whether an OPA set's mandatory policies can be overridden. Defaults to false.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub overridable: Patch<bool>,
    /// The directory that contains the policies within an uploaded version.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policies_path: Patch<String>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub agent_enabled: Patch<bool>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policy_tool_version: Patch<String>,
    /// Stored for compatibility, but has no effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policy_update_patterns: Patch<Vec<String>>,
    /// Must be `null`: API-managed policy sets cannot track a repository.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub vcs_repo: Patch<serde_json::Value>,
}

/// The attributes of a policy set version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicySetVersionAttributes {
    /// Always `tfe-api`.
    pub source: Text,
    /// `pending` until the content is uploaded, then `ready`.
    pub status: Text,
    /// Always `null`: errors are reported in the response to the upload.
    pub error: Option<String>,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
}

/// The relationships of a policy set version.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetVersionRelationships {
    /// The policy set.
    pub policy_set: Relationship,
}

impl Relationships for PolicySetVersionRelationships {}

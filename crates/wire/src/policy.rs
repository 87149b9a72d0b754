//! Policies and policy sets.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

/// What a policy is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyAttributes {
    /// Unique in its organization.
    pub name: String,
    /// For people.
    pub description: String,
    /// `sentinel` or `opa`.
    pub kind: Text,
    /// The rule that lists what is wrong, of one of `opa`.
    pub query: Option<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    pub enforcement_level: String,
    /// The same, as older clients read it.
    pub enforce: Vec<Enforcement>,
    /// How many policy sets it is in.
    pub policy_set_count: usize,
    /// When it last changed.
    pub updated_at: Timestamp,
}

/// How strictly a policy is enforced.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct Enforcement {
    /// The file of the policy.
    pub path: String,
    /// The level.
    pub mode: String,
}

/// What a policy is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicyRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// The sets that it is in.
    pub policy_sets: Relationship,
}

impl Relationships for PolicyRelationships {}

/// What makes or changes a policy.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `sentinel` or `opa`; fixed once it is made.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub kind: Patch<String>,
    /// The rule that lists what is wrong, of one of `opa`: `data.terraform.deny`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub query: Patch<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforcement_level: Patch<String>,
    /// The same, as older clients send it.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforce: Patch<Vec<Enforcement>>,
}

/// What a policy set is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicySetAttributes {
    /// Unique in its organization.
    pub name: String,
    /// For people.
    pub description: String,
    /// `sentinel` or `opa`.
    pub kind: Text,
    /// Whether it applies to every workspace of the organization.
    pub global: bool,
    /// Of an OPA set: whether its mandatory policies can be overridden. `null` for Sentinel, where their levels say so.
    pub overridable: Option<bool>,
    /// Stored without effect.
    pub agent_enabled: bool,
    /// Stored without effect.
    #[serde(default)]
    pub policy_tool_version: Option<String>,
    /// Stored without effect.
    #[serde(default)]
    pub policy_update_patterns: Vec<String>,
    /// The folder of a version in which the set is.
    pub policies_path: String,
    /// Whether it is made of versions, and not of single policies.
    pub versioned: bool,
    /// How many policies are linked to it.
    pub policy_count: usize,
    /// How many workspaces it is given to.
    pub workspace_count: usize,
    /// How many projects it is given to.
    pub project_count: usize,
    /// When it was made.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
}

/// A policy set of the config file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfiguredPolicySet {
    /// Unique in the file.
    pub name: String,
    /// The names of the workspaces that it applies to, with `*` for any text.
    pub workspaces: Vec<String>,
}

/// What a policy set is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// The policies in it.
    pub policies: Relationship,
    /// The workspaces that it applies to.
    pub workspaces: Relationship,
    /// The projects that it applies to.
    pub projects: Relationship,
    /// The workspaces that it leaves out.
    pub workspace_exclusions: Relationship,
    /// The projects that it leaves out.
    pub project_exclusions: Relationship,
    /// The version that counts.
    pub current_version: Relationship,
    /// The same.
    pub newest_version: Relationship,
}

impl Relationships for PolicySetRelationships {}

/// What makes or changes a policy set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetSettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `sentinel` or `opa`; fixed once it is made.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub kind: Patch<String>,
    /// Whether it applies to every workspace of the organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global: Patch<bool>,
    /// Of an OPA set: whether its mandatory policies can be overridden; false unless given.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub overridable: Patch<bool>,
    /// The folder of a version in which the set is.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policies_path: Patch<String>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub agent_enabled: Patch<bool>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policy_tool_version: Patch<String>,
    /// Stored without effect.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub policy_update_patterns: Patch<Vec<String>>,
    /// Refused unless `null`: there is no connection to a host of repositories.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub vcs_repo: Patch<serde_json::Value>,
}

/// What a version of a policy set is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicySetVersionAttributes {
    /// Always `tfe-api`.
    pub source: Text,
    /// `pending` until its content came, then `ready`.
    pub status: Text,
    /// Always `null`: what is wrong with a content is told to who sends it.
    pub error: Option<String>,
    /// When it was announced.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
}

/// What a version of a policy set is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetVersionRelationships {
    /// Its policy set.
    pub policy_set: Relationship,
}

impl Relationships for PolicySetVersionRelationships {}

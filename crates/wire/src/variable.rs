//! Variables and variable sets.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A variable of a workspace or of a variable set.
pub type Variable = Resource<VariableAttributes>;
/// Variables that several workspaces have.
pub type VariableSet = Resource<VariableSetAttributes>;

impl Attributes for VariableAttributes {
    const TYPE: &'static str = "vars";
    type Relationships = VariableRelationships;
}

impl Attributes for VariableSetAttributes {
    const TYPE: &'static str = "varsets";
    type Relationships = VariableSetRelationships;
}

/// What a variable is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VariableAttributes {
    /// What terraform knows it by.
    pub key: String,
    /// `null` for one that is sensitive.
    pub value: Option<String>,
    /// For people.
    pub description: String,
    /// Whether nobody may see its value.
    pub sensitive: bool,
    /// `terraform` for a variable of the configuration, `env` for one of the environment.
    pub category: Text,
    /// Whether the value is an HCL literal, and no text.
    pub hcl: bool,
    /// When it last changed; `null` for one of the config file.
    pub updated_at: Option<Timestamp>,
    /// Another after each change.
    pub version_id: String,
}

/// What a variable is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableRelationships {
    /// The workspace that it belongs to.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub configurable: Relationship,
    /// The variable set that it belongs to.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub varset: Relationship,
}

impl Relationships for VariableRelationships {}

/// What makes or changes a variable.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSettings {
    /// What terraform knows it by.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub key: Patch<String>,
    /// Its value.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub value: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether nobody may see its value from now on. That can't be taken back.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub sensitive: Patch<bool>,
    /// `terraform` or `env`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub category: Patch<String>,
    /// Whether the value is an HCL literal, and no text.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub hcl: Patch<bool>,
}

/// What a variable set is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VariableSetAttributes {
    /// Unique in what it belongs to.
    pub name: String,
    /// For people.
    pub description: String,
    /// Whether every workspace of the organization has its variables.
    pub global: bool,
    /// Whether its values win over those of runs and workspaces.
    pub priority: bool,
    /// When it last changed.
    pub updated_at: Timestamp,
    /// How many variables it has.
    pub var_count: usize,
    /// How many workspaces it is given to.
    pub workspace_count: usize,
    /// How many projects it is given to.
    pub project_count: usize,
    /// Present if the config file manages it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// What a variable set is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSetRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// What it belongs to: an organization or a project.
    pub parent: Relationship,
    /// Its variables.
    pub vars: Relationship,
    /// The workspaces that it is given to.
    pub workspaces: Relationship,
    /// The projects that it is given to.
    pub projects: Relationship,
}

impl Relationships for VariableSetRelationships {}

/// What makes or changes a variable set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSetSettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether every workspace of the organization has its variables.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global: Patch<bool>,
    /// Whether its values win over those of runs and workspaces.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub priority: Patch<bool>,
}

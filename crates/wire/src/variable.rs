//! Variables and variable sets.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A variable of a workspace or of a variable set.
pub type Variable = Resource<VariableAttributes>;
/// A set of variables shared by workspaces.
pub type VariableSet = Resource<VariableSetAttributes>;

impl Attributes for VariableAttributes {
    const TYPE: &'static str = "vars";
    type Relationships = VariableRelationships;
}

impl Attributes for VariableSetAttributes {
    const TYPE: &'static str = "varsets";
    type Relationships = VariableSetRelationships;
}

/// The attributes of a variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VariableAttributes {
    /// The variable's name.
    pub key: String,
    /// The value; `null` if the variable is sensitive.
    pub value: Option<String>,
    /// A free-form description.
    pub description: String,
    /// Whether the value is write-only.
    pub sensitive: bool,
    /// `terraform` for an input variable, or `env` for an environment variable.
    pub category: Text,
    /// Whether the value is parsed as an HCL literal instead of a string.
    pub hcl: bool,
    /// The time of the last update; `null` for a variable from the config file.
    #[schemars(with = "Option<DateTime>")]
    pub updated_at: Option<Timestamp>,
    /// An identifier that changes with every update.
    pub version_id: String,
    /// Present only in lists and replies to changes, and only if the variable does not take effect everywhere.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<VariableExtension>,
}

/// What Signalbox adds to a variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VariableExtension {
    /// Why runs do not get this value, such as "overridden by the config file at signalbox.hcl:12".
    pub ignored: String,
}

/// The relationships of a variable.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableRelationships {
    /// The workspace that owns the variable.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub configurable: Relationship,
    /// The variable set that owns the variable.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub varset: Relationship,
}

impl Relationships for VariableRelationships {}

/// The attributes for creating or updating a variable.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSettings {
    /// The variable's name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub key: Patch<String>,
    /// The value.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub value: Patch<String>,
    /// A free-form description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether the value is write-only. A sensitive variable cannot be made non-sensitive.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub sensitive: Patch<bool>,
    /// `terraform` or `env`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub category: Patch<String>,
    /// Whether the value is parsed as an HCL literal instead of a string.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub hcl: Patch<bool>,
}

/// The attributes of a variable set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VariableSetAttributes {
    /// The name, unique within the parent organization or project.
    pub name: String,
    /// A free-form description.
    pub description: String,
    /// Whether the set applies to every workspace in the organization.
    pub global: bool,
    /// Whether the set overrides run and workspace variables.
    pub priority: bool,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// The number of variables in the set.
    pub var_count: usize,
    /// The number of attached workspaces.
    pub workspace_count: usize,
    /// The number of attached projects.
    pub project_count: usize,
    /// The location in the config file; absent for API-managed resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// The relationships of a variable set.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSetRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The organization or project that owns the set.
    pub parent: Relationship,
    /// The variables.
    pub vars: Relationship,
    /// The workspaces that the set is attached to.
    pub workspaces: Relationship,
    /// The projects that the set is attached to.
    pub projects: Relationship,
}

impl Relationships for VariableSetRelationships {}

impl VariableSetRelationships {
    /// The one of these projects that owns the set.
    pub fn project<'p>(&self, projects: &'p [crate::Project]) -> Option<&'p crate::Project> {
        let parent = self.parent.to_one()?;
        projects.iter().find(|project| project.id == parent.id)
    }
}

/// The attributes for creating or updating a variable set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSetSettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// A free-form description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether the set applies to every workspace in the organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global: Patch<bool>,
    /// Whether the set overrides run and workspace variables.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub priority: Patch<bool>,
}

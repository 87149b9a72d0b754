//! Projects and tags.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, NoRelationships, Patch, Permissions, Relationship, Relationships, Resource, Text};

/// A project.
pub type Project = Resource<ProjectAttributes>;
/// A tag that workspaces of an organization have.
pub type Tag = Resource<TagAttributes>;
/// A tag of one workspace or project, with its value.
pub type TagBinding = Resource<TagBindingAttributes>;
/// A tag of one workspace, its own or its project's.
pub type EffectiveTagBinding = Resource<EffectiveTagBindingAttributes>;

impl Attributes for ProjectAttributes {
    const TYPE: &'static str = "projects";
    type Relationships = ProjectRelationships;
}

impl Attributes for TagAttributes {
    const TYPE: &'static str = "tags";
    type Relationships = TagRelationships;
}

impl Attributes for TagBindingAttributes {
    const TYPE: &'static str = "tag-bindings";
    type Relationships = NoRelationships;
}

impl Attributes for EffectiveTagBindingAttributes {
    const TYPE: &'static str = "effective-tag-bindings";
    type Relationships = EffectiveTagBindingRelationships;
}

/// What a project is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ProjectAttributes {
    /// Unique in its organization.
    pub name: String,
    /// For people.
    pub description: String,
    /// Whether it takes the workspaces that name no other.
    pub is_unified: bool,
    /// The execution mode of its workspaces that have none of their own.
    pub default_execution_mode: Text,
    /// Always `null`: nothing is destroyed by itself.
    pub auto_destroy_activity_duration: Option<String>,
    /// Which settings are its own.
    pub setting_overwrites: ProjectSettingOverwrites,
    /// How many workspaces it has.
    pub workspace_count: u64,
    /// How many teams have access to it.
    pub team_count: u64,
    /// When it was made.
    pub created_at: Timestamp,
    /// What the reader may do with it.
    pub permissions: Permissions,
    /// Present if the config file manages it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// Which settings are of the project itself, and not those of its organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ProjectSettingOverwrites {
    /// Whether it has an execution mode of its own.
    pub default_execution_mode: bool,
    /// The same, as clients expect it.
    pub default_agent_pool: bool,
}

/// What a project is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// Always nothing: there are no agents.
    pub default_agent_pool: Relationship,
    /// Its own tags.
    pub tag_bindings: Relationship,
    /// The same.
    pub effective_tag_bindings: Relationship,
}

impl Relationships for ProjectRelationships {}

/// What makes or changes a project.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectSettings {
    /// Its name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// For people.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `remote` or `local`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_execution_mode: Patch<String>,
    /// Refused unless empty or `null`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_agent_pool_id: Patch<String>,
    /// Which settings are its own, instead of the organization's.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub setting_overwrites: Patch<ProjectOverwritePatch>,
    /// Refused unless `null`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_destroy_activity_duration: Patch<String>,
}

/// Which settings are the project's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectOverwritePatch {
    /// Whether it has its own default execution mode.
    pub default_execution_mode: Option<bool>,
}

/// What a tag is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TagAttributes {
    /// Its key.
    pub name: String,
    /// How many workspaces have it.
    pub instance_count: i64,
}

/// What a tag is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TagRelationships {
    /// Its organization.
    pub organization: Relationship,
}

impl Relationships for TagRelationships {}

/// A tag with its value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TagBindingAttributes {
    /// Unique for what it belongs to.
    pub key: String,
    /// Empty for a tag without one.
    pub value: String,
}

/// A tag with its value, wherever it comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EffectiveTagBindingAttributes {
    /// Unique.
    pub key: String,
    /// Empty for a tag without one.
    pub value: String,
}

/// Where an effective tag binding comes from.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct EffectiveTagBindingRelationships {
    /// The project, if the binding is inherited.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub inherited_from: Relationship,
}

impl Relationships for EffectiveTagBindingRelationships {}

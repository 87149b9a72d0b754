//! Projects and tags.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Patch, Permissions, Relationship, Relationships, Resource, Text};

/// A project.
pub type Project = Resource<ProjectAttributes>;
/// A workspace tag in an organization.
pub type Tag = Resource<TagAttributes>;
/// A tag of one workspace or project, with its value.
pub type TagBinding = Resource<TagBindingAttributes>;
/// A workspace's tag, set directly or inherited from its project.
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

/// The attributes of a project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ProjectAttributes {
    /// The name, unique within the organization.
    pub name: String,
    /// A free-form description.
    pub description: String,
    /// Whether this is the organization's default project.
    pub is_unified: bool,
    /// The default execution mode for the project's workspaces.
    pub default_execution_mode: Text,
    /// Always `null`: auto-destroy is not supported.
    pub auto_destroy_activity_duration: Option<String>,
    /// The settings that override the organization's defaults.
    pub setting_overwrites: ProjectSettingOverwrites,
    /// The number of workspaces in the project.
    pub workspace_count: u64,
    /// The number of teams with access to the project.
    pub team_count: u64,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The caller's permissions.
    pub permissions: Permissions,
    /// The location in the config file; absent for API-managed resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// The project settings that override the organization's defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ProjectSettingOverwrites {
    /// Whether the project overrides the default execution mode.
    pub default_execution_mode: bool,
    /// Mirrors `default-execution-mode`, for client compatibility.
    pub default_agent_pool: bool,
}

/// The relationships of a project.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectRelationships {
    /// The organization.
    pub organization: Relationship,
    /// Always `null`: agent pools are assigned per workspace.
    pub default_agent_pool: Relationship,
    /// The project's tag bindings.
    pub tag_bindings: Relationship,
    /// Identical to `tag-bindings`, because projects inherit no tags.
    pub effective_tag_bindings: Relationship,
}

impl Relationships for ProjectRelationships {}

/// The attributes for creating or updating a project.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectSettings {
    /// The name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// A free-form description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// `remote` or `local`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_execution_mode: Patch<String>,
    /// Must be empty or `null`: agent pools are assigned per workspace.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub default_agent_pool_id: Patch<String>,
    /// The settings that override the organization's defaults.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub setting_overwrites: Patch<ProjectOverwritePatch>,
    /// Must be `null`: auto-destroy is not supported.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub auto_destroy_activity_duration: Patch<String>,
}

/// Selects the project settings that override the organization's defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ProjectOverwritePatch {
    /// Whether the project overrides the default execution mode.
    pub default_execution_mode: Option<bool>,
}

/// The attributes of a tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TagAttributes {
    /// The tag's name.
    pub name: String,
    /// The number of workspaces with this tag.
    pub instance_count: i64,
}

/// The relationships of a tag.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TagRelationships {
    /// The organization.
    pub organization: Relationship,
}

impl Relationships for TagRelationships {}

/// A tag with its value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TagBindingAttributes {
    /// The key, unique within the workspace or project.
    pub key: String,
    /// The value; empty for a key-only tag.
    pub value: String,
}

/// A key-value tag, set directly or inherited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EffectiveTagBindingAttributes {
    /// The key, unique among the effective tags.
    pub key: String,
    /// The value; empty for a key-only tag.
    pub value: String,
}

/// The origin of an effective tag binding.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct EffectiveTagBindingRelationships {
    /// The project, if the binding is inherited.
    #[serde(skip_serializing_if = "Relationship::is_left_out")]
    pub inherited_from: Relationship,
}

impl Relationships for EffectiveTagBindingRelationships {}

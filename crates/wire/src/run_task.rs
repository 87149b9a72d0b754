//! Run tasks: other systems that are asked whether a run may go on, and their answers.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A run task.
pub type RunTask = Resource<RunTaskAttributes>;
/// A run task in a workspace.
pub type WorkspaceTask = Resource<WorkspaceTaskAttributes>;
/// A stage of a run at which other systems are asked.
pub type TaskStage = Resource<TaskStageAttributes>;
/// What another system answered.
pub type TaskResult = Resource<TaskResultAttributes>;

impl Attributes for RunTaskAttributes {
    const TYPE: &'static str = "tasks";
    type Relationships = RunTaskRelationships;
}

impl Attributes for WorkspaceTaskAttributes {
    const TYPE: &'static str = "workspace-tasks";
    type Relationships = WorkspaceTaskRelationships;
}

impl Attributes for TaskStageAttributes {
    const TYPE: &'static str = "task-stages";
    type Relationships = TaskStageRelationships;
}

impl Attributes for TaskResultAttributes {
    const TYPE: &'static str = "task-results";
    type Relationships = TaskResultRelationships;
}

/// What a run task is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunTaskAttributes {
    /// Always `task`.
    pub category: Text,
    /// Unique in its organization.
    pub name: String,
    /// Where it is asked.
    pub url: String,
    /// What it is for.
    pub description: String,
    /// Whether it is asked at all.
    pub enabled: bool,
    /// Always `null`: it is written and never read.
    pub hmac_key: Option<String>,
    /// Whether it is asked in every workspace, and how.
    pub global_configuration: GlobalTask,
    /// Present if the config file manages it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// How a run task is asked in every workspace.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct GlobalTask {
    /// Whether it is.
    pub enabled: bool,
    /// At which stages: `pre_plan`, `post_plan`, `pre_apply`, `post_apply`.
    pub stages: Vec<String>,
    /// `advisory`, or `mandatory`: a run ends that it objects to.
    pub enforcement_level: Text,
}

/// What a run task is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTaskRelationships {
    /// Its organization.
    pub organization: Relationship,
    /// The workspaces in which it is asked.
    pub workspace_tasks: Relationship,
}

impl Relationships for RunTaskRelationships {}

/// What makes or changes a run task.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTaskSettings {
    /// Unique in its organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// Where it is asked: it has to answer with 200 at once.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub url: Patch<String>,
    /// What it is for.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether it is asked at all.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enabled: Patch<bool>,
    /// What requests are signed with.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub hmac_key: Patch<String>,
    /// Whether it is asked in every workspace, and how.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global_configuration: Patch<GlobalTask>,
}

/// How a run task is asked in a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceTaskAttributes {
    /// `advisory`, or `mandatory`: a run ends that it objects to.
    pub enforcement_level: Text,
    /// The first of its stages, for older clients.
    pub stage: Text,
    /// At which stages.
    pub stages: Vec<Text>,
    /// Present if the config file manages it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// What a run task in a workspace is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceTaskRelationships {
    /// The task.
    pub task: Relationship,
    /// The workspace.
    pub workspace: Relationship,
}

impl Relationships for WorkspaceTaskRelationships {}

/// What has a run task asked in a workspace, or changes how.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceTaskSettings {
    /// `advisory` or `mandatory`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforcement_level: Patch<String>,
    /// A stage, as older clients give it.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stage: Patch<String>,
    /// At which stages; `post_plan` unless given.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stages: Patch<Vec<String>>,
}

/// How far a run is at a stage at which it asks other systems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TaskStageAttributes {
    /// `pre_plan`, `post_plan`, `pre_apply` or `post_apply`.
    pub stage: Text,
    /// `pending`, `running`, `passed`, `failed`, `awaiting_override`, `errored`, `canceled` or `unreachable`.
    pub status: Text,
    /// When it began.
    pub status_timestamps: BTreeMap<Text, Timestamp>,
    /// When the run was queued.
    pub created_at: Timestamp,
    /// When it began, or else when the run was queued.
    pub updated_at: Timestamp,
    /// Whether the reader may override its policies; nobody overrides a run task.
    pub permissions: BTreeMap<Text, bool>,
    /// Whether it waits for that.
    pub actions: BTreeMap<Text, bool>,
}

/// What such a stage is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskStageRelationships {
    /// The run.
    pub run: Relationship,
    /// Who is asked, once it has begun.
    pub task_results: Relationship,
    /// What policies say, at the stage after the plan.
    pub policy_evaluations: Relationship,
}

impl Relationships for TaskStageRelationships {}

/// What another system answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TaskResultAttributes {
    /// `pending`, `running`, `passed`, `failed`, `errored`, or `unreachable` if the run ended before.
    pub status: Text,
    /// In its words.
    pub message: String,
    /// When it was asked.
    pub status_timestamps: BTreeMap<Text, Timestamp>,
    /// Where it says more.
    pub url: Option<String>,
    /// When the stage began.
    pub created_at: Timestamp,
    /// When anything was heard of it.
    pub updated_at: Timestamp,
    /// The id of the run task.
    pub task_id: String,
    /// The name of the run task.
    pub task_name: String,
    /// Where it was asked.
    pub task_url: String,
    /// At which stage.
    pub stage: Text,
    /// Whether the run is plan-only.
    pub is_speculative: bool,
    /// What had it asked in the workspace.
    pub workspace_task_id: Option<String>,
    /// `advisory` or `mandatory`.
    pub workspace_task_enforcement_level: Text,
}

/// What an answer is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskResultRelationships {
    /// The stage.
    pub task_stage: Relationship,
}

impl Relationships for TaskResultRelationships {}

/// What another system says of a run.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskCallback {
    /// `running`, `passed` or `failed`.
    pub status: String,
    /// In its words.
    pub message: Option<String>,
    /// Where it says more.
    pub url: Option<String>,
}

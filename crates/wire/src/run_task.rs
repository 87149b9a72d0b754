//! Run tasks, which let external services approve or block a run, and their results.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A run task.
pub type RunTask = Resource<RunTaskAttributes>;
/// A run task in a workspace.
pub type WorkspaceTask = Resource<WorkspaceTaskAttributes>;
/// A stage of a run at which run tasks are called.
pub type TaskStage = Resource<TaskStageAttributes>;
/// The result of a run task.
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

/// The attributes of a run task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunTaskAttributes {
    /// Always `task`.
    pub category: Text,
    /// The name, unique within the organization.
    pub name: String,
    /// The endpoint URL.
    pub url: String,
    /// The task's description.
    pub description: String,
    /// Whether the task is enabled.
    pub enabled: bool,
    /// Always `null`: the HMAC key is write-only.
    pub hmac_key: Option<String>,
    /// The settings for running the task in every workspace.
    pub global_configuration: GlobalTask,
    /// The location in the config file; absent for API-managed resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// The settings for running a task in every workspace.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct GlobalTask {
    /// Whether the task runs in every workspace.
    pub enabled: bool,
    /// The stages at which the task runs: `pre_plan`, `post_plan`, `pre_apply` or `post_apply`.
    pub stages: Vec<String>,
    /// `advisory` or `mandatory`. A failed mandatory task stops the run.
    pub enforcement_level: Text,
}

/// The relationships of a run task.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTaskRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The task's workspace attachments.
    pub workspace_tasks: Relationship,
}

impl Relationships for RunTaskRelationships {}

/// The attributes for creating or updating a run task.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTaskSettings {
    /// The name, unique within the organization.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// The endpoint URL, which must respond promptly with 200.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub url: Patch<String>,
    /// The task's description.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub description: Patch<String>,
    /// Whether the task is enabled.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enabled: Patch<bool>,
    /// The HMAC key for signing requests.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub hmac_key: Patch<String>,
    /// The settings for running the task in every workspace.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub global_configuration: Patch<GlobalTask>,
}

/// A run task's settings in a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceTaskAttributes {
    /// `advisory` or `mandatory`. A failed mandatory task stops the run.
    pub enforcement_level: Text,
    /// The first entry of `stages`, for older clients.
    pub stage: Text,
    /// The stages at which the task runs.
    pub stages: Vec<Text>,
    /// The location in the config file; absent for API-managed resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// The relationships of a run task in a workspace.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceTaskRelationships {
    /// The task.
    pub task: Relationship,
    /// The workspace.
    pub workspace: Relationship,
}

impl Relationships for WorkspaceTaskRelationships {}

/// The attributes for attaching a run task to a workspace, or updating the attachment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct WorkspaceTaskSettings {
    /// `advisory` or `mandatory`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enforcement_level: Patch<String>,
    /// A single stage, for older clients.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stage: Patch<String>,
    /// The stages at which the task runs. Defaults to `post_plan`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub stages: Patch<Vec<String>>,
}

/// The attributes of a task stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TaskStageAttributes {
    /// `pre_plan`, `post_plan`, `pre_apply` or `post_apply`.
    pub stage: Text,
    /// `pending`, `running`, `passed`, `failed`, `awaiting_override`, `errored`, `canceled` or `unreachable`.
    pub status: Text,
    /// When the stage started.
    #[schemars(with = "BTreeMap<Text, DateTime>")]
    pub status_timestamps: BTreeMap<Text, Timestamp>,
    /// When the run was queued.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// When the stage started, or else when the run was queued.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// Whether the caller may override the stage's policies. Run tasks cannot be overridden.
    pub permissions: BTreeMap<Text, bool>,
    /// Whether the stage is waiting for an override.
    pub actions: BTreeMap<Text, bool>,
}

/// The relationships of a task stage.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskStageRelationships {
    /// The run.
    pub run: Relationship,
    /// The task results, once the stage has started.
    pub task_results: Relationship,
    /// The policy evaluations, for the post-plan stage.
    pub policy_evaluations: Relationship,
}

impl Relationships for TaskStageRelationships {}

/// The attributes of a run task result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TaskResultAttributes {
    /// `pending`, `running`, `passed`, `failed`, `errored`, or `unreachable` if the run ended first.
    pub status: Text,
    /// The message from the external service.
    pub message: String,
    /// When the task was called.
    #[schemars(with = "BTreeMap<Text, DateTime>")]
    pub status_timestamps: BTreeMap<Text, Timestamp>,
    /// A link to details at the external service.
    pub url: Option<String>,
    /// When the stage began.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// When the result was last updated.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// The ID of the run task.
    pub task_id: String,
    /// The name of the run task.
    pub task_name: String,
    /// The endpoint URL that was called.
    pub task_url: String,
    /// The stage at which the task ran.
    pub stage: Text,
    /// Whether the run is plan-only.
    pub is_speculative: bool,
    /// The ID of the task's workspace attachment.
    pub workspace_task_id: Option<String>,
    /// `advisory` or `mandatory`.
    pub workspace_task_enforcement_level: Text,
}

/// The relationships of a run task result.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskResultRelationships {
    /// The stage.
    pub task_stage: Relationship,
}

impl Relationships for TaskResultRelationships {}

/// The result that an external service sends to a run task's callback URL.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct TaskCallback {
    /// `running`, `passed` or `failed`.
    pub status: String,
    /// A message to show with the result.
    pub message: Option<String>,
    /// A link to details at the external service.
    pub url: Option<String>,
}

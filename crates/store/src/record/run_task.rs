//! Run tasks, which call external services during a run, and their results.

use jiff::Timestamp;
use lifecycle::TaskStage;
use lifecycle::id::{self, RunTaskId};
use lifecycle::integration::TaskTerms;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// A run task of its parent organization.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunTask {
    /// The task's description.
    pub description: String,
    /// Whether the task is enabled.
    pub enabled: bool,
    /// The secret blob with the endpoint URL.
    pub url: Digest,
    /// The secret blob with the key that signs requests.
    pub hmac_key: Option<Digest>,
    /// The stages and enforcement level, if the task applies to every workspace.
    pub everywhere: Option<TaskTerms>,
    /// A disabled global configuration, stored only so that the API can return it.
    #[serde(default)]
    pub disabled_terms: Option<TaskTerms>,
}

impl ObjectData for RunTask {
    type Kind = id::RunTask;
}

/// Attaches a run task to the parent workspace. The object's name is the task's ID, which prevents duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceTask {
    /// The attached task.
    pub task: RunTaskId,
    /// The stages and enforcement level.
    pub terms: TaskTerms,
}

impl ObjectData for WorkspaceTask {
    type Kind = id::WorkspaceTask;
}

/// Records that the tasks for a stage of the parent run have been selected. The object's name is the stage's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TaskStageRecord {
    /// The task stage.
    pub stage: TaskStage,
}

impl ObjectData for TaskStageRecord {
    type Kind = id::TaskStage;
}

/// The status of a task result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskStatus {
    /// The service has not reported yet.
    Pending,
    /// The service reported that the task is in progress.
    Running,
    /// The task passed.
    Passed,
    /// The task failed.
    Failed,
    /// The task timed out, or its response was invalid.
    Errored,
}

impl TaskStatus {
    /// All statuses.
    pub const ALL: [Self; 5] = [Self::Pending, Self::Running, Self::Passed, Self::Failed, Self::Errored];

    /// Returns the name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Running => "running",
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Errored => "errored",
        }
    }

    /// Whether the task has finished.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Passed | Self::Failed | Self::Errored)
    }
}

/// One task's execution for the parent run. It copies the task's settings, so later edits do not affect it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TaskResult {
    /// The task stage.
    pub stage: TaskStage,
    /// The task's ID.
    pub task: RunTaskId,
    /// The task's name.
    pub task_name: String,
    /// The workspace attachment, or `None` for a global task.
    pub workspace_task: Option<id::WorkspaceTaskId>,
    /// Whether a failure stops the run.
    pub is_mandatory: bool,
    /// See [`RunTask::url`].
    pub url: Digest,
    /// See [`RunTask::hmac_key`].
    pub hmac_key: Option<Digest>,
    /// The secret blob with the token for the callback and for reading the plan.
    pub token: Digest,
    /// The current status.
    pub status: TaskStatus,
    /// The service's message, or the daemon's if the service sent none.
    pub message: String,
    /// A URL with more details.
    pub details: Option<String>,
    /// The blob with the findings from the service's outcomes, masked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcomes: Option<Digest>,
    /// The number of failed requests.
    pub attempts: u32,
    /// When the service accepted the request.
    pub asked_at: Option<Timestamp>,
    /// The time of the last request or callback.
    pub heard_at: Option<Timestamp>,
}

impl ObjectData for TaskResult {
    type Kind = id::TaskResult;
}

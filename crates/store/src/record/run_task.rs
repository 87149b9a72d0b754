//! Run tasks: other systems that are asked whether a run may go on, and what they answered.

use jiff::Timestamp;
use lifecycle::TaskStage;
use lifecycle::id::{self, RunTaskId};
use lifecycle::integration::TaskTerms;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// Another system, known to the organization that is its parent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunTask {
    /// What it is for.
    pub description: String,
    /// Whether it is asked at all.
    pub enabled: bool,
    /// Where it is asked, kept as a sensitive value is.
    pub url: Digest,
    /// What requests are signed with, kept in the same way.
    pub hmac_key: Option<Digest>,
    /// On what terms it is asked in every workspace, if it is.
    pub everywhere: Option<TaskTerms>,
    /// The terms of a global configuration that is disabled. They only read back.
    #[serde(default)]
    pub disabled_terms: Option<TaskTerms>,
}

impl ObjectData for RunTask {
    type Kind = id::RunTask;
}

/// Has a task asked in the workspace that is its parent. Its name is the task's id, so that there are no two for the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceTask {
    /// Which.
    pub task: RunTaskId,
    /// On what terms.
    pub terms: TaskTerms,
}

impl ObjectData for WorkspaceTask {
    type Kind = id::WorkspaceTask;
}

/// A moment at which the run that is its parent asks other systems, once it is settled whom. Its name is the word for the stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct AskedStage {
    /// Which.
    pub stage: TaskStage,
}

impl ObjectData for AskedStage {
    type Kind = id::TaskStage;
}

/// What a system has answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskStatus {
    /// Nothing yet.
    Pending,
    /// That it is working on it.
    Running,
    /// That the run may go on.
    Passed,
    /// That it objects.
    Failed,
    /// Nothing, for too long, or that could not be understood.
    Errored,
}

impl TaskStatus {
    /// All of them.
    pub const ALL: [Self; 5] = [Self::Pending, Self::Running, Self::Passed, Self::Failed, Self::Errored];

    /// The word in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Running => "running",
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Errored => "errored",
        }
    }

    /// Whether nothing more is waited for.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Passed | Self::Failed | Self::Errored)
    }
}

/// One system that is asked about the run that is its parent. Whatever becomes of the task, this says how it is asked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TaskResult {
    /// At which stage.
    pub stage: TaskStage,
    /// Which task.
    pub task: RunTaskId,
    /// Its name.
    pub task_name: String,
    /// The id of what has it asked in the workspace; none for one that is asked everywhere.
    pub workspace_task: Option<id::WorkspaceTaskId>,
    /// Whether the run ends if it objects.
    pub is_mandatory: bool,
    /// Where it is asked, and what requests are signed with, as in [`RunTask`].
    pub url: Digest,
    /// See `url`.
    pub hmac_key: Option<Digest>,
    /// The token with which it answers and reads the plan, kept in the same way.
    pub token: Digest,
    /// Its answer.
    pub status: TaskStatus,
    /// In its words, or in ours where there are none.
    pub message: String,
    /// Where it says more.
    pub details: Option<String>,
    /// How often it was asked in vain.
    pub attempts: u32,
    /// When it took the question.
    pub asked_at: Option<Timestamp>,
    /// When it was asked, or said anything, last.
    pub heard_at: Option<Timestamp>,
}

impl ObjectData for TaskResult {
    type Kind = id::TaskResult;
}

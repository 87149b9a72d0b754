//! Why a run was queued, and the rules that depend on that.

use serde::{Deserialize, Serialize};

/// What queued a run. Stored as JSON, so later releases must be able to read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunCause {
    /// A user or an API client, for one workspace. This includes uploads and retries.
    #[default]
    User,
    /// A user's command for several workspaces.
    Command,
    /// A push to the workspace's branch, or a new tag.
    Push,
    /// A pull request.
    PullRequest,
    /// A user's `signalbox plan`, of edits that are not pushed.
    WorkingTree,
    /// An apply in another workspace.
    Trigger,
    /// A schedule.
    Schedule,
    /// Drift detection.
    DriftCheck,
    /// A user's [undo](crate::undo). Its plan starts at once, and its apply waits for the same undo in downstream workspaces.
    Undo,
}

impl RunCause {
    /// Whether the run waits for its upstream workspaces, or as a destroy, for its downstream ones.
    pub const fn is_ordered(self) -> bool {
        match self {
            Self::Command | Self::Push | Self::Trigger | Self::Schedule => true,
            Self::User | Self::PullRequest | Self::WorkingTree | Self::DriftCheck | Self::Undo => false,
        }
    }

    /// Whether the run takes whatever code is current, so that no user chose it.
    pub const fn is_indirect(self) -> bool {
        match self {
            Self::Trigger | Self::Schedule | Self::DriftCheck => true,
            Self::User | Self::Command | Self::Push | Self::PullRequest | Self::WorkingTree | Self::Undo => {
                false
            }
        }
    }

    /// Whether no user started the run, and it can be applied.
    pub const fn is_automatic(self) -> bool {
        match self {
            Self::Push | Self::Trigger | Self::Schedule => true,
            Self::User
            | Self::Command
            | Self::PullRequest
            | Self::WorkingTree
            | Self::DriftCheck
            | Self::Undo => false,
        }
    }

    /// Whether the run only observes the infrastructure. It then skips policies and run tasks, never uses mock outputs, and
    /// is retained separately, so that it displaces no other run.
    pub const fn is_assessment(self) -> bool {
        match self {
            Self::DriftCheck => true,
            Self::User
            | Self::Command
            | Self::Push
            | Self::PullRequest
            | Self::WorkingTree
            | Self::Trigger
            | Self::Schedule
            | Self::Undo => false,
        }
    }

    /// Whether the run's code may establish the workspace's `terraform.workspace`. Unmerged code may not.
    pub const fn may_name_workspace(self) -> bool {
        match self {
            Self::User | Self::Command | Self::Push | Self::Trigger | Self::Schedule => true,
            Self::PullRequest | Self::WorkingTree | Self::DriftCheck | Self::Undo => false,
        }
    }
}

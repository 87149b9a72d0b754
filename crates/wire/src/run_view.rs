//! What every interface shows about a run. The daemon derives it, and clients only format it.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{
    One, PolicyCheck, Remedies, RunApprovals, RunAttributes, RunOrigin, RunOverride, TaskResult,
    UnappliedCommits,
};

/// A run, with everything that its page shows except its review, logs and progress.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunView {
    /// The run's document, which includes its plan, apply, creator, workspace and commit.
    pub run: One<RunAttributes>,
    /// The rest.
    pub details: RunDetails,
}

/// The records that belong to a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunDetails {
    /// The policy check, if policies apply.
    pub policy_check: Option<PolicyCheck>,
    /// The results of its run tasks.
    pub task_results: Vec<TaskResult>,
    /// The results of its hooks, run tasks and policies.
    pub checks: Vec<checks::Check>,
    /// What precedes a finding's path in the URL of its page on the forge.
    pub files_url: Option<String>,
    /// Its events and comments, oldest first.
    pub timeline: Vec<Moment>,
    /// The confirmations of its plan, while that waits.
    pub approvals: Option<RunApprovals>,
    /// What can be overridden.
    pub overrides: Vec<RunOverride>,
    /// What an override or an approval would ship. Empty while the repository cannot be read.
    pub commits: UnappliedCommits,
    /// Its cause and its people.
    pub origin: RunOrigin,
    /// Whether the caller can retry, cancel or undo it.
    pub remedies: Remedies,
    /// The later run that has replaced, retried or undone it.
    pub successor: Option<Successor>,
    /// When a user locked its workspace.
    #[schemars(with = "Option<DateTime>")]
    pub locked_at: Option<Timestamp>,
}

/// An event or a comment in a run's timeline.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Moment {
    /// When it happened.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The `action` of the run event.
    pub action: String,
    /// What happened, in words.
    pub description: String,
    /// The user who did it.
    pub by: Option<String>,
    /// That user's comment.
    pub comment: Option<String>,
}

/// A later run that took a run's place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Successor {
    /// Its ID.
    pub run: String,
    /// What it did to the earlier run.
    pub kind: Succession,
}

/// How a later run took a run's place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Succession {
    /// It repeats the run with the same code.
    Retried,
    /// It is to restore the code from before the run, and has not ended.
    Undoing,
    /// It has restored that code.
    Undone,
    /// It plans newer code or settings.
    #[serde(other)]
    Replaced,
}

impl Succession {
    /// The words before the later run's ID.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Retried => "Retried as",
            Self::Undoing => "An undo is open:",
            Self::Undone => "Undone by",
            Self::Replaced => "Replaced by",
        }
    }
}

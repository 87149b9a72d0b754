//! A workspace's status.

use jiff::Timestamp;
pub use lifecycle::status::Summary as StatusSummary;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Interruption, Tone, WorkspaceNotice};

/// Whether a workspace is up to date, or why not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceStatus {
    /// The workspace's ID.
    pub workspace: String,
    /// The status in a word.
    #[serde(rename = "currency")]
    pub summary: StatusSummary,
    /// A few words that follow its label, such as `with its branch`.
    pub remark: String,
    /// The ID of the run that shows it.
    pub run: Option<String>,
    /// Whether something stays wrong until a person acts.
    pub needs_attention: bool,
    /// What a list shows after the workspace's name, such as `paused by bob`.
    pub labels: Vec<String>,
    /// Why it is paused, newest first. While there is a reason, its plans wait for a person.
    #[serde(rename = "flags")]
    pub pause: Vec<PauseReason>,
}

impl WorkspaceStatus {
    /// The colour of its summary.
    pub const fn tone(&self) -> Tone {
        match self.summary {
            StatusSummary::UpToDate => Tone::Good,
            StatusSummary::Behind | StatusSummary::Paused | StatusSummary::Drifted => Tone::Waits,
            StatusSummary::PartlyApplied | StatusSummary::HookFailed | StatusSummary::Blocked => Tone::Bad,
            StatusSummary::Destroyed | StatusSummary::Unknown => Tone::Plain,
        }
    }
}

/// The details behind a workspace's status.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceConditions {
    /// Set if its block of the config file has a conflict, or was removed while it has resources.
    pub conflict: Option<WorkspaceNotice>,
    /// Set while its pushes or statuses are interrupted. This lists no other workspace.
    pub interruption: Option<Interruption>,
    /// Set while it is paused, if it would otherwise auto-apply.
    pub pause: Option<AutoApplyPause>,
    /// Whether it is behind its branch, if it watches one.
    pub branch: Option<BranchStatus>,
}

/// Why a workspace is paused.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct PauseReason {
    /// The code of the wait reason that it gives a plan.
    pub code: String,
    /// What has happened.
    pub message: String,
    /// How to end the pause.
    pub advice: String,
    /// Who did it.
    pub by: String,
    /// When.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The ID of the run that it concerns.
    pub run: Option<String>,
}

/// A request to pause a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PauseRequest {
    /// Why, for those whose plans will wait.
    pub reason: String,
}

/// The result of resuming a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Resumed {
    /// The reasons that have ended, newest first. Empty if the workspace was not paused.
    pub ended: Vec<String>,
    /// The IDs of the runs whose plans still wait for a person.
    pub waiting_runs: Vec<String>,
}

/// The newest reason for the pause of a workspace that would otherwise auto-apply.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AutoApplyPause {
    /// The workspace's ID.
    pub workspace: String,
    /// The user who started it.
    pub by: String,
    /// When they did.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The ID of that run, if it is known.
    pub run: Option<String>,
    /// The same in words.
    pub message: String,
}

/// Whether a workspace has applied its branch or tag.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct BranchStatus {
    /// The workspace's ID.
    pub workspace: String,
    /// The last commit that changes the workspace, if that is not applied.
    pub behind: Option<String>,
    /// The commit that is applied, unless an upload replaced it or it is unknown.
    pub applied: Option<String>,
}

impl BranchStatus {
    /// The status in words.
    pub fn describe(&self) -> String {
        match (&self.behind, &self.applied) {
            (None, _) => "applied".to_owned(),
            (Some(behind), None) => format!("behind: commit {behind:.10} is not applied"),
            (Some(behind), Some(applied)) => {
                format!(
                    "behind: commit {behind:.10} is not applied, and the infrastructure has {applied:.10}"
                )
            }
        }
    }
}

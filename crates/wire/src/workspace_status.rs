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
    /// What a list shows after the workspace's name, such as `undone by bob`.
    pub labels: Vec<String>,
    /// Its flags, newest first. While it has any, its plans wait for a person.
    pub flags: Vec<WorkspaceFlag>,
}

impl WorkspaceStatus {
    /// The colour of its summary.
    pub const fn tone(&self) -> Tone {
        match self.summary {
            StatusSummary::UpToDate => Tone::Good,
            StatusSummary::Behind | StatusSummary::Flagged | StatusSummary::Drifted => Tone::Waits,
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
    /// Set while a flag pauses its auto-apply.
    pub pause: Option<AutoApplyPause>,
    /// Whether it is behind its branch, if it watches one.
    pub branch: Option<BranchStatus>,
}

/// Something unusual that has happened in a workspace, and that no plan has settled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceFlag {
    /// The code of the wait reason that it gives a plan.
    pub code: String,
    /// What has happened.
    pub message: String,
    /// What to do about it.
    pub advice: String,
    /// Who did it.
    pub by: String,
    /// When.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The ID of the run that it concerns.
    pub run: Option<String>,
}

/// The newest flag of a workspace that would otherwise auto-apply.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AutoApplyPause {
    /// The workspace's ID.
    pub workspace: String,
    /// The user who raised it.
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

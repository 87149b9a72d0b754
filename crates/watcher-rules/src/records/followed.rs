//! What the records of pushes and pull requests know about a run.

use lifecycle::Refresh;
use lifecycle::id::{ChangeId, RunId};
use serde::{Deserialize, Serialize};
use vcs_types::Outcome;

use crate::dataflow::Dataflow;
use crate::review_news::ReviewNews;
use crate::wait::Wait;

/// A run's last observed status, which outlives the run's own record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Followed {
    /// The run.
    pub run: RunId,
    /// Its change, once the run has been read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<ChangeId>,
    /// The status.
    pub outcome: Outcome,
    /// Its description without the remark that the plan matches the reviewed one, if it has that remark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_match: Option<String>,
    /// Whether the run has finished.
    pub ended: bool,
    /// Whether the plan has changes.
    #[serde(default)]
    pub has_changes: bool,
    /// Whether the apply has succeeded, even if a hook failed afterwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_applied: bool,
    /// The refresh that its status is labelled with.
    #[serde(default, skip_serializing_if = "Refresh::is_full")]
    pub refresh: Refresh,
    /// Set for a failure that need not block a pull request.
    #[serde(default)]
    pub failure: Option<Failure>,
    /// The override that has turned its failure into a success.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiver: Option<store::Waiver>,
    /// Set once a pull request's plan has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dataflow: Option<Box<Dataflow>>,
    /// What the run waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<Box<Wait>>,
    /// How the reviews of its pull requests count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reviews: Option<Box<ReviewNews>>,
}

/// A failure that need not block a pull request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Failure {
    /// Soft-mandatory policies failed, and have not been overridden.
    SoftPolicy,
    /// The plan may succeed once an upstream workspace is applied.
    Evaluation,
}

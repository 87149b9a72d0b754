//! What is recorded about each apply and state push (docs/guides/audit-evidence.md). These types are stored as JSON, and
//! exported in the same form.

use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Counts;
use crate::{Stage, State};

/// An apply or a state push, with the facts of its time. It outlives its run and its workspace, and only its end is added later.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Applied {
    /// The ID of the run, or of the pushed state version.
    pub id: String,
    /// The name that the workspace had.
    pub workspace: String,
    /// The workspace's ID, which a rename does not change.
    pub workspace_id: String,
    /// What was done.
    pub kind: AppliedKind,
    /// When the apply was launched.
    #[schemars(with = "String", extend("format" = "date-time"))]
    pub started_at: Timestamp,
    /// When its run ended.
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub ended_at: Option<Timestamp>,
    /// How it ended.
    pub result: AppliedResult,
    /// What the plan had. An apply that did not succeed may have done a part of it.
    pub counts: Option<AppliedCounts>,
    /// The first line of the run's message.
    pub message: String,
    /// The user who queued the run or pushed the state, or `signalbox`.
    pub started_by: String,
    /// The user who uploaded its code.
    #[serde(default)]
    pub uploaded_by: Option<String>,
    /// The commit's hash.
    pub commit: Option<String>,
    /// The merged pull requests that it put into effect.
    pub pull_requests: Vec<MergedPullRequest>,
    /// Those whose work it put into effect. A note says if there may be others.
    pub authors: Vec<String>,
    /// Those whose confirmation or review counted for an approval rule. If none applied, everyone who confirmed the plan.
    pub approvers: Vec<String>,
    /// Those who confirmed the plan without counting for a rule, such as its author.
    #[serde(default)]
    pub uncounted_confirmers: Vec<String>,
    /// Whether the apply started without a confirmation of its plan.
    pub is_auto_applied: bool,
    /// The reviews of its pull requests on the forge.
    pub reviewers: Vec<AppliedReview>,
    /// What users lifted, or confirmed despite a warning.
    pub overrides: Vec<AppliedOverride>,
    /// Whether the plan matched that of its pull requests; `null` if there was none to compare with.
    pub is_reviewed_plan: Option<bool>,
    /// What else an auditor should know, such as the facts that could not be established.
    pub notes: Vec<String>,
}

/// What changed the infrastructure or its state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AppliedKind {
    /// An ordinary apply.
    #[default]
    Apply,
    /// A destroy.
    Destroy,
    /// An undo of an earlier apply.
    Undo,
    /// A refresh-only apply.
    Refresh,
    /// An `untaint`, `state rm` or `state mv`.
    StateRepair,
    /// An upload or a rollback of the state.
    StatePush,
}

/// How an apply ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AppliedResult {
    /// It has not ended.
    Applying,
    /// It succeeded.
    #[default]
    Applied,
    /// It failed.
    Failed,
    /// It was canceled after it had started.
    Canceled,
}

/// A plan's resource counts. A replacement is one to add and one to destroy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliedCounts {
    /// Resources to create.
    pub add: u64,
    /// Resources to update in place.
    pub change: u64,
    /// Resources to destroy.
    pub destroy: u64,
    /// Resources to import.
    pub import: u64,
    /// Resources to remove from the state without destroying them.
    pub forget: u64,
    /// Resources that get a new address.
    pub r#move: u64,
}

impl From<Counts> for AppliedCounts {
    fn from(Counts { imports, additions, changes, destructions, forgets, moves }: Counts) -> Self {
        Self {
            add: additions,
            change: changes,
            destroy: destructions,
            import: imports,
            forget: forgets,
            r#move: moves,
        }
    }
}

/// A pull request whose merge a plan puts into effect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MergedPullRequest {
    /// Its number.
    pub number: u64,
    /// The beginning of its title.
    pub title: String,
    /// The account that opened it.
    pub author: String,
    /// Its page on the forge.
    pub url: String,
    /// The ID of the run that planned it in this workspace.
    pub run: Option<String>,
}

/// An account's last word on the pull requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliedReview {
    /// The account's name on the forge.
    pub login: String,
    /// The user that the account was linked to.
    pub user: Option<String>,
    /// `approved`, `requested changes` or `dismissed`.
    pub verdict: String,
    /// Why the approval could not count for a rule with `forge_reviews`.
    pub void_because: Option<String>,
}

/// A user's decision to go ahead despite something.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliedOverride {
    /// The user.
    pub by: String,
    /// What they did, such as `Overrode the freeze weekend`.
    pub what: String,
    /// Their reason or comment.
    pub why: Option<String>,
}

impl AppliedKind {
    /// The exported name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Destroy => "destroy",
            Self::Undo => "undo",
            Self::Refresh => "refresh",
            Self::StateRepair => "state-repair",
            Self::StatePush => "state-push",
        }
    }
}

impl AppliedResult {
    /// The result of a run in this state, whose apply was launched.
    pub const fn of(state: State) -> Self {
        match state {
            _ if !state.is_final() => Self::Applying,
            State::Applied => Self::Applied,
            State::Canceled(Stage::Apply) => Self::Canceled,
            _ => Self::Failed,
        }
    }

    /// The exported name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Applying => "applying",
            Self::Applied => "applied",
            Self::Failed => "failed",
            Self::Canceled => "canceled",
        }
    }
}

impl Applied {
    /// Who let it through, such as `ada, grace` or `auto-apply`.
    pub fn approval(&self) -> String {
        if self.is_auto_applied && self.approvers == [self.started_by.as_str()] {
            return format!("{} (with auto-apply)", self.started_by);
        }
        let automatic = self.is_auto_applied.then_some("auto-apply");
        Vec::from_iter(self.approvers.iter().map(String::as_str).chain(automatic)).join(", ")
    }

    /// Whether it was the reviewed plan: `same`, `differs` or `none`.
    pub const fn reviewed_plan(&self) -> &'static str {
        match self.is_reviewed_plan {
            Some(true) => "same",
            Some(false) => "differs",
            None => "none",
        }
    }
}

/// Such as `bob (approved)`.
impl fmt::Display for AppliedReview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let why = self.void_because.as_ref().map(|why| format!("; does not count, because {why}"));
        write!(
            f,
            "{} ({}{})",
            self.user.as_ref().unwrap_or(&self.login),
            self.verdict,
            why.unwrap_or_default()
        )
    }
}

/// Such as `Overrode the freeze weekend (ada: incident 42)`.
impl fmt::Display for AppliedOverride {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.why {
            Some(why) => write!(f, "{} ({}: {why})", self.what, self.by),
            None => write!(f, "{} ({})", self.what, self.by),
        }
    }
}

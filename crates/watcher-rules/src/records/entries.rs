//! One workspace's part of a pull request's record.

use lifecycle::id::RunId;
use serde::{Deserialize, Serialize};
use store::Digest;

use super::followed::Followed;
use crate::review_news::{Needed, ReviewNews};
use crate::wait::{Decision, Wait};

/// One workspace's plan status in a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The workspace's name.
    pub workspace: String,
    /// Why the workspace is affected, or why its run was refused.
    pub reason: String,
    /// The current plan.
    pub progress: Progress,
    /// The merge result that is planned. Earlier releases planned the head. After the merge, the run's commit if it is a later one.
    #[serde(default)]
    pub commit: Option<String>,
    /// See [`PlanningWorkspace::inputs`](crate::PlanningWorkspace::inputs).
    #[serde(default)]
    pub inputs: Option<Digest>,
    /// Whether a user requested the plan, so that it runs even for a draft or an unaffected workspace.
    #[serde(default)]
    pub is_requested: bool,
    /// Whether a user has requested a refresh at this head. See [`PullRequest::refresh`](crate::PullRequest::refresh).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_refresh: bool,
    /// Whether a user approved the head.
    #[serde(default)]
    pub is_approved: bool,
    /// The last complete plans of this head before the current one, newest first.
    #[serde(default)]
    pub earlier: Vec<Followed>,
    /// How the plan relates to the pull request's upstream plans.
    #[serde(default)]
    pub provisional: Option<Provisional>,
    /// See [`PlanningWorkspace::has_unapplied_base`](crate::PlanningWorkspace::has_unapplied_base).
    #[serde(default)]
    pub has_unapplied_base: bool,
    /// What the plan would wait for after the merge.
    #[serde(default)]
    pub forecast: Forecast,
    /// The approvals that it would need.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvals: Vec<Needed>,
    /// The earlier head that the current plan was made for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_from: Option<String>,
    /// Identifies the variables, settings and policies of the current plan. Without it, a new head cannot keep the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp: Option<Digest>,
    /// Whether they have changed since, so that the plan must be repeated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_old_settings: bool,
    /// For an unsuccessful run after the merge, the later commit that has succeeded in the workspace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overtaken_by: Option<String>,
    /// Whether an undo has taken back the run after the merge.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undone: bool,
}

/// What a pull request's plan would wait for if it were merged now.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forecast {
    /// Whether an approval rule matches it.
    pub needs_approval: bool,
    /// Whether a freeze covers its workspace.
    pub is_frozen: bool,
    /// Whether its workspace is paused, or will be after the merge.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_paused: bool,
}

impl Entry {
    /// An entry without a history.
    pub fn new(workspace: &str, progress: Progress) -> Self {
        Self {
            workspace: workspace.to_owned(),
            reason: String::new(),
            progress,
            commit: None,
            inputs: None,
            is_requested: false,
            needs_refresh: false,
            is_approved: false,
            earlier: Vec::new(),
            provisional: None,
            has_unapplied_base: false,
            forecast: Forecast::default(),
            approvals: Vec::new(),
            kept_from: None,
            stamp: None,
            has_old_settings: false,
            overtaken_by: None,
            is_undone: false,
        }
    }

    /// Compares the plan's settings with the current ones, and returns whether that has made it outdated.
    pub fn note_stamp(&mut self, current: Digest) -> bool {
        let differs = self.stamp.replace(current).is_some_and(|old| old != current);
        differs && !std::mem::replace(&mut self.has_old_settings, true)
    }

    /// The run, once it exists.
    pub(crate) const fn followed(&self) -> Option<&Followed> {
        match &self.progress {
            Progress::Started(followed) => Some(followed),
            _ => None,
        }
    }

    /// What the run waits for.
    pub fn wait(&self) -> Option<&Wait> {
        self.followed()?.wait.as_deref()
    }

    /// How the reviews count for the run.
    pub fn review_news(&self) -> Option<&ReviewNews> {
        self.followed()?.reviews.as_deref()
    }

    /// The run's plan, if it waits for a confirmation or an approval.
    pub fn decision(&self) -> Option<(RunId, &Decision)> {
        match self.wait()? {
            Wait::Decision(decision) => Some((self.progress.run()?, decision)),
            _ => None,
        }
    }

    /// Whether the run after the merge waits with exactly the plan that this pull request showed.
    pub fn waits_as_reviewed_in(&self, number: u64) -> bool {
        self.commit.is_none() && self.decision().is_some_and(|(_, plan)| plan.reviewed_in == Some(number))
    }

    /// Whether the pull request still affects the workspace.
    pub fn is_affected(&self) -> bool {
        self.progress != Progress::Held(Hold::Unaffected)
    }
}

/// How a plan relates to the upstream plans of its pull request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Provisional {
    /// An upstream workspace has not been planned yet.
    UpstreamPending,
    /// The plan reads outputs that an upstream plan changes.
    UpstreamChanges,
    /// The plan failed, and nothing shows that the upstream changes would resolve that.
    Unrelated,
}

/// The status of a workspace's plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Progress {
    /// There is no run.
    Held(Hold),
    /// A run with this ID is to be queued, and may already exist.
    Requested {
        /// The ID.
        run: RunId,
        /// The run's creator.
        by: String,
        /// Whether the run replaces an outdated plan of the same head.
        #[serde(default)]
        is_replan: bool,
    },
    /// The run exists.
    Started(Followed),
}

impl Progress {
    /// The run.
    pub const fn run(&self) -> Option<RunId> {
        match self {
            Self::Requested { run, .. } | Self::Started(Followed { run, .. }) => Some(*run),
            Self::Held(_) => None,
        }
    }

    /// The run, unless that has ended.
    pub fn active_run(&self) -> Option<RunId> {
        self.run().filter(|_| !matches!(self, Self::Started(Followed { ended: true, .. })))
    }
}

/// Why an affected workspace has no plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hold {
    /// The head is untrusted, and a user may approve it.
    NeedsApproval,
    /// The head is untrusted, and cannot be approved.
    Untrusted,
    /// The pull request is a draft.
    Draft,
    /// See [`PullRequest::dormant`](crate::PullRequest::dormant).
    Dormant,
    /// The pull request was closed first.
    Closed,
    /// The run could not be queued.
    Refused,
    /// The head cannot be merged.
    Conflict,
    /// The plan is outdated, and the apply of a push is about to outdate its replacement.
    AwaitsApply,
    /// The merge no longer changes the workspace.
    Unaffected,
}

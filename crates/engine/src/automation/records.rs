//! What is stored about pushes, pull requests, reports, schedules and drift.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::id::{RunId, StateVersionId, WorkspaceId};
use review::Findings;
use serde::{Deserialize, Serialize};
use store::{Digest, PullRequestLink, Tracked};
use vcs::{Outcome, Position, Tip};

use super::watched::Registry;

/// Whether the owner of a record still needs records of this kind.
pub(super) fn is_in_use(registry: &Registry, kind: &str, owner: &str) -> bool {
    let Ok(workspace) = owner.parse::<WorkspaceId>() else {
        return registry.repositories.contains_key(owner);
    };
    match kind {
        Cursor::KIND => registry.workspaces.contains_key(&workspace),
        Fired::KIND => registry.timetables.contains_key(&workspace),
        _ => registry.drift_of(workspace).is_some(),
    }
}

/// How far a workspace has followed its repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cursor {
    /// The repository, ref and tag patterns that the position belongs to.
    pub(super) target: String,
    pub(super) position: Position,
    /// What was last decided, and why.
    pub(super) decision: String,
    /// The newest run of a push.
    pub(super) run: Option<RunId>,
}

impl Tracked for Cursor {
    const KIND: &'static str = "cursor";
}

/// A run, and how it stood when it was last read. This outlasts the run's own record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Followed {
    pub(super) run: RunId,
    pub(super) outcome: Outcome,
    pub(super) ended: bool,
}

/// The run of a push in a repository that has a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pushed {
    pub(super) workspace: WorkspaceId,
    pub(super) name: String,
    pub(super) tip: Tip,
    pub(super) previous: Option<String>,
    pub(super) at: Timestamp,
    pub(super) followed: Followed,
}

impl Tracked for Pushed {
    const KIND: &'static str = "pushed";

    fn name(&self) -> String {
        self.followed.run.to_string()
    }
}

/// Marks a repository whose pull requests have been listed before.
#[derive(Serialize, Deserialize)]
pub(super) struct Listed {}

impl Tracked for Listed {
    const KIND: &'static str = "listed";
}

/// A pull request, and what was done for its head.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PullRequest {
    pub(super) link: PullRequestLink,
    pub(super) head: String,
    pub(super) head_branch: String,
    pub(super) base: String,
    pub(super) draft: bool,
    /// Whether the head was the tip of a branch in the repository itself.
    pub(super) trusted: bool,
    /// Whether it was open before Signalbox first looked. It is left alone until it changes or a user asks for a plan.
    pub(super) dormant: bool,
    /// How many commits of the target branch the head lacked.
    pub(super) behind: u64,
    pub(super) closed: Option<Closed>,
    pub(super) plans: BTreeMap<WorkspaceId, Entry>,
    /// The runs that cover its merge.
    pub(super) applies: BTreeMap<WorkspaceId, Entry>,
    /// Runs that are still to be canceled.
    pub(super) outdated: Vec<RunId>,
}

impl Tracked for PullRequest {
    const KIND: &'static str = "pull-request";

    fn name(&self) -> String {
        self.link.number.to_string()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Closed {
    pub(super) at: Timestamp,
    /// The commit that it became, if it was merged.
    pub(super) merged_as: Option<String>,
    /// When it was merged, if the forge said so.
    #[serde(default)]
    pub(super) merged_at: Option<Timestamp>,
    /// Whether its last head is the one that was planned.
    pub(super) head_was_planned: bool,
}

/// One workspace's part in a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) workspace: String,
    /// Why it is affected, or why its run was refused.
    pub(super) reason: String,
    pub(super) progress: Progress,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Progress {
    Held(Hold),
    /// A run with this ID is to be queued, and may already exist.
    Requested {
        run: RunId,
        by: String,
    },
    Started(Followed),
}

impl Progress {
    pub(super) const fn run(&self) -> Option<RunId> {
        match self {
            Self::Requested { run, .. } | Self::Started(Followed { run, .. }) => Some(*run),
            Self::Held(_) => None,
        }
    }

    /// Its run, unless that has ended.
    pub(super) fn active_run(&self) -> Option<RunId> {
        self.run().filter(|_| !matches!(self, Self::Started(Followed { ended: true, .. })))
    }
}

/// Why an affected workspace has no plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Hold {
    NeedsApproval,
    Untrusted,
    Draft,
    Dormant,
    Closed,
    Refused,
}

/// A commit status that the forge has, or may have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PostedStatus {
    pub(super) commit: String,
    pub(super) context: String,
    pub(super) reference: String,
    pub(super) url: String,
    /// `None` while the forge has not confirmed the last request.
    pub(super) outcome: Option<Outcome>,
}

impl Tracked for PostedStatus {
    const KIND: &'static str = "status";

    fn name(&self) -> String {
        format!("{} {}", self.commit, self.context)
    }
}

/// The comment on a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PostedComment {
    pub(super) number: u64,
    /// Random, so that nobody can plant a comment that would be mistaken for this one.
    pub(super) nonce: String,
    pub(super) id: Option<u64>,
    /// Of the record that the forge's copy was rendered from.
    pub(super) digest: Option<Digest>,
}

impl Tracked for PostedComment {
    const KIND: &'static str = "comment";

    fn name(&self) -> String {
        self.number.to_string()
    }
}

/// When a schedule was last handled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fired {
    /// Empty for drift detection.
    pub(super) name: String,
    pub(super) schedule: String,
    pub(super) at: Timestamp,
    pub(super) run: Option<RunId>,
}

impl Tracked for Fired {
    const KIND: &'static str = "schedule";

    fn name(&self) -> String {
        self.name.clone()
    }
}

/// A drift check that waits for its turn.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CheckRequested {
    pub(super) at: Timestamp,
}

impl Tracked for CheckRequested {
    const KIND: &'static str = "drift-request";
}

/// A drift check whose result has not been recorded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CheckRunning {
    pub(super) run: RunId,
    pub(super) basis: Basis,
}

impl Tracked for CheckRunning {
    const KIND: &'static str = "drift-check";
}

/// What changes when a workspace's state does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Basis {
    pub(super) state: Option<StateVersionId>,
    pub(super) last_apply: Option<RunId>,
}

/// The result of a drift check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    /// The run that checked.
    pub run: RunId,
    /// When it ended.
    pub at: Timestamp,
    /// What it found, or why the drift is unknown.
    pub result: Result<Findings, String>,
    /// The findings of the newest check that succeeded before it.
    pub(crate) known_before: Option<Findings>,
    /// Whether the check before it failed.
    pub(crate) failed_before: bool,
}

impl Tracked for Assessment {
    const KIND: &'static str = "assessment";
}

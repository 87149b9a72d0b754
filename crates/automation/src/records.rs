//! What is stored about pushes and pull requests.
#![allow(missing_docs)]
use config::PullRequestConfig;
use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};
use store::{Digest, PullRequestLink, Tracked};
use vcs::{Outcome, Position, StatusState, Tip};

/// How far a workspace has followed its repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The repository, ref and tag patterns that the position belongs to.
    pub target: String,
    pub position: Position,
    /// What was last decided, and why.
    pub decision: String,
    /// The newest run of a push.
    pub run: Option<RunId>,
}

impl Tracked for Cursor {
    const KIND: &'static str = "cursor";
}

/// A run, and how it stood when it was last read. This outlasts the run's own record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Followed {
    pub run: RunId,
    pub outcome: Outcome,
    pub ended: bool,
}

/// The run of a push in a repository that has a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushed {
    pub workspace: WorkspaceId,
    pub name: String,
    pub tip: Tip,
    pub previous: Option<String>,
    pub at: Timestamp,
    pub followed: Followed,
}

impl Tracked for Pushed {
    const KIND: &'static str = "pushed";

    fn name(&self) -> String {
        self.followed.run.to_string()
    }
}

/// Marks a repository whose pull requests have been listed before.
#[derive(Serialize, Deserialize)]
pub struct Listed {}

impl Tracked for Listed {
    const KIND: &'static str = "listed";
}

/// A pull request, and what was done for its head.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PullRequest {
    pub link: PullRequestLink,
    pub head: String,
    pub head_branch: String,
    pub base: String,
    pub draft: bool,
    /// Whether the head was the tip of a branch in the repository itself.
    pub trusted: bool,
    /// Whether it was open before Signalbox first looked. It is left alone until it changes or a user asks for a plan.
    pub dormant: bool,
    /// How many commits of the target branch the head lacked.
    pub behind: u64,
    pub closed: Option<Closed>,
    pub plans: BTreeMap<WorkspaceId, Entry>,
    /// The runs that cover its merge.
    pub applies: BTreeMap<WorkspaceId, Entry>,
    /// Runs that are still to be canceled.
    pub outdated: Vec<RunId>,
}

impl Tracked for PullRequest {
    const KIND: &'static str = "pull-request";

    fn name(&self) -> String {
        self.link.number.to_string()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    pub at: Timestamp,
    /// The commit that it became, if it was merged.
    pub merged_as: Option<String>,
    /// When it was merged, if the forge said so.
    #[serde(default)]
    pub merged_at: Option<Timestamp>,
    /// Whether its last head is the one that was planned.
    pub head_was_planned: bool,
}

/// One workspace's part in a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub workspace: String,
    /// Why it is affected, or why its run was refused.
    pub reason: String,
    pub progress: Progress,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Progress {
    Held(Hold),
    /// A run with this ID is to be queued, and may already exist.
    Requested {
        run: RunId,
        by: String,
    },
    Started(Followed),
}

impl Progress {
    pub const fn run(&self) -> Option<RunId> {
        match self {
            Self::Requested { run, .. } | Self::Started(Followed { run, .. }) => Some(*run),
            Self::Held(_) => None,
        }
    }

    /// Its run, unless that has ended.
    pub fn active_run(&self) -> Option<RunId> {
        self.run().filter(|_| !matches!(self, Self::Started(Followed { ended: true, .. })))
    }
}

/// Why an affected workspace has no plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hold {
    NeedsApproval,
    Untrusted,
    Draft,
    Dormant,
    Closed,
    Refused,
}

impl PullRequest {
    /// Changes whenever its comment does.
    pub fn comment_digest(&self) -> Digest {
        Digest::of(&serde_json::to_vec(&(&self.head, &self.plans, &self.applies)).unwrap_or_default())
    }

    /// Why a workspace with these settings does not plan it by itself.
    pub const fn hold(&self, config: &PullRequestConfig) -> Option<Hold> {
        match self {
            Self { trusted: false, .. } if config.approve_forks => Some(Hold::NeedsApproval),
            Self { trusted: false, .. } => Some(Hold::Untrusted),
            Self { dormant: true, .. } => Some(Hold::Dormant),
            Self { draft: true, .. } if !config.drafts => Some(Hold::Draft),
            _ => None,
        }
    }

    /// Replaces an earlier record. Plans of the same head and target are kept; an approval never outlasts its commit.
    pub fn succeed(mut self, old: Option<Self>, cancels: impl Fn(WorkspaceId) -> bool) -> Self {
        let Some(old) = old else { return self };
        let is_same = (&old.head, &old.base) == (&self.head, &self.base);
        self.outdated = old.outdated;
        for (id, entry) in old.plans {
            let was_stopped = entry.progress.outcome().state == StatusState::Canceled
                || (old.closed.is_some() && entry.progress.active_run().is_some());
            if is_same && entry.progress.run().is_some() && !was_stopped {
                self.plans.insert(id, entry);
            } else if cancels(id) {
                self.outdated.extend(entry.progress.active_run());
            }
        }
        self
    }

    pub fn close(mut self, closed: Closed) -> Self {
        self.outdated.extend(self.active_runs());
        for entry in self.plans.values_mut().filter(|entry| matches!(entry.progress, Progress::Held(_))) {
            entry.progress = Progress::Held(Hold::Closed);
        }
        Self { closed: Some(closed), ..self }
    }

    pub fn active_runs(&self) -> Vec<RunId> {
        self.plans
            .values()
            .chain(self.applies.values())
            .filter_map(|entry| entry.progress.active_run())
            .collect()
    }

    /// Whether it was merged by one of these commits.
    pub fn is_merged_in(&self, commits: &HashSet<String>) -> bool {
        self.closed
            .as_ref()
            .and_then(|closed| closed.merged_as.as_ref())
            .is_some_and(|commit| commits.contains(commit))
    }
}

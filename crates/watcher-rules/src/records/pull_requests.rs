//! The records of pull requests.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use serde::{Deserialize, Serialize};
use store::{Digest, PullRequestLink, Tracked};

use super::entries::Entry;
use crate::discovery::Proposals;

/// Marks a repository whose pull requests have been listed before.
#[derive(Serialize, Deserialize)]
pub struct Listed {}

impl Tracked for Listed {
    const KIND: &'static str = "listed";
    const AFFECTS_CONSENT: bool = false;
}

/// A pull request, with the runs for its head commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PullRequest {
    /// The number, title and author.
    pub link: PullRequestLink,
    /// The head commit.
    pub head: String,
    /// The source branch.
    pub head_branch: String,
    /// The branch that it is planned against: its target, or that of its [stack](crate::stacks).
    pub base: String,
    /// The pull request whose source branch is this one's target, if it reaches `base` through that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub below: Option<u64>,
    /// Whether the pull request is a draft.
    pub draft: bool,
    /// Whether the head was the tip of a branch in the repository itself.
    pub trusted: bool,
    /// Whether the pull request predates Signalbox's first poll. If so, it gets only its summary status until it changes
    /// or a user requests a plan. A closed one that a restored backup lacks is dormant too.
    pub dormant: bool,
    /// The merge result.
    #[serde(default)]
    pub merge: Merge,
    /// Identifies the target commit and the settings that `merge` and `plans` were derived from.
    #[serde(default)]
    pub analyzed: Option<Digest>,
    /// The branches in GitHub's merge queue, with their commits.
    #[serde(default)]
    pub merge_queue: BTreeMap<String, String>,
    /// Whether the last analysis found its changes in the target branch, as it does just after a merge.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_contained: bool,
    /// Set once the pull request is closed or merged.
    pub closed: Option<Closed>,
    /// The workspaces that this head affects, or has affected.
    pub plans: BTreeMap<WorkspaceId, Entry>,
    /// The other workspaces in which the merge starts runs.
    #[serde(default)]
    pub starts: BTreeMap<WorkspaceId, Start>,
    /// `starts` as of the last complete set of plans, while the pull request is open.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub planned_starts: BTreeMap<WorkspaceId, Start>,
    /// The workspaces with [`Entry::needs_refresh`] at an earlier head.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub refreshed: BTreeSet<WorkspaceId>,
    /// The runs that include the merge commit, and those that they triggered.
    pub applies: BTreeMap<WorkspaceId, Entry>,
    /// The roots that the merge adds, moves and deletes.
    #[serde(default, skip_serializing_if = "Proposals::is_empty")]
    pub roots: Proposals,
    /// Runs that are still to be canceled.
    pub outdated: Vec<RunId>,
    /// The plans of the previous head, until this head has been analyzed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<PreviousHead>,
}

/// The plans that a new head may keep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreviousHead {
    /// The previous head commit.
    pub head: String,
    /// Its finished, successful plans.
    pub plans: BTreeMap<WorkspaceId, Entry>,
    /// The roots that its merge added, moved and deleted.
    pub roots: Proposals,
}

impl Tracked for PullRequest {
    const KIND: &'static str = "pull-request";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.link.number.to_string()
    }
}

/// A run that a merge will start, and that the pull request has no plan for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The workspace's name.
    pub workspace: String,
    /// Whether a run trigger starts it. Otherwise the push does, in a workspace that plans no pull requests.
    pub is_triggered: bool,
}

/// The result of merging a pull request into its target branch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Merge {
    /// No workspace follows the target branch, or an earlier release wrote the record.
    #[default]
    Skipped,
    /// The merge has not been computed yet.
    Unknown,
    /// The merge has conflicts.
    Conflict,
    /// The merge succeeded.
    Clean {
        /// The commit of the target branch.
        base: String,
        /// The merge commit.
        commit: String,
    },
}

/// A user's retry of a pull request's plan, stored until it is linked to the pull request's record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retried {
    /// The new run.
    pub run: RunId,
    /// The workspace.
    pub workspace: WorkspaceId,
    /// The pull request.
    pub number: u64,
    /// The merge commit that the run plans.
    pub commit: String,
}

impl Tracked for Retried {
    const KIND: &'static str = "retried";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.run.to_string()
    }
}

/// How a pull request ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    /// When Signalbox detected the close.
    pub at: Timestamp,
    /// The resulting commit, if the pull request was merged.
    pub merged_as: Option<String>,
    /// The merge time, if the forge reported it.
    #[serde(default)]
    pub merged_at: Option<Timestamp>,
    /// Whether the final head commit was planned against the branch that it was merged into.
    pub head_was_planned: bool,
}

impl Closed {
    /// Whether a merge has no timestamp yet. GitLab sets it shortly after the state.
    pub const fn lacks_merge_time(&self) -> bool {
        self.merged_as.is_some() && self.merged_at.is_none()
    }
}

impl PullRequest {
    /// Returns a digest that changes whenever the pull request's comment does.
    pub fn comment_digest(&self) -> Digest {
        let rows = |entries: &BTreeMap<WorkspaceId, Entry>| -> Vec<_> {
            entries
                .values()
                .map(|entry| {
                    (
                        entry.workspace.clone(),
                        entry.progress.clone(),
                        entry.provisional,
                        entry.has_unapplied_base,
                    )
                })
                .collect()
        };
        let content = (&self.head, &self.base, self.obstacle(), rows(&self.plans), rows(&self.applies));
        let mut json = serde_json::to_vec(&content).unwrap_or_default();
        json.extend(self.starts.values().flat_map(|start| serde_json::to_vec(start).unwrap_or_default()));
        let notes = self.roots.errors.iter().chain(&self.roots.warnings);
        json.extend(notes.flat_map(|note| serde_json::to_vec(note).unwrap_or_default()));
        json.extend(
            self.plans.values().filter_map(|entry| entry.forecast.words()).flat_map(String::into_bytes),
        );
        json.extend(
            self.applies.values().filter_map(|entry| entry.overtaken_by.as_deref()).flat_map(str::bytes),
        );
        json.extend(
            self.applies.values().filter(|entry| entry.is_undone).flat_map(|entry| entry.workspace.bytes()),
        );
        let needed = self.plans.values().flat_map(|entry| &entry.approvals);
        json.extend(needed.flat_map(|needed| serde_json::to_vec(needed).unwrap_or_default()));
        Digest::of(&json)
    }

    /// Returns the runs that are not known to have finished.
    pub fn active_runs(&self) -> Vec<RunId> {
        self.plans
            .values()
            .chain(self.applies.values())
            .filter_map(|entry| entry.progress.active_run())
            .collect()
    }

    /// Whether one of these commits merged the pull request.
    pub fn is_merged_in(&self, commits: &HashSet<String>) -> bool {
        self.closed
            .as_ref()
            .and_then(|closed| closed.merged_as.as_ref())
            .is_some_and(|commit| commits.contains(commit))
    }
}

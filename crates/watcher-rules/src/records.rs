//! Stored records of pushes and pull requests.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use jiff::Timestamp;
use lifecycle::id::{ChangeId, RunId, WorkspaceId};
use lifecycle::refresh::{Refresh, as_unrefreshed};
use serde::{Deserialize, Serialize};
use store::{Digest, PullRequestLink, Tracked};
use vcs_types::{Outcome, StatusState, Tip};

use crate::dataflow::Dataflow;
use crate::discovery::Proposals;
use crate::review_news::{Needed, ReviewNews};
use crate::wait::{Decision, Wait};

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
    #[serde(rename = "is_unrefreshed", with = "as_unrefreshed")]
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

/// The run of a push in a repository that has a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushed {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// The workspace's name.
    pub name: String,
    /// The pushed commit.
    pub tip: Tip,
    /// The run covers the commits after this one.
    pub previous: Option<String>,
    /// When the run was queued.
    pub at: Timestamp,
    /// The run.
    pub followed: Followed,
    /// Whether this is another run of a push that had not been applied.
    #[serde(default)]
    pub is_repeat: bool,
    /// Whether the push caused the run indirectly, through an apply in another workspace.
    #[serde(default)]
    pub is_triggered: bool,
}

impl Pushed {
    /// The record of a push whose run could not be queued. The run that is queued later replaces it.
    pub fn refused(workspace: WorkspaceId, name: String, tip: Tip, at: Timestamp) -> Self {
        // Statuses can be public, so the reason is only on the workspace's page.
        let outcome = Outcome::new(StatusState::Failure, "No run could be queued; see the workspace");
        let followed = Followed { outcome, ended: true, ..Followed::queued(refusal_id(workspace, &tip.sha)) };
        Self { workspace, name, tip, previous: None, at, followed, is_repeat: false, is_triggered: false }
    }

    /// Its run, unless that was refused.
    pub fn run(&self) -> Option<RunId> {
        Some(self.followed.run).filter(|run| *run != refusal_id(self.workspace, &self.tip.sha))
    }

    /// Whether this run's status replaces that of an earlier run of the same code.
    pub fn replaces(&self, earlier: &Followed) -> bool {
        let has_failed = matches!(earlier.outcome.state, StatusState::Canceled | StatusState::Failure);
        // Only another apply repeats the hook that failed after an apply.
        !self.is_repeat || has_failed && (self.followed.is_applied || !earlier.is_applied)
    }
}

/// Stands in for the run of a refused push.
fn refusal_id(workspace: WorkspaceId, commit: &str) -> RunId {
    let digest = Digest::of(format!("refused/{workspace}/{commit}").as_bytes());
    RunId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

impl Tracked for Pushed {
    const KIND: &'static str = "pushed";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        // A triggered run can also repeat a push of its own workspace.
        format!("{}{}", self.followed.run, if self.is_triggered { " triggered" } else { "" })
    }
}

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
    /// or a user requests a plan.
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
    /// Whether a user has requested a refresh at this head. See [`PullRequest::refresh`].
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
    /// Set if a flag would hold it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flag: Option<Flagged>,
}

/// The flag that holds the plans of a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flagged {
    /// Its own newest one.
    Own(lifecycle::flag::Kind),
    /// That of an upstream workspace.
    Upstream,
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

    /// What the run waits for.
    pub fn wait(&self) -> Option<&Wait> {
        match &self.progress {
            Progress::Started(followed) => followed.wait.as_deref(),
            _ => None,
        }
    }

    /// How the reviews count for the run.
    pub fn review_news(&self) -> Option<&ReviewNews> {
        match &self.progress {
            Progress::Started(followed) => followed.reviews.as_deref(),
            _ => None,
        }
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
    /// See [`PullRequest::dormant`].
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

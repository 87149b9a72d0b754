//! What the oracle knows about runs and users' decisions. A restore returns it to the time of the backup.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::State;
use lifecycle::id::{ChangeId, RunId};

use super::seen::SeenRun;
use crate::settings::{Kind, Source, Workspace};
use crate::simulation::repository::Commit;

/// How often each situation occurred.
pub type Counts = BTreeMap<&'static str, usize>;

/// The error describes a violation.
pub type Verdict = Result<(), String>;

pub fn require(holds: bool, violation: &str) -> Verdict {
    if holds { Ok(()) } else { Err(violation.to_owned()) }
}

/// How a user queued a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Request {
    pub kind: Kind,
    pub retries: Option<RunId>,
    pub command: Option<ChangeId>,
    /// Whether a destroy is confirmed in advance.
    pub confirms_destroy: bool,
    pub has_targets: bool,
    /// The value of the run's own variable.
    pub hotfix: Option<usize>,
    pub allows_empty_apply: bool,
}

/// Runs of several workspaces that become due together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Batch {
    Command(ChangeId),
    Schedule(Timestamp),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Push,
    Trigger,
    PullRequest,
    WorkingTree,
    User,
    Retry,
    Schedule,
    DriftCheck,
}

#[derive(Debug, Clone, Copy)]
pub struct RunFacts {
    pub id: RunId,
    pub workspace: Workspace,
    pub origin: Origin,
    /// Whether it is the run of a push, or repeats one.
    pub is_of_push: bool,
    pub kind: Kind,
    pub batch: Option<Batch>,
    pub is_undo: bool,
    /// The undo in whose order it is applied. One that a trigger has queued waits for no other.
    pub undo: Option<ChangeId>,
    /// The source, when the run was queued.
    pub source: Source,
    /// Whether the workspace had been renamed by then.
    pub is_renamed: bool,
    pub commit: Option<Commit>,
    /// An index into the revisions.
    pub revision: Option<usize>,
    pub state: State,
    /// False until the journal has been read up to its creation.
    pub exists: bool,
    pub queued_at: Timestamp,
    /// When it left the queue to be planned.
    pub started_at: Option<Timestamp>,
    pub ended_at: Option<Timestamp>,
    /// Whether the forge was connected when it was queued.
    pub is_reported: bool,
}

impl RunFacts {
    /// Whether it may apply its code.
    pub const fn is_full(&self) -> bool {
        !matches!(self.kind, Kind::PlanOnly | Kind::Repair)
    }

    /// Whether it has a place in its workspace's queue.
    pub fn is_queued(&self) -> bool {
        !self.state.is_final()
            && self.kind != Kind::PlanOnly
            && (self.kind != Kind::Saved || matches!(self.state, State::Applying(_)))
    }

    /// Whether it waits for other workspaces.
    pub const fn is_ordered(&self) -> bool {
        matches!(self.origin, Origin::Push | Origin::Trigger) || self.batch.is_some()
    }

    /// Whether it is a destroy that waits for downstream workspaces.
    pub fn is_teardown(&self) -> bool {
        self.kind == Kind::Destroy && self.is_ordered()
    }

    pub const fn has_succeeded(&self) -> bool {
        matches!(self.state, State::Applied | State::NoChanges | State::PlannedAndFinished)
    }
}

#[derive(Default, Clone)]
pub struct Oracle {
    /// The runs of all workspaces, as users see them, oldest first.
    pub seen: Vec<SeenRun>,
    /// The runs of the workspaces that have blocks of their own, oldest first.
    pub runs: Vec<RunFacts>,
    pub requests: BTreeMap<RunId, Request>,
    pub confirmed_in_advance: BTreeSet<RunId>,
    /// The runs of the last review, with their states and tokens.
    pub reviewed: Vec<(RunId, State, String)>,
    pub released: BTreeSet<RunId>,
    /// Runs that a user has asked to plan again.
    pub replanned: BTreeSet<RunId>,
    /// Plan-only runs that a user or a restore canceled.
    pub canceled: BTreeSet<RunId>,
    /// Runs whose failed policies were overridden, or whose failed plan was waived.
    pub overridden: BTreeSet<RunId>,
    pub approved: BTreeSet<(Workspace, Commit)>,
    /// Workspaces in which no run has left the queue since a parent's apply triggered them.
    pub triggered: BTreeSet<Workspace>,
    /// Each workspace's applies whose hook has failed since one last passed.
    pub failed_hooks: BTreeMap<Workspace, Vec<RunId>>,
    /// Runs that got as far as their apply, although outputs that they read had changed.
    pub outdated_applies: BTreeSet<RunId>,
    /// Runs that no user queued, and that the daemon ended after outputs that they read had changed.
    pub to_replace: BTreeSet<RunId>,
    /// The workspaces whose last apply succeeded, and was not a destroy.
    pub populated: BTreeSet<Workspace>,
    /// The revision that each workspace accepted last.
    pub accepted: BTreeMap<Workspace, usize>,
    /// Merges without changes, which count as accepted if their pull requests had none either.
    pub maybe_accepted: BTreeSet<usize>,
    /// The source of each workspace's last complete apply, and any that later runs may have established.
    pub sources: BTreeMap<Workspace, BTreeSet<Source>>,
    /// Each workspace's last run that was applied, or had no changes.
    pub last_success: BTreeMap<Workspace, RunId>,
    /// The run whose configuration each drift check must plan.
    pub checked: BTreeMap<RunId, RunId>,
    /// When users last requested drift checks.
    pub check_requests: BTreeMap<Workspace, Timestamp>,
    /// The edits that no person has accepted since they were stopped or taken back.
    pub taints: Vec<super::taint::Taint>,
    pub pauses: super::pauses::Pauses,
    pub fairness: super::fairness::Fairness,
    pub journal_position: i64,
    pub trace: Vec<String>,
    pub counts: Counts,
}

impl Oracle {
    pub fn count(&mut self, situation: &'static str) {
        *self.counts.entry(situation).or_default() += 1;
    }

    pub fn run(&self, id: RunId) -> RunFacts {
        *self.runs.iter().find(|run| run.id == id).unwrap()
    }

    pub fn runs_of(&self, workspace: Workspace) -> impl DoubleEndedIterator<Item = &RunFacts> {
        self.runs.iter().filter(move |run| run.workspace == workspace)
    }
}

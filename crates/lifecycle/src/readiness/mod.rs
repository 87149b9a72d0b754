//! The one answer to "why does this run wait?".
//!
//! The queue, the auto-apply decision, drift checks, bulk confirmation, the API and commit statuses all call [`of`], so
//! they cannot disagree. The store checks the stored conditions again inside its transactions.

mod blocker;
mod blockers;
mod commits;
mod ending;
mod reasons;
mod snapshot;

pub use blocker::{Blocker, Lock, LowSpace, Outlook, Stall};
pub use ending::Ending;
pub use snapshot::{
    AgentWait, CommitSnapshot, PlanSnapshot, Relations, Removal, Review, RunSnapshot, Settings, Tracking,
    Upload, WorkspaceSnapshot,
};

use crate::approvals::{Approvals, Tally};
use crate::catalog::Description;
use crate::confirmation::Reason;

/// Everything that keeps a run from continuing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Readiness {
    /// What keeps its next stage from starting, most lasting first.
    pub blockers: Vec<Blocker>,
    /// Why its plan needs confirmation. Empty if it may be auto-applied, or the snapshot has no plan.
    pub confirmations: Vec<Reason>,
    /// Why the run can never continue, and must be ended.
    pub ending: Option<Ending>,
    /// The commit that changed the workspace's code after the run's commit.
    pub newer_commit: Option<String>,
    /// For a destroy plan, the names of the downstream workspaces that still have resources.
    pub dependents: Vec<String>,
    /// The state of each approval rule that matches its plan.
    pub approvals: Vec<Tally>,
}

/// Returns a run's readiness.
pub fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Readiness {
    Readiness {
        blockers: blockers::of(workspace, run),
        confirmations: run.plan.as_ref().map(|plan| reasons::of(workspace, run, plan)).unwrap_or_default(),
        ending: ending::of(workspace, run),
        newer_commit: commits::newer(workspace, run),
        dependents: run.relations.dependents.clone(),
        approvals: run.controls.tallies(&run.approvals).collect(),
    }
}

/// What would block a run that joined the workspace's queue now. A drift check is queued only if nothing would.
pub fn of_new_run(workspace: &WorkspaceSnapshot) -> Vec<Blocker> {
    blockers::of_new_run(workspace)
}

impl Readiness {
    /// Whether the run may hold a slot, or queue for one.
    pub fn may_take_slot(&self) -> bool {
        self.ending.is_none() && self.blockers.iter().all(Blocker::allows_slot)
    }

    /// Whether the run waits for another workspace, and can be released from that.
    pub fn is_releasable(&self) -> bool {
        self.blockers.iter().any(|blocker| matches!(blocker, Blocker::Upstream(..) | Blocker::Downstream(..)))
    }

    /// Whether this user's confirmation would bring a waiting plan closer to its apply, given that they may apply.
    pub fn awaits(&self, user: &str, approvals: &Approvals) -> bool {
        let mut unmet = self.approvals.iter().filter(|tally| !tally.is_met()).peekable();
        match unmet.peek() {
            Some(_) => unmet.any(|tally| tally.remaining.iter().any(|other| other == user)),
            None => {
                !self.confirmations.is_empty() && approvals.confirmations.iter().all(|one| one.is_carried)
            }
        }
    }

    /// The reasons that concern the plan itself.
    pub fn warnings(&self) -> impl Iterator<Item = &Reason> {
        self.confirmations.iter().filter(|reason| reason.is_warning())
    }

    /// The first blocker and all missing approvals, or else an unexpected confirmation, phrased to follow "waiting for".
    pub fn waits_for(&self) -> Option<String> {
        let unexpected = || self.confirmations.iter().filter(|reason| reason.is_unexpected());
        // What is wrong with the plan matters more than who may confirm it.
        let reason = unexpected().find(|reason| reason.is_warning()).or_else(|| unexpected().next());
        self.obstacles().or_else(|| reason.map(confirmation))
    }

    /// What keeps a confirmation from starting the apply, phrased to follow "waiting for".
    pub fn obstacles(&self) -> Option<String> {
        let unmet = self
            .approvals
            .iter()
            .filter(|tally| !tally.is_met())
            .map(|tally| format!("approval, because {tally}"));
        let all = self.blockers.first().map(ToString::to_string).into_iter().chain(unmet);
        all.reduce(|first, second| format!("{first}; and for {second}"))
    }

    /// Every blocker and reason, each phrased to follow "waiting for", and its remedy for this run and workspace.
    pub fn all(&self, run: &str, workspace: &str) -> impl Iterator<Item = (Description, String, String)> {
        let blockers = self.blockers.iter().map(move |blocker| {
            (blocker.kind().description(), blocker.to_string(), blocker.remedy(run, workspace))
        });
        blockers.chain(self.confirmations.iter().map(move |reason| {
            let description = reason.kind().description();
            (description, confirmation(reason), description.remedy(run, workspace))
        }))
    }
}

fn confirmation(reason: &Reason) -> String {
    format!("confirmation, because {reason}")
}

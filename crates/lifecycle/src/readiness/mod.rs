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
mod standing;

pub use blocker::{Blocker, Lock, LowSpace, Outlook, Stall};
pub use ending::Ending;
pub use snapshot::{
    AgentWait, CommitSnapshot, PlanSnapshot, Relations, Removal, Review, RunSnapshot, Settings, StampChanges,
    Tracking, Upload, WorkspaceSnapshot,
};

use std::collections::HashSet;

use self::standing::Standing;
use crate::State;
use crate::approvals::{Confirmation, Tally};
use crate::catalog::{self, Description};
use crate::confirmation::Reason;
use crate::consent::Decision;
use crate::controls::Controls;
pub use crate::names::HIDDEN;

/// The status of a plan that lacks approvals.
pub const NEEDS_APPROVAL: &str = "Needs Approval";
/// The status of a confirmed plan that a freeze holds.
pub const CONFIRMED_FROZEN: &str = "Confirmed, frozen";
/// The status of a confirmed plan that waits for something else.
pub const CONFIRMED_WAITING: &str = "Confirmed, waiting";

/// Everything that keeps a run from continuing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Readiness {
    /// What keeps its next stage from starting, most lasting first.
    pub blockers: Vec<Blocker>,
    /// Why its plan needs confirmation. Empty if it needs none, or the snapshot has no plan.
    pub confirmations: Vec<Reason>,
    /// Why the run can never continue, and must be ended.
    pub ending: Option<Ending>,
    /// The commit that changed the workspace's code after the run's commit.
    pub newer_commit: Option<String>,
    /// For a destroy plan, the names of the downstream workspaces that still have resources.
    pub dependents: Vec<String>,
    /// The state of each approval rule that matches its plan.
    pub approvals: Vec<Tally>,
    /// Whether a confirmation or auto-apply covers its waiting plan, and the rules are met.
    pub is_confirmed: bool,
    /// The principal whose confirmation covers its plan, unless auto-apply does.
    pub confirmer: Option<String>,
    /// Whether its plan may be auto-applied.
    pub auto_apply: Decision,
    /// Whether its plan is of the whole current source, without options, so that confirming and applying it ends a pause.
    pub can_end_pause: bool,
    /// What binds the launch of its apply.
    pub controls: Controls,
}

/// Returns a run's readiness.
pub fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Readiness {
    let mut reasons = run.plan.as_ref().map(|plan| reasons::of(workspace, run, plan)).unwrap_or_default();
    let standing = run.plan.as_ref().map(|plan| standing::of(run, plan, &reasons)).unwrap_or_default();
    let auto_apply = run.plan.as_ref().map(|_| run.facts.consent.decide(&reasons)).unwrap_or_default();
    let (blockers, ending) = (blockers::of(workspace, run), ending::of(workspace, run, &standing));
    let controls = reasons::with_warnings(&run.controls, &reasons);
    let approvals: Vec<_> = controls.tallies(&run.approvals).collect();
    let is_confirmed = matches!(standing, Standing::Automatic | Standing::Confirmed(_))
        && approvals.iter().all(Tally::is_met);
    match &standing {
        _ if is_confirmed || auto_apply == Decision::Allowed => reasons.clear(),
        Standing::Lapsed { by: Some(by), cause } => reasons.push(Reason::Lapsed(by.clone(), cause.clone())),
        _ => {}
    }
    let fetch = blockers.contains(&Blocker::Fetch).then(|| Blocker::Fetch.to_string());
    let newer_commit = commits::newer(workspace, run);
    Readiness {
        can_end_pause: newer_commit.is_none()
            && run.plan.as_ref().is_some_and(|plan| plan.profile.is_plain()),
        controls: Controls { hold: ending.as_ref().map(ToString::to_string).or(fetch), ..controls },
        confirmer: if let Standing::Confirmed(by) = standing { Some(by) } else { None },
        confirmations: reasons,
        newer_commit,
        dependents: run.relations.dependents.clone(),
        blockers,
        ending,
        approvals,
        is_confirmed,
        auto_apply,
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

    /// The run's summary for lists and pages, which says who acts next.
    pub fn label(&self, state: State) -> &'static str {
        match state {
            _ if self.is_confirmed && self.is_frozen() => CONFIRMED_FROZEN,
            _ if self.is_confirmed
                && self
                    .blockers
                    .iter()
                    .any(|one| matches!(one, Blocker::Fetch | Blocker::DownstreamUndo(..))) =>
            {
                CONFIRMED_WAITING
            }
            _ if !state.waits_for_person() || state == State::PolicyOverride => state.name(),
            _ if self.is_confirmed && !self.blockers.is_empty() => CONFIRMED_WAITING,
            _ if self.needs_approval() => NEEDS_APPROVAL,
            _ => state.name(),
        }
    }

    /// Whether a failure in another workspace holds the run, so that it needs a user.
    pub fn is_held(&self) -> bool {
        self.blockers.iter().any(|blocker| catalog::is_hold(blocker.description().code))
    }

    /// Whether a freeze holds the plan.
    pub fn is_frozen(&self) -> bool {
        self.blockers.iter().any(|blocker| matches!(blocker, Blocker::Freeze(_)))
    }

    /// Whether a rule is not met.
    pub fn needs_approval(&self) -> bool {
        self.unmet().next().is_some()
    }

    /// The rules that are not met.
    pub fn unmet(&self) -> impl Iterator<Item = &Tally> {
        self.approvals.iter().filter(|tally| !tally.is_met())
    }

    /// Whether too few people can approve the plan.
    pub fn is_deadlocked(&self) -> bool {
        self.approvals.iter().any(Tally::is_impossible)
    }

    /// Whether this user's confirmation would bring a waiting plan closer to its apply, given that they may apply.
    pub fn awaits(&self, user: &str) -> bool {
        let mut unmet = self.unmet().peekable();
        match unmet.peek() {
            Some(_) => unmet.any(|tally| tally.remaining.iter().any(|other| other == user)),
            None => !self.confirmations.is_empty(),
        }
    }

    /// Whether every rule would be met after this user's confirmation.
    pub fn is_approved_after(&self, user: &str) -> bool {
        let user = user.to_owned();
        self.controls.requirements.iter().zip(&self.approvals).all(|(rule, tally)| {
            let own = tally.remaining.contains(&user).then_some(&user);
            tally.is_met() || rule.count(tally.approved.iter().chain(own), None).is_met()
        })
    }

    /// The record of a confirmation that this principal gives now.
    pub fn confirmation_by(&self, by: &str) -> Confirmation {
        let rules = self.controls.requirements.iter().map(|rule| (rule.name().to_owned(), rule.accepts(by)));
        let seen = Some(self.controls.warnings.iter().map(Reason::key).collect());
        Confirmation { by: by.to_owned(), is_carried: false, seen, rules: rules.collect() }
    }

    /// The reasons for confirmation that concern the plan itself. They remain after a confirmation, because a further one
    /// accepts them too.
    pub fn warnings(&self) -> impl Iterator<Item = &Reason> {
        self.controls.warnings.iter()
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
        let unmet = self.unmet().map(|tally| format!("approval, because {tally}"));
        let all = self.blockers.first().map(ToString::to_string).into_iter().chain(unmet);
        all.reduce(|first, second| format!("{first}; and for {second}"))
    }

    /// Every blocker and reason, each phrased to follow "waiting for", and its remedy for this run and workspace.
    pub fn all(&self, run: &str, workspace: &str) -> impl Iterator<Item = (Description, String, String)> {
        let blockers = self
            .blockers
            .iter()
            .map(move |blocker| (blocker.description(), blocker.to_string(), blocker.remedy(run, workspace)));
        let mut listed = HashSet::new();
        let reasons = self.confirmations.iter().map(move |reason| {
            let description = reason.kind().description();
            (description, confirmation(reason), description.remedy(run, workspace))
        });
        blockers.chain(reasons.filter(move |(_, words, _)| listed.insert(words.clone())))
    }
}

fn confirmation(reason: &Reason) -> String {
    let awaited = if matches!(reason, Reason::Unapproved(_)) { "approval" } else { "confirmation" };
    format!("{awaited}, because {reason}")
}

//! How runs and held plans are described on a forge.

use lifecycle::id::RunId;
use lifecycle::{Stage, State};
use review::Counts;
use store::{PlanSummary, Run};
use vcs::Outcome;
use vcs::StatusState::{Canceled, Failure, Pending, Success};

use crate::records::{Followed, Hold, Progress};

impl Followed {
    /// A run that has just been queued.
    pub fn queued(run: RunId) -> Self {
        Self { run, outcome: Outcome::new(Pending, "Queued"), ended: false }
    }

    /// Takes over the state of the run, which is `None` if it has been deleted.
    pub fn update(&mut self, run: Option<&Run>) {
        self.ended = run.is_none_or(|run| run.state.is_final());
        self.outcome = run.map_or_else(|| Outcome::new(Canceled, "The run has been deleted"), of_run);
    }
}

impl Progress {
    /// Its status.
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Started(followed) => followed.outcome.clone(),
            Self::Requested { .. } => Outcome::new(Pending, "Planning"),
            Self::Held(Hold::NeedsApproval) => Outcome::new(Pending, "Waiting for approval of this commit"),
            Self::Held(Hold::Untrusted) => {
                Outcome::new(Canceled, "Not planned: the commit is not on a branch of this repository")
            }
            Self::Held(Hold::Draft) => Outcome::new(Pending, "Not planned: draft"),
            Self::Held(Hold::Dormant) => {
                Outcome::new(Pending, "Not planned: opened before the repository was watched")
            }
            Self::Held(Hold::Closed) => Outcome::new(Canceled, "Closed without a plan"),
            Self::Held(Hold::Refused) => Outcome::new(Failure, "The plan could not be queued"),
        }
    }

    /// The `signalbox vcs` subcommand that would start the plan.
    pub const fn command(&self) -> Option<&'static str> {
        match self {
            Self::Held(Hold::NeedsApproval) => Some("approve"),
            Self::Held(Hold::Draft | Hold::Dormant | Hold::Refused) => Some("plan"),
            _ => None,
        }
    }
}

/// A plan-only run has one description until it ends, which saves requests.
fn of_run(run: &Run) -> Outcome {
    let changes = run.plan.as_ref().map_or_else(String::new, changes);
    match run.state {
        State::Pending if !run.facts.plan_only => Outcome::new(Pending, "Queued"),
        State::Applying(_) => Outcome::new(Pending, "Applying"),
        State::Tasks(_) if lifecycle::queue::is_applied(run.state) => Outcome::new(Pending, "Applying"),
        State::Pending | State::Planning(_) | State::Tasks(_) | State::PolicyCheck(_) => {
            Outcome::new(Pending, "Planning")
        }
        State::NeedsConfirmation | State::PolicyChecked | State::PlannedAndSaved => {
            Outcome::new(Pending, format!("Waiting for confirmation: {changes}"))
        }
        State::PolicyOverride => Outcome::new(Pending, "Waiting for a policy override"),
        State::Applied => Outcome::new(Success, format!("Applied: {changes}")),
        State::NoChanges | State::PlannedAndFinished => Outcome::new(Success, format!("Planned: {changes}")),
        State::PolicySoftFailed | State::PlanErrored(Stage::PolicyCheck) => {
            Outcome::new(Failure, "The policy check failed")
        }
        State::PlanErrored(Stage::Tasks) => Outcome::new(Failure, "A run task failed"),
        State::PlanErrored(_) => Outcome::new(Failure, "The plan failed"),
        State::ApplyErrored => Outcome::new(Failure, "The apply failed"),
        State::Discarded(Stage::Pending) => Outcome::new(Canceled, "Discarded before it started"),
        State::Discarded(_) => Outcome::new(Canceled, "Discarded"),
        State::Canceled(_) => Outcome::new(Canceled, "Canceled"),
    }
}

fn changes(plan: &PlanSummary) -> String {
    let PlanSummary { additions, changes, destructions, imports, .. } = *plan;
    let counts = match plan.has_changes {
        true => Counts { imports, additions, changes, destructions, forgets: 0 }.to_string(),
        false => "no changes".to_owned(),
    };
    match &plan.reviewed {
        Some(reviewed) if reviewed.matches() => format!("{counts}; matches the reviewed plan"),
        Some(_) => format!("{counts}; differs from the reviewed plan"),
        None => counts,
    }
}

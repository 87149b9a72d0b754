//! What happens next to a run, in one sentence for one reader.
//!
//! [`Readiness`] has every reason why a run waits. [`Situation`] selects the one that comes first, and [`NextStep::of`] words it
//! for a reader. Pages, the CLI and notifications print that, and commit statuses word the same situation without names.

mod decision;
mod situation;
mod step;
mod tone;
mod waits;

pub use situation::Situation;
pub use step::{Audience, NextStep, Offer, QUEUED, Turn};
pub use tone::Tone;

use std::collections::HashSet;

use crate::access::Action;
use crate::confirmation::Reason;
use crate::readiness::Readiness;
use crate::{Stage, State, Work};

impl NextStep {
    /// Words the next step of a run that is in this state and situation.
    pub fn of(state: State, situation: Situation<'_>, readiness: &Readiness, audience: Audience<'_>) -> Self {
        let mut step = match situation {
            Situation::Finished => finished(state, audience),
            Situation::Interrupted => {
                failed("The apply was canceled midway, so only a part may be applied.", audience)
            }
            Situation::HookFailed => {
                Self::new(Turn::Problem, "The plan was applied, but an after_apply hook failed.")
            }
            Situation::Ending(ending) => {
                Self::new(Turn::Daemon, "Signalbox is about to end this run.").noting(ending)
            }
            Situation::Blocked(blocker) => waits::step(blocker, audience),
            Situation::NoAgent(pool) => Self::new(
                Turn::Problem,
                format!(
                    "Waiting for an operator to start an agent in the pool {pool}, which has none online."
                ),
            ),
            Situation::NeedsOverride => decision::override_step(audience),
            Situation::NeedsApproval => decision::approval_step(readiness, audience),
            Situation::NeedsConfirmation => decision::confirmation_step(readiness, audience),
            Situation::Working => Self::new(Turn::Daemon, working(state)),
        };
        situation.label(state, readiness).clone_into(&mut step.status);
        if situation.needs_decision() {
            step.notes.extend(
                readiness.confirmations.iter().filter_map(|reason| decision::background(reason, readiness)),
            );
            step.notes.extend(decision::end_of_pause(readiness).map(str::to_owned));
            step.notes.extend(readiness.blockers.iter().filter_map(waits::delay_of_apply));
        }
        step.warnings = warnings(readiness);
        step
    }
}

fn finished(state: State, audience: Audience<'_>) -> NextStep {
    let failure = match state {
        State::PlanErrored(Stage::Plan) => "The plan failed.",
        State::PlanErrored(Stage::PolicyCheck) | State::PolicySoftFailed => "The policy check failed.",
        State::PlanErrored(_) => "A run task failed.",
        State::ApplyErrored => "The apply failed.",
        State::Applied => return NextStep::new(Turn::Done, "The plan was applied."),
        State::NoChanges => return NextStep::new(Turn::Done, "There is nothing to apply."),
        State::Discarded(_) => return NextStep::new(Turn::Done, "The run was discarded."),
        State::Canceled(_) => return NextStep::new(Turn::Done, "The run was canceled."),
        _ => return NextStep::new(Turn::Done, "This is only a plan, and cannot be applied."),
    };
    failed(failure, audience)
}

fn failed(failure: &str, audience: Audience<'_>) -> NextStep {
    let offer = audience.access.allows(Action::QueueRun).then_some(Offer::Retry);
    NextStep { offer, ..NextStep::new(Turn::Problem, failure) }
}

const fn working(state: State) -> &'static str {
    match state {
        State::Pending | State::Planning(Work::Queued) => "The plan is about to start.",
        State::Planning(_) => "The plan is running.",
        State::PolicyCheck(_) => "The policies are being checked.",
        State::Tasks(_) => "Waiting for the results of the run tasks.",
        State::Applying(Work::Executing(_)) => "The apply is running.",
        _ => "The apply is about to start.",
    }
}

/// A newer commit comes first. A run can have one before it has a plan.
fn warnings(readiness: &Readiness) -> Vec<String> {
    let outdated = readiness.newer_commit.iter();
    let outdated = outdated
        .map(|sha| format!("This plan is outdated: the newer commit {sha:.10} changes this workspace."));
    let others = readiness.warnings().filter_map(|reason| match reason {
        Reason::NewerCommit(_) if readiness.newer_commit.is_some() => None,
        Reason::FirstPlan => {
            Some("This is the workspace's first plan. Check it against what already exists.".to_owned())
        }
        other => Some(text::sentence(&other.to_string())),
    });
    // Two stops of runs with the same title read alike.
    let mut listed = HashSet::new();
    outdated.chain(others).filter(|warning| listed.insert(warning.clone())).collect()
}

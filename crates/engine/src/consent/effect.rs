//! Says what an override does, and whether it starts an apply.

use lifecycle::consent::Decision;
use lifecycle::obstacle::Obstacle;
use lifecycle::readiness::Readiness;
use lifecycle::unapplied_plan::UnappliedPlan;
use lifecycle::{Consent, State};
use store::Run;

const STARTS: &str = "The apply starts at once.";

/// What the override of one obstacle does.
pub(super) struct Effect {
    pub(super) words: String,
    pub(super) applies: bool,
    /// Whether the plan then needs no further confirmation.
    pub(super) confirms: bool,
}

pub(super) fn of(run: &Run, readiness: &Readiness, user: &str, obstacle: Obstacle) -> Effect {
    let own = readiness.blockers.iter().filter(|one| Obstacle::of(one) == Some(obstacle));
    let blockers = Vec::from_iter(own.map(ToString::to_string)).join("; and for ");
    let plan = run.plan_facts().map(lifecycle::PlanFacts::in_one_line).unwrap_or_default();
    let said = |words: String| Effect { words, applies: false, confirms: false };
    let confirming = |waits: &str| {
        let state = run.state;
        let applies = state != State::PolicyOverride
            && UnappliedPlan { state, facts: run.facts, approvals: run.approvals(), readiness }
                .would_apply(user, &[obstacle]);
        let then = if applies { STARTS } else { "It starts once nothing else blocks it." };
        Effect {
            words: format!("Confirms the plan ({plan}). The apply does not wait for {waits}. {then}"),
            applies,
            confirms: true,
        }
    };
    match obstacle {
        Obstacle::Order if run.state.is_apply_queued() => Effect {
            words: format!("The apply no longer waits for {blockers}. {STARTS}"),
            applies: true,
            confirms: false,
        },
        Obstacle::Order => said(format!("The run no longer waits for {blockers}. {}", after_plan(run))),
        Obstacle::Queue => said(format!(
            "Discards or cancels the runs ahead of this one, so that it goes first. {}",
            after_plan(run)
        )),
        Obstacle::Failure => said("The pull request can be merged, although this plan failed.".to_owned()),
        Obstacle::Policies if run.facts.plan_only => {
            said("The pull request can be merged, although this plan failed its policies.".to_owned())
        }
        Obstacle::Policies => {
            let is_allowed = readiness.auto_apply == Decision::Allowed;
            let applies = is_allowed && readiness.blockers.is_empty();
            let confirms = is_allowed || !run.approvals().confirmations.is_empty();
            let then = match () {
                () if applies => STARTS,
                () if confirms => "It is applied once nothing else blocks it.",
                () if readiness.needs_approval() => "It then waits for its approvals.",
                () => "It then waits for a confirmation.",
            };
            Effect {
                words: format!("The plan ({plan}) continues in spite of its failed policies. {then}"),
                applies,
                confirms,
            }
        }
        Obstacle::Freezes | Obstacle::Fetch => confirming(&blockers),
        Obstacle::Rules => {
            let rules = readiness.unmet().map(|tally| format!("the approvals of the rule {}", tally.rule));
            confirming(&Vec::from_iter(rules).join("; and for "))
        }
    }
}

/// What follows the plan of a run that has none yet.
fn after_plan(run: &Run) -> &'static str {
    match run.facts.consent {
        Consent::None => "Its plan then waits for a confirmation.",
        _ => "Its plan can then be auto-applied.",
    }
}

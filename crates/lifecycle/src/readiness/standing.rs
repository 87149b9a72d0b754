//! Whether the consent to a waiting plan still holds. It covers only the warnings that the plan had when it was given.

use super::snapshot::{PlanSnapshot, RunSnapshot};
use crate::State;
use crate::approvals::Confirmation;
use crate::confirmation::Reason;
use crate::consent::Decision;

/// The consent to a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Standing {
    /// There is none yet.
    #[default]
    Absent,
    /// Auto-apply covers the plan.
    Automatic,
    /// The confirmation of this principal covers it.
    Confirmed(String),
    /// The consent no longer covers it.
    Lapsed {
        /// The principal who had confirmed it, or `None` for auto-apply.
        by: Option<String>,
        /// Phrased to follow "because".
        cause: String,
    },
}

pub(super) fn of(run: &RunSnapshot, plan: &PlanSnapshot, reasons: &[Reason]) -> Standing {
    let (state, consent) = (run.entry.state, run.facts.consent);
    if run.facts.plan_only || !state.has_waiting_plan() || state == State::PolicyOverride {
        return Standing::Absent;
    }
    let Decision::Withheld(withheld) = consent.decide(reasons) else { return Standing::Automatic };
    let lapsed = |cause: &Reason| Standing::Lapsed { by: None, cause: cause.for_any_reader() };
    // A queued apply cannot go back to waiting for approvals.
    if let Some(Reason::Unapproved(tally)) =
        reasons.iter().find(|reason| matches!(reason, Reason::Unapproved(_)))
        && state.is_apply_queued()
    {
        let cause = format!("the plan lacks approvals under the rule {}", tally.rule);
        return Standing::Lapsed { by: None, cause };
    }
    // A user who starts a run expects to decide on it.
    let given = run
        .approvals
        .confirmations
        .iter()
        .rev()
        .filter(|one| !one.is_carried || run.facts.cause.is_automatic());
    let judged = given.map(|one| match lapse(one, run, plan, reasons) {
        None => Standing::Confirmed(one.by.clone()),
        Some(cause) => Standing::Lapsed { by: Some(one.by.clone()), cause },
    });
    judged.min_by_key(|standing| !matches!(standing, Standing::Confirmed(_))).unwrap_or_else(|| {
        let was_covered =
            consent.decide(reasons.iter().filter(|reason| !reason.is_new_input())) == Decision::Allowed;
        if state.is_apply_queued() || was_covered && withheld.is_new_input() {
            lapsed(&withheld)
        } else {
            Standing::Absent
        }
    })
}

/// Why a confirmation no longer covers the plan.
fn lapse(one: &Confirmation, run: &RunSnapshot, plan: &PlanSnapshot, reasons: &[Reason]) -> Option<String> {
    let (approvals, rules) = (&run.approvals, &run.controls.requirements);
    if let Some(warning) = reasons.iter().find(|reason| reason.is_warning() && !one.covers(reason)) {
        return Some(warning.for_any_reader());
    }
    if plan.former_approvers.contains(&one.by) {
        return Some(format!("{} may no longer apply", one.by));
    }
    // Format 5 recorded no rules, but nothing else kept such a confirmation from starting the apply.
    let is_unbound = one.seen.is_none() && one.rules.is_empty() && rules.is_empty();
    if is_unbound && !one.is_carried && !approvals.was_frozen && run.entry.state.waits_for_person() {
        return Some("the rule under which it was given no longer applies".to_owned());
    }
    let sufficed = |name: &String, counted: bool| {
        approvals.overridden_rules.contains_key(name) || counted && approvals.is_independent_under(name)
    };
    let mut gone = one.rules.iter().filter(|(name, _)| rules.iter().all(|rule| rule.name() != *name));
    let (name, _) = gone.find(|(name, counted)| !sufficed(name, **counted))?;
    Some(format!("the rule {name} no longer applies, and the plan was not approved under it"))
}

//! Pure functions that apply events to run records.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::gate::Permit;
use lifecycle::{Event, Execution, Illegal, Rule, State, TaskStage, Transition, Work, step};

use crate::record::{Cancel, NewRun, Run, RunEvent, RunUpdate, Verdict};

/// Builds the record of a new run. The database assigns its `seq`.
pub(crate) fn queued(new: NewRun) -> Run {
    let NewRun { id, workspace, facts, options, source, created_by, created_at, configuration_version } = new;
    Run {
        id,
        workspace,
        seq: 0,
        version: 1,
        state: State::Pending,
        facts,
        options,
        source,
        created_by,
        confirmed_by: None,
        created_at,
        updated_at: created_at,
        state_changed_at: created_at,
        timestamps: BTreeMap::new(),
        cancel: None,
        plan: None,
        configuration_version,
        failure: None,
        policy: None,
        logs: BTreeMap::new(),
        damaged: None,
        stall: None,
    }
}

/// Applies an event, and returns the updated run and the transition rule.
///
/// # Errors
/// [`Illegal`] if the state forbids the event, or it launches an apply without a `permit`.
pub(crate) fn after(
    mut run: Run,
    happened: &RunEvent,
    permit: Option<Permit>,
) -> Result<(Run, Rule), Illegal> {
    let RunEvent { event, auto_apply, by, at, update, .. } = happened;
    let Transition { to, rule, .. } = step(run.state, run.facts.under(auto_apply), as_of(*event, &run, *at))?;
    let from = run.state;
    if launches_apply(from, *event) && permit.is_none_or(|permit| permit.run() != run.id) {
        return Err(Illegal { state: from, event: *event });
    }
    let RunUpdate { force_cancel_from, plan, configuration_version, failure, policy, log, .. } =
        update.clone();
    if let (Some(force_available_at), Some(by)) = (force_cancel_from, by.user()) {
        run.cancel = Some(Cancel { by: by.to_owned(), at: *at, force_available_at, forced_at: None });
    }
    if let (Rule::ForceCancelRequested, Some(cancel)) = (rule, &mut run.cancel) {
        cancel.forced_at = Some(*at);
    }
    run.plan = plan.or(run.plan);
    run.configuration_version = configuration_version.or(run.configuration_version);
    run.failure = failure.or(run.failure);
    run.policy = policy.or(run.policy);
    run.logs.extend(log);
    run.updated_at = *at;
    run.version += 1;
    run.state = to;
    run.stall = run.stall.filter(|_| matches!(rule, Rule::CancelRequested | Rule::ForceCancelRequested));
    run.state_changed_at = *at;
    for key in status_timestamps(from, to, rule) {
        run.timestamps.entry((*key).to_owned()).or_insert(*at);
    }
    if is_confirmation(to, rule) {
        run.confirmed_by = by.user().map(str::to_owned);
    }
    Ok((run, rule))
}

/// Whether this is the one transition after which an apply can execute.
pub(crate) const fn launches_apply(from: State, event: Event) -> bool {
    matches!((from, event), (State::Applying(Work::Queued), Event::Launch))
}

/// Returns whether a transition accepts or rejects the run's configuration. `run` is the updated record.
pub(crate) fn verdict(run: &Run, rule: Rule) -> Option<Verdict> {
    let facts = run.facts;
    let covers_all = !facts.destroy && !run.is_partial();
    match run.state {
        _ if facts.plan_only => None,
        State::Discarded(_) | State::Canceled(_) => Some(Verdict::Rejected),
        _ if !covers_all => None,
        State::Applying(Work::Queued) => Some(Verdict::Accepted),
        // there is nothing to confirm, so only the user who chose the configuration can have accepted it
        _ if rule == Rule::PlanEmpty && facts.queued_with_apply_right && !facts.reuses_upload => {
            Some(Verdict::Accepted)
        }
        _ => None,
    }
}

/// How a plan of the whole configuration has succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Success {
    Applied,
    NoChanges,
}

/// Whether the transition shows that the state and the whole configuration agree.
pub(crate) fn success(run: &Run, rule: Rule, baseline: &lifecycle::baseline::Baseline) -> Option<Success> {
    let facts = run.facts;
    match rule {
        _ if run.is_partial() || baseline.outdated_runs.contains(&run.id) => None,
        Rule::ApplySucceeded => Some(Success::Applied),
        // A destroy plan has no changes exactly if the state is empty. A user who may only plan could hide changes.
        Rule::PlanEmpty if !facts.destroy && !facts.plan_only && facts.queued_with_apply_right => {
            Some(Success::NoChanges)
        }
        _ => None,
    }
}

/// Recomputes a force-cancel's cool-off flag from the run's record.
fn as_of(event: Event, run: &Run, at: Timestamp) -> Event {
    match event {
        Event::ForceCancel { .. } => {
            // Neither a backward clock jump nor a damaged record may block a force-cancel.
            let is_over = |cancel: &Cancel| cancel.force_available_at <= at || at < cancel.at;
            let is_canceling = matches!(run.state.execution(), Some((_, Execution::Canceling)));
            Event::ForceCancel { cool_off_over: run.cancel.as_ref().map_or(is_canceling, is_over) }
        }
        other => other,
    }
}

/// Whether the transition is a user's confirmation of the plan.
pub(crate) fn is_confirmation(to: State, rule: Rule) -> bool {
    to.is_apply_queued()
        && matches!(rule, Rule::PlanConfirmed | Rule::CheckedDecided | Rule::SavedPlanConfirmed)
}

/// Returns the `status-timestamps` keys that a transition sets (docs/reference/api.md, "Run attributes"). A cancel
/// request sets none, because the status changes only when the execution ends.
pub(crate) fn status_timestamps(from: State, to: State, rule: Rule) -> &'static [&'static str] {
    use Execution::{Canceling, ForceCanceling, Running};
    use Work::{Executing, Queued};
    let planned = matches!(from, State::Planning(_));
    match to {
        State::Pending => &[],
        State::Planning(Queued) => &["plan-queued-at"],
        State::Planning(Executing(Running)) if rule == Rule::Fetched => &[],
        State::Planning(Executing(Running)) => &["planning-at"],
        State::Tasks(TaskStage::PrePlan) => &["pre-plan-running-at"],
        State::Tasks(TaskStage::PostPlan) => &["planned-at", "post-plan-running-at"],
        State::Tasks(TaskStage::PreApply) if is_confirmation(to, rule) => {
            &["confirmed-at", "pre-apply-running-at"]
        }
        State::Tasks(TaskStage::PreApply) => &["pre-apply-running-at"],
        State::Tasks(TaskStage::PostApply) => &["post-apply-running-at"],
        State::NeedsConfirmation => &["planned-at"],
        State::PolicyCheck(Running) => &["planned-at"],
        State::PolicyOverride => &["policy-soft-failed-at"],
        State::PolicyChecked => &["policy-checked-at"],
        State::PlannedAndSaved if planned => &["planned-at", "planned-and-saved-at"],
        State::PlannedAndSaved => &["policy-checked-at", "planned-and-saved-at"],
        State::Applying(Queued) if is_confirmation(to, rule) => &["confirmed-at", "apply-queued-at"],
        State::Applying(Queued) if planned => &["planned-at", "apply-queued-at"],
        State::Applying(Queued) => &["apply-queued-at"],
        State::Applying(Executing(Running)) => &["applying-at"],
        State::Planning(Executing(Canceling | ForceCanceling))
        | State::PolicyCheck(Canceling | ForceCanceling)
        | State::Applying(Executing(Canceling | ForceCanceling)) => &[],
        State::Applied => &["applied-at"],
        State::NoChanges | State::PlannedAndFinished if planned => &["planned-at", "planned-and-finished-at"],
        State::NoChanges => &["planned-and-finished-at"],
        State::PlannedAndFinished => &["policy-checked-at", "planned-and-finished-at"],
        State::PolicySoftFailed => &["policy-soft-failed-at"],
        State::PlanErrored(_) | State::ApplyErrored => &["errored-at"],
        State::Discarded(_) => &["discarded-at"],
        State::Canceled(_) if matches!(from.execution(), Some((_, ForceCanceling))) => {
            &["canceled-at", "force-canceled-at"]
        }
        State::Canceled(_) => &["canceled-at"],
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{Facts, PlanOutcome, PolicyOutcome};

    use super::*;

    /// Applies the events, and collects the timestamp keys in order.
    fn keys(facts: Facts, events: &[Event]) -> Vec<&'static str> {
        let mut state = State::Pending;
        let mut keys = Vec::new();
        for event in events {
            let transition = step(state, facts, *event).unwrap();
            keys.extend(status_timestamps(state, transition.to, transition.rule));
            state = transition.to;
        }
        assert!(state.is_final(), "{state:?}");
        keys
    }

    #[test]
    fn run_paths_set_expected_timestamps() {
        use Event::{
            ApplyEnded, AutoApply, Cancel, Confirm, Discard, ForceCancel, Launch, Override, PolicyCheckEnded,
            Start,
        };
        use PolicyOutcome::{HardFailed, Passed, SoftFailed};
        let plan = |outcome, policies| Event::PlanEnded { outcome, policies };
        let changes = |policies| plan(PlanOutcome::Changes, policies);
        let applied = ApplyEnded(lifecycle::ApplyOutcome::Succeeded);
        let failed = ApplyEnded(lifecycle::ApplyOutcome::Failed);
        let waits = Facts::default();
        let auto =
            Facts { consent: lifecycle::Consent::WorkspaceSetting, queued_with_apply_right: true, ..waits };
        let plan_only = Facts { plan_only: true, ..waits };
        let saved = Facts { save_plan: true, ..waits };

        let table: &[(&str, Facts, &[Event], &str)] = &[
            ("discarded before it started", waits, &[Discard], "discarded-at"),
            ("canceled before it started", waits, &[Cancel], "canceled-at"),
            ("canceled before the launch", waits, &[Start, Cancel], "plan-queued-at canceled-at"),
            (
                "plan failed",
                waits,
                &[Start, Launch, plan(PlanOutcome::Failed, false)],
                "plan-queued-at planning-at errored-at",
            ),
            (
                "plan canceled",
                waits,
                &[Start, Launch, Cancel, plan(PlanOutcome::Failed, false)],
                "plan-queued-at planning-at canceled-at",
            ),
            (
                "plan force-canceled",
                waits,
                &[
                    Start,
                    Launch,
                    Cancel,
                    ForceCancel { cool_off_over: true },
                    plan(PlanOutcome::Failed, false),
                ],
                "plan-queued-at planning-at canceled-at force-canceled-at",
            ),
            (
                "no changes",
                waits,
                &[Start, Launch, plan(PlanOutcome::NoChanges, false)],
                "plan-queued-at planning-at planned-at planned-and-finished-at",
            ),
            (
                "confirmed",
                waits,
                &[Start, Launch, changes(false), Confirm, Launch, applied],
                "plan-queued-at planning-at planned-at confirmed-at apply-queued-at applying-at applied-at",
            ),
            (
                "auto-applied, which nobody confirmed",
                auto,
                &[Start, Launch, changes(false), Launch, applied],
                "plan-queued-at planning-at planned-at apply-queued-at applying-at applied-at",
            ),
            (
                "rejected",
                waits,
                &[Start, Launch, changes(false), Discard],
                "plan-queued-at planning-at planned-at discarded-at",
            ),
            (
                "hard-mandatory policy failed",
                waits,
                &[Start, Launch, changes(true), PolicyCheckEnded(HardFailed)],
                "plan-queued-at planning-at planned-at errored-at",
            ),
            (
                "overridden, confirmed, apply failed",
                waits,
                &[
                    Start,
                    Launch,
                    changes(true),
                    PolicyCheckEnded(SoftFailed),
                    Override,
                    Confirm,
                    Launch,
                    failed,
                ],
                "plan-queued-at planning-at planned-at policy-soft-failed-at policy-checked-at \
                 confirmed-at apply-queued-at applying-at errored-at",
            ),
            (
                "policies passed, auto-applied",
                auto,
                &[Start, Launch, changes(true), PolicyCheckEnded(Passed), AutoApply, Launch, applied],
                "plan-queued-at planning-at planned-at policy-checked-at apply-queued-at applying-at applied-at",
            ),
            (
                "plan-only",
                plan_only,
                &[Start, Launch, changes(false)],
                "plan-queued-at planning-at planned-at planned-and-finished-at",
            ),
            (
                "plan-only with policies",
                plan_only,
                &[Start, Launch, changes(true), PolicyCheckEnded(Passed)],
                "plan-queued-at planning-at planned-at policy-checked-at planned-and-finished-at",
            ),
            (
                "plan-only that failed a policy",
                plan_only,
                &[Start, Launch, changes(true), PolicyCheckEnded(SoftFailed)],
                "plan-queued-at planning-at planned-at policy-soft-failed-at",
            ),
            (
                "a saved plan",
                saved,
                &[Start, Launch, changes(false), Confirm, Launch, applied],
                "plan-queued-at planning-at planned-at planned-and-saved-at confirmed-at apply-queued-at applying-at \
                 applied-at",
            ),
        ];
        for (name, facts, events, expected) in table {
            assert_eq!(keys(*facts, events).join(" "), *expected, "{name}");
        }
    }

    #[test]
    fn only_status_changes_set_timestamps() {
        for facts in Facts::all() {
            for from in State::all() {
                for event in Event::all() {
                    let Ok(transition) = step(from, facts, event) else { continue };
                    let status = lifecycle::wire::run_status;
                    let dated = !status_timestamps(from, transition.to, transition.rule).is_empty();
                    assert_eq!(dated, status(from) != status(transition.to), "{from:?} {event:?}");
                }
            }
        }
    }
}

//! The transition table, row by row, and every pair of state and event.

use std::collections::BTreeSet;

use lifecycle::{
    ApplyOutcome, Due, Event, Execution, Facts, PlanOutcome, PolicyOutcome, Rule, Stage, State, TaskStage,
    TaskStages, Work, due, step,
};

const RUNNING: Execution = Execution::Running;
const QUEUED: Work = Work::Queued;
const EXECUTING: Work = Work::Executing(Execution::Running);
const STOPPING: Work = Work::Executing(Execution::Canceling);

fn plan(outcome: PlanOutcome, policies: bool) -> Event {
    Event::PlanEnded { outcome, policies }
}

fn auto() -> Facts {
    Facts { consent: lifecycle::Consent::WorkspaceSetting, queued_with_apply_right: true, ..Facts::default() }
}

#[test]
#[rustfmt::skip]
fn transitions_match_table() {
    use PlanOutcome::{Changes, NoChanges};
    let person = Facts::default();
    let rows = [
        (Rule::Started,            person, State::Pending,                Event::Start,                                 State::Planning(QUEUED)),
        (Rule::EndedBeforeStart,   person, State::Pending,                Event::Discard,                               State::Discarded(Stage::Pending)),
        (Rule::EndedBeforeStart,   person, State::Pending,                Event::Cancel,                                State::Canceled(Stage::Pending)),
        (Rule::PlanFailed,         person, State::Planning(EXECUTING),    plan(PlanOutcome::Failed, true),              State::PlanErrored(Stage::Plan)),
        (Rule::PlanCanceled,       person, State::Planning(STOPPING),     plan(PlanOutcome::Failed, false),             State::Canceled(Stage::Plan)),
        (Rule::PlanCanceled,       auto(), State::Planning(STOPPING),     plan(Changes, false),                         State::Canceled(Stage::Plan)),
        (Rule::PlanCanceled,       person, State::Planning(QUEUED),       Event::Cancel,                                State::Canceled(Stage::Plan)),
        (Rule::PlanEmpty,          auto(), State::Planning(EXECUTING),    plan(NoChanges, true),                        State::NoChanges),
        (Rule::PlanEmpty,          auto(), State::Planning(EXECUTING),    plan(NoChanges, false),                       State::NoChanges),
        (Rule::PolicyCheckDue,     auto(), State::Planning(EXECUTING),    plan(Changes, true),                          State::PolicyCheck(RUNNING)),
        (Rule::PlanAutoApplied,    auto(), State::Planning(EXECUTING),    plan(Changes, false),                         State::Applying(QUEUED)),
        (Rule::ConfirmationDue,    person, State::Planning(EXECUTING),    plan(Changes, false),                         State::NeedsConfirmation),
        (Rule::PlanConfirmed,      person, State::NeedsConfirmation,      Event::Confirm,                               State::Applying(QUEUED)),
        (Rule::PlanDiscarded,      person, State::NeedsConfirmation,      Event::Discard,                               State::Discarded(Stage::Plan)),
        (Rule::PolicyHardFailed,   person, State::PolicyCheck(RUNNING),   Event::PolicyCheckEnded(PolicyOutcome::HardFailed), State::PlanErrored(Stage::PolicyCheck)),
        (Rule::OverrideDue,        auto(), State::PolicyCheck(RUNNING),   Event::PolicyCheckEnded(PolicyOutcome::SoftFailed), State::PolicyOverride),
        (Rule::Overridden,         person, State::PolicyOverride,         Event::Override,                              State::PolicyChecked),
        (Rule::OverrideDeclined,   person, State::PolicyOverride,         Event::Discard,                               State::Discarded(Stage::Plan)),
        (Rule::PolicyPassed,       person, State::PolicyCheck(RUNNING),   Event::PolicyCheckEnded(PolicyOutcome::Passed), State::PolicyChecked),
        (Rule::CheckedAutoApplied, auto(), State::PolicyChecked,          Event::AutoApply,                             State::Applying(QUEUED)),
        (Rule::CheckedDecided,     person, State::PolicyChecked,          Event::Confirm,                               State::Applying(QUEUED)),
        (Rule::CheckedDecided,     person, State::PolicyChecked,          Event::Discard,                               State::Discarded(Stage::Plan)),
        (Rule::ApplySucceeded,     person, State::Applying(EXECUTING),    Event::ApplyEnded(ApplyOutcome::Succeeded),   State::Applied),
        (Rule::ApplySucceeded,     person, State::Applying(STOPPING),     Event::ApplyEnded(ApplyOutcome::Succeeded),   State::Applied),
        (Rule::ApplyFailed,        person, State::Applying(EXECUTING),    Event::ApplyEnded(ApplyOutcome::Failed),      State::ApplyErrored),
        (Rule::ApplyCanceled,      person, State::Applying(STOPPING),     Event::ApplyEnded(ApplyOutcome::Failed),      State::Canceled(Stage::Apply)),
        (Rule::ApplyCanceled,      person, State::Applying(QUEUED),       Event::Cancel,                                State::Canceled(Stage::Apply)),
    ];
    for (rule, facts, from, event, to) in rows {
        let transition = step(from, facts, event).unwrap_or_else(|illegal| panic!("{rule:?}: {illegal}"));
        assert_eq!((transition.rule, transition.to), (rule, to), "{rule:?}");
    }
    let shown: BTreeSet<Rule> = rows.iter().map(|row| row.0).collect();
    assert_eq!(shown.len(), 20, "a row of the table is missing here");
}

#[test]
#[rustfmt::skip]
fn run_task_transitions_match_table() {
    use TaskStage::{PostApply, PostPlan, PreApply, PrePlan};
    let asks = Facts { tasks: TaskStages::ALL, ..Facts::default() };
    let auto = Facts { tasks: TaskStages::ALL, ..auto() };
    let ended = |stage, passed, policies| Event::TasksEnded { stage, passed, policies };
    let changes = plan(PlanOutcome::Changes, false);
    let rows = [
        (asks, State::Pending,              Event::Start,                 Rule::Started,            State::Tasks(PrePlan)),
        (asks, State::Tasks(PrePlan),       ended(PrePlan, true, false),  Rule::TasksPassed,        State::Planning(QUEUED)),
        (asks, State::Tasks(PrePlan),       ended(PrePlan, false, false), Rule::TasksFailed,        State::PlanErrored(Stage::Pending)),
        (asks, State::Planning(EXECUTING),  changes,                      Rule::TasksDue,           State::Tasks(PostPlan)),
        (asks, State::Planning(EXECUTING),  plan(PlanOutcome::NoChanges, true), Rule::PlanEmpty,          State::NoChanges),
        (asks, State::Tasks(PostPlan),      ended(PostPlan, true, true),  Rule::PolicyCheckDue,     State::PolicyCheck(RUNNING)),
        (asks, State::Tasks(PostPlan),      ended(PostPlan, true, false), Rule::ConfirmationDue,    State::NeedsConfirmation),
        (auto, State::Tasks(PostPlan),      ended(PostPlan, true, false), Rule::PlanAutoApplied,    State::Tasks(PreApply)),
        (asks, State::Tasks(PostPlan),      ended(PostPlan, false, true), Rule::TasksFailed,        State::PlanErrored(Stage::Tasks)),
        (asks, State::NeedsConfirmation,    Event::Confirm,               Rule::PlanConfirmed,      State::Tasks(PreApply)),
        (auto, State::PolicyChecked,        Event::AutoApply,             Rule::CheckedAutoApplied, State::Tasks(PreApply)),
        (asks, State::PolicyChecked,        Event::Confirm,               Rule::CheckedDecided,     State::Tasks(PreApply)),
        (asks, State::Tasks(PreApply),      ended(PreApply, true, false), Rule::TasksPassed,        State::Applying(QUEUED)),
        (asks, State::Tasks(PreApply),      ended(PreApply, false, false), Rule::TasksFailed,        State::PlanErrored(Stage::Apply)),
        (asks, State::Applying(EXECUTING),  Event::ApplyEnded(ApplyOutcome::Succeeded), Rule::ApplySucceeded,     State::Tasks(PostApply)),
        (asks, State::Applying(EXECUTING),  Event::ApplyEnded(ApplyOutcome::Failed),    Rule::ApplyFailed,        State::ApplyErrored),
        (asks, State::Tasks(PostApply),     ended(PostApply, false, false), Rule::TasksPassed,        State::Applied),
        (asks, State::Tasks(PostApply),     Event::Cancel,                Rule::TasksPassed,        State::Applied),
        (asks, State::Tasks(PostPlan),      Event::Cancel,                Rule::CanceledAtRest,     State::Canceled(Stage::Tasks)),
    ];
    for (facts, from, event, rule, to) in rows {
        let transition = step(from, facts, event).unwrap_or_else(|illegal| panic!("{from:?}: {illegal}"));
        assert_eq!((transition.rule, transition.to), (rule, to), "{from:?} {event:?}");
    }
    // A result for another task stage does not advance the run.
    assert!(step(State::Tasks(PreApply), auto, ended(PostPlan, true, false)).is_err());
}

/// Snapshots every legal state and event pair for a run without auto-apply. All other pairs are rejected.
#[test]
fn unlisted_transitions_are_rejected() {
    let mut legal = String::new();
    for state in State::all() {
        for event in Event::all() {
            match step(state, Facts::default(), event) {
                Ok(t) => {
                    legal += &format!(
                        "{:<28}{:<62}{:<22}{}\n",
                        state.as_str(),
                        format!("{event:?}"),
                        t.rule.stored_name(),
                        t.to.as_str()
                    )
                }
                Err(illegal) => {
                    assert_eq!((illegal.state, illegal.event), (state, event));
                    assert!(!illegal.to_string().is_empty());
                }
            }
        }
    }
    insta::assert_snapshot!(legal);
}

#[test]
fn plan_only_run_ends_without_apply() {
    let facts = Facts { plan_only: true, allow_empty_apply: true, ..auto() };
    let after = |state, event| step(state, facts, event).map(|t| t.to);
    let planning = State::Planning(EXECUTING);
    assert_eq!(after(planning, plan(PlanOutcome::Changes, false)), Ok(State::PlannedAndFinished));
    assert_eq!(after(planning, plan(PlanOutcome::NoChanges, true)), Ok(State::NoChanges));
    assert_eq!(after(planning, plan(PlanOutcome::Changes, true)), Ok(State::PolicyCheck(RUNNING)));
    let checked = |outcome| after(State::PolicyCheck(RUNNING), Event::PolicyCheckEnded(outcome));
    assert_eq!(checked(PolicyOutcome::Passed), Ok(State::PlannedAndFinished));
    assert_eq!(checked(PolicyOutcome::SoftFailed), Ok(State::PolicySoftFailed));
    assert_eq!(checked(PolicyOutcome::HardFailed), Ok(State::PlanErrored(Stage::PolicyCheck)));
}

#[test]
fn saved_plan_never_auto_applies() {
    let facts = Facts { save_plan: true, ..auto() };
    let after = |state, event| step(state, facts, event).map(|t| (t.rule, t.to));
    let saved = Ok((Rule::PlanSaved, State::PlannedAndSaved));
    assert_eq!(after(State::Planning(EXECUTING), plan(PlanOutcome::Changes, false)), saved);
    let passed = Event::PolicyCheckEnded(PolicyOutcome::Passed);
    assert_eq!(after(State::PolicyCheck(RUNNING), passed), saved);
    assert_eq!(after(State::PolicyOverride, Event::Override), saved);
    assert_eq!(due(State::PlannedAndSaved, facts), None);
    let confirmed = Ok((Rule::SavedPlanConfirmed, State::Applying(QUEUED)));
    assert_eq!(after(State::PlannedAndSaved, Event::Confirm), confirmed);
    let discarded = Ok((Rule::PlanDiscarded, State::Discarded(Stage::Plan)));
    assert_eq!(after(State::PlannedAndSaved, Event::Discard), discarded);
    for state in State::all() {
        let queued =
            matches!(state, State::Applying(_) | State::Tasks(TaskStage::PreApply | TaskStage::PostApply));
        assert_eq!(facts.bypasses_queue(state), !queued, "{state:?}");
    }
}

#[test]
fn allow_empty_apply_continues_empty_plan() {
    let facts = Facts { allow_empty_apply: true, ..Facts::default() };
    let after = |policies| {
        step(State::Planning(EXECUTING), facts, plan(PlanOutcome::NoChanges, policies)).unwrap().to
    };
    assert_eq!(after(false), State::NeedsConfirmation);
    assert_eq!(after(true), State::PolicyCheck(RUNNING));
}

#[test]
fn cancel_interrupts_and_force_cancel_kills() {
    let applying = State::Applying(EXECUTING);
    let canceled = step(applying, Facts::default(), Event::Cancel).unwrap();
    let wanted = |state| due(state, Facts::default());
    assert_eq!(wanted(canceled.to), Some(Due::Execute(Stage::Apply, Execution::Canceling)));
    let too_early = step(canceled.to, Facts::default(), Event::ForceCancel { cool_off_over: false });
    assert!(too_early.unwrap_err().to_string().contains("force-cancel-available-at"));
    let forced = step(canceled.to, Facts::default(), Event::ForceCancel { cool_off_over: true }).unwrap();
    assert_eq!(wanted(forced.to), Some(Due::Execute(Stage::Apply, Execution::ForceCanceling)));
    assert!(step(applying, Facts::default(), Event::ForceCancel { cool_off_over: true }).is_err());
}

#[test]
fn destroy_plan_ignores_auto_apply_setting() {
    let facts = Facts { destroy: true, ..auto() };
    let planned = step(State::Planning(EXECUTING), facts, plan(PlanOutcome::Changes, false)).unwrap();
    assert_eq!((planned.rule, planned.to), (Rule::ConfirmationDue, State::NeedsConfirmation));
    assert!(step(State::PolicyChecked, facts, Event::AutoApply).is_err());
}

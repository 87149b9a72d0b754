//! The transition table, and the work that each state requires.

use crate::{
    ApplyOutcome, Event, Execution, Facts, PlanOutcome, PolicyOutcome, Stage, State, TaskStage, Work,
};

/// The row of the transition table that a change of state belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[rustfmt::skip]
pub enum Rule {
    /// Pending → Planning: first in its queue, unlocked workspace, free slot.
    Started,
    /// Pending → Discarded or Canceled: before it started.
    EndedBeforeStart,
    /// Planning → Plan Errored.
    PlanFailed,
    /// Planning → Canceled.
    PlanCanceled,
    /// Planning → No Changes.
    PlanEmpty,
    /// Planning → Policy Check.
    PolicyCheckDue,
    /// Planning → Applying, by auto-apply.
    PlanAutoApplied,
    /// Planning → Needs Confirmation.
    ConfirmationDue,
    /// Needs Confirmation → Applying.
    PlanConfirmed,
    /// Needs Confirmation → Discarded.
    PlanDiscarded,
    /// Policy Check → Plan Errored.
    PolicyHardFailed,
    /// Policy Check → Policy Override.
    OverrideDue,
    /// Policy Override → Policy Checked.
    Overridden,
    /// Policy Override → Discarded.
    OverrideDeclined,
    /// Policy Check → Policy Checked.
    PolicyPassed,
    /// Policy Checked → Applying, by auto-apply.
    CheckedAutoApplied,
    /// Policy Checked → Applying or Discarded, by a user.
    CheckedDecided,
    /// Applying → Applied.
    ApplySucceeded,
    /// Applying → Apply Errored.
    ApplyFailed,
    /// Applying → Canceled.
    ApplyCanceled,
    /// A stage leaves its queue: recorded before anything is started.
    Launched,
    /// The configuration of a plan was fetched.
    Fetched,
    /// A cancel was requested, and the execution has not stopped yet.
    CancelRequested,
    /// A force-cancel was requested, and the process tree has not exited yet.
    ForceCancelRequested,
    /// A plan-only run finishes after its last check: Planned and Finished, or Policy Soft Failed.
    PlanOnlyEnded,
    /// The policy check was canceled.
    PolicyCheckCanceled,
    /// A run was canceled while waiting for a user or for post-plan tasks.
    CanceledAtRest,
    /// Planning, Policy Check or Policy Override → Planned and Saved.
    PlanSaved,
    /// Planned and Saved → Applying: the workspace is free, and its state is unchanged since the plan.
    SavedPlanConfirmed,
    /// Planning → Post-plan Tasks.
    TasksDue,
    /// Run tasks allowed the run to continue.
    TasksPassed,
    /// A mandatory run task failed or timed out: Plan Errored.
    TasksFailed,
}

impl Rule {
    /// Every rule. A test in `store` checks this list against the table.
    #[rustfmt::skip]
    pub const ALL: [Self; 32] = [
        Self::Started, Self::EndedBeforeStart, Self::PlanFailed, Self::PlanCanceled, Self::PlanEmpty,
        Self::PolicyCheckDue, Self::PlanAutoApplied, Self::ConfirmationDue, Self::PlanConfirmed, Self::PlanDiscarded,
        Self::PolicyHardFailed, Self::OverrideDue, Self::Overridden, Self::OverrideDeclined, Self::PolicyPassed,
        Self::CheckedAutoApplied, Self::CheckedDecided, Self::ApplySucceeded, Self::ApplyFailed, Self::ApplyCanceled,
        Self::Launched, Self::Fetched, Self::CancelRequested, Self::ForceCancelRequested, Self::PlanOnlyEnded,
        Self::PolicyCheckCanceled, Self::CanceledAtRest, Self::PlanSaved, Self::SavedPlanConfirmed, Self::TasksDue,
        Self::TasksPassed, Self::TasksFailed,
    ];

    /// The name in the journal. Stored data depends on it.
    pub const fn stored_name(self) -> &'static str {
        match self {
            Self::Started => "T1",
            Self::EndedBeforeStart => "T2",
            Self::PlanFailed => "T3",
            Self::PlanCanceled => "T4",
            Self::PlanEmpty => "T5",
            Self::PolicyCheckDue => "T6",
            Self::PlanAutoApplied => "T7",
            Self::ConfirmationDue => "T8",
            Self::PlanConfirmed => "T9",
            Self::PlanDiscarded => "T10",
            Self::PolicyHardFailed => "T11",
            Self::OverrideDue => "T12",
            Self::Overridden => "T13",
            Self::OverrideDeclined => "T14",
            Self::PolicyPassed => "T15",
            Self::CheckedAutoApplied => "T16",
            Self::CheckedDecided => "T17",
            Self::ApplySucceeded => "T18",
            Self::ApplyFailed => "T19",
            Self::ApplyCanceled => "T20",
            Self::Launched => "Launched",
            Self::Fetched => "Fetched",
            Self::CancelRequested => "CancelRequested",
            Self::ForceCancelRequested => "ForceCancelRequested",
            Self::PlanOnlyEnded => "PlanOnlyEnded",
            Self::PolicyCheckCanceled => "PolicyCheckCanceled",
            Self::CanceledAtRest => "CanceledAtRest",
            Self::PlanSaved => "PlanSaved",
            Self::SavedPlanConfirmed => "SavedPlanConfirmed",
            Self::TasksDue => "TasksDue",
            Self::TasksPassed => "TasksPassed",
            Self::TasksFailed => "TasksFailed",
        }
    }
}

/// The work that a run's state requires. Performing it must be idempotent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Due {
    /// Wait for earlier runs, a lock or a slot. The workspace actor handles this.
    WaitInQueue,
    /// Launch the stage, forward any cancel request, and record the outcome.
    Execute(Stage, Execution),
    /// Call the run tasks, and record their results.
    RunTasks(TaskStage),
    /// Record [`Event::AutoApply`].
    AutoApply,
    /// Clean up after the finished run.
    CleanUp,
}

/// A legal change of state. Only [`step`](fn@step) can construct one:
///
/// ```
/// use lifecycle::{Event, Facts, Rule, State, Transition, step};
///
/// let transition: Transition = step(State::Pending, Facts::default(), Event::Discard)?;
/// assert_eq!(transition.rule, Rule::EndedBeforeStart);
/// # Ok::<(), lifecycle::Illegal>(())
/// ```
///
/// ```compile_fail,E0639
/// use lifecycle::{Event, Facts, Rule, State, Transition, step};
///
/// let transition: Transition = Transition { to: State::Applied, rule: Rule::ApplySucceeded };
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[must_use = "a transition that is not recorded did not happen"]
pub struct Transition {
    /// The new state.
    pub to: State,
    /// The row of the table that allows it.
    pub rule: Rule,
}

/// The event may not happen in this state; nothing changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.reason())]
pub struct Illegal {
    /// The state the run is in.
    pub state: State,
    /// The rejected event.
    pub event: Event,
}

impl Illegal {
    /// Builds the error message, with a suggested fix if there is one.
    fn reason(&self) -> String {
        let name = self.state.name();
        match (self.event, self.state) {
            (Event::Override, State::PlanErrored(Stage::PolicyCheck)) => {
                "a hard-mandatory failure cannot be overridden: change the code or the policy, and start a new run"
                    .to_owned()
            }
            (event, state) if state.is_final() => {
                format!("{} is not possible: the run has finished ({name})", event.name())
            }
            (Event::Cancel, State::Planning(_) | State::PolicyCheck(_) | State::Applying(_)) => {
                "the run is being canceled already; force-cancel kills its processes".to_owned()
            }
            (Event::ForceCancel { cool_off_over: false }, state) if state.execution().is_some() => {
                "force-cancel is possible only some time after a cancel: see force-cancel-available-at"
                    .to_owned()
            }
            (Event::ForceCancel { .. }, _) => {
                format!("force-cancel is not possible in {name}: cancel the run first")
            }
            (Event::Confirm, State::PolicyOverride) => {
                "confirm is not possible in Policy Override: a member of the owners team has to override first"
                    .to_owned()
            }
            (Event::Confirm, State::Pending | State::Planning(_) | State::Tasks(_) | State::PolicyCheck(_)) => {
                format!("there is nothing to confirm yet: the run is in {name}; wait until it needs confirmation")
            }
            (Event::Discard, State::Planning(_) | State::PolicyCheck(_) | State::Applying(_)) => {
                format!("discard is not possible in {name}: cancel the run instead")
            }
            (event, _) => format!("{} is not possible in {name}", event.name()),
        }
    }
}

/// Returns the work that `state` requires, or `None` while the run awaits a user. Level-triggered: the run's history is
/// irrelevant.
pub const fn due(state: State, facts: Facts) -> Option<Due> {
    match state {
        State::Pending | State::Planning(Work::Queued) | State::Applying(Work::Queued) => {
            Some(Due::WaitInQueue)
        }
        State::Planning(Work::Executing(requested)) => Some(Due::Execute(Stage::Plan, requested)),
        State::PolicyCheck(requested) => Some(Due::Execute(Stage::PolicyCheck, requested)),
        State::Applying(Work::Executing(requested)) => Some(Due::Execute(Stage::Apply, requested)),
        State::Tasks(stage) => Some(Due::RunTasks(stage)),
        State::PolicyChecked if facts.can_be_auto_applied() => Some(Due::AutoApply),
        State::NeedsConfirmation | State::PolicyOverride | State::PolicyChecked | State::PlannedAndSaved => {
            None
        }
        State::Applied
        | State::NoChanges
        | State::PlannedAndFinished
        | State::PolicySoftFailed
        | State::PlanErrored(_)
        | State::ApplyErrored
        | State::Discarded(_)
        | State::Canceled(_) => Some(Due::CleanUp),
    }
}

/// Applies `event` to `state`. This is the only way to change a run's state.
///
/// # Errors
/// [`Illegal`] if the event is not allowed in this state, which the API reports as 409.
pub fn step(state: State, facts: Facts, event: Event) -> Result<Transition, Illegal> {
    let (rule, to) = row(state, facts, event).ok_or(Illegal { state, event })?;
    Ok(Transition { to, rule })
}

/// The transition table. Returns `None` for an illegal event.
#[rustfmt::skip]
fn row(state: State, facts: Facts, event: Event) -> Option<(Rule, State)> {
    use Event::{ApplyEnded, AutoApply, Cancel, Confirm, Discard, Fetched, ForceCancel, Launch, Override, PlanEnded, PolicyCheckEnded, Start, TasksEnded};
    use Execution::{Canceling, ForceCanceling, Running};
    use Rule::{ApplyCanceled, ApplyFailed, ApplySucceeded, CancelRequested, CanceledAtRest, CheckedAutoApplied, CheckedDecided,
        EndedBeforeStart, ForceCancelRequested, Launched, Overridden, OverrideDeclined, OverrideDue, PlanCanceled,
        PlanConfirmed, PlanDiscarded, PlanOnlyEnded, PlanSaved, PolicyCheckCanceled, PolicyHardFailed, PolicyPassed,
        SavedPlanConfirmed, Started, TasksFailed, TasksPassed};
    use State::{Applied, ApplyErrored, Applying, Canceled, Discarded, NeedsConfirmation, NoChanges, Pending, PlanErrored,
        PlannedAndFinished, PlannedAndSaved, Planning, PolicyCheck, PolicyChecked, PolicyOverride, PolicySoftFailed, Tasks};
    use TaskStage::{PostApply, PostPlan, PreApply, PrePlan};
    use Work::{Executing, Queued};

    let stopping = |e: Execution| e != Running;
    // Pre-apply run tasks go first, if there are any.
    let to_apply = if facts.tasks.has(PreApply) { Tasks(PreApply) } else { Applying(Queued) };

    Some(match (state, event) {
        // 1 Pending
        (Pending, Start) if facts.tasks.has(PrePlan) && !facts.fetches
                                                           => (Started, Tasks(PrePlan)),
        (Pending, Start)                                   => (Started, Planning(Queued)),
        (Tasks(PrePlan), TasksEnded { stage: PrePlan, passed: true, .. })  => (TasksPassed, Planning(Queued)),
        (Tasks(PrePlan), TasksEnded { stage: PrePlan, passed: false, .. }) => (TasksFailed, PlanErrored(Stage::Pending)),
        (Tasks(PrePlan), Cancel)                           => (EndedBeforeStart, Canceled(Stage::Pending)),
        (Pending, Discard)                                 => (EndedBeforeStart, Discarded(Stage::Pending)),
        (Pending, Cancel)                                  => (EndedBeforeStart, Canceled(Stage::Pending)),

        // 2 Plan
        (Planning(Queued), Launch)                         => (Launched, Planning(Executing(Running))),
        // Pre-plan tasks need the configuration, so it is fetched first.
        (Planning(Executing(Running)), Fetched) if facts.fetches && facts.tasks.has(PrePlan)
                                                           => (Rule::Fetched, Tasks(PrePlan)),
        (Planning(Executing(Running)), Fetched) if facts.fetches && facts.on_agent
                                                           => (Rule::Fetched, Planning(Queued)),
        (Planning(Executing(Running)), Fetched) if facts.fetches
                                                           => (Rule::Fetched, Planning(Executing(Running))),
        (Planning(Queued), Cancel)                         => (PlanCanceled, Canceled(Stage::Plan)),
        (Planning(Executing(Running)), Cancel)             => (CancelRequested, Planning(Executing(Canceling))),
        (Planning(Executing(e)), PlanEnded { .. }) if stopping(e)
                                                           => (PlanCanceled, Canceled(Stage::Plan)),
        (Planning(Executing(_)), PlanEnded { outcome, policies }) => after_plan(outcome, policies, facts),
        (Tasks(PostPlan), TasksEnded { stage: PostPlan, passed: true, policies }) => after_tasks(policies, facts),
        (Tasks(PostPlan), TasksEnded { stage: PostPlan, passed: false, .. }) => (TasksFailed, PlanErrored(Stage::Tasks)),
        (Tasks(PostPlan), Cancel)                          => (CanceledAtRest, Canceled(Stage::Tasks)),
        (NeedsConfirmation, Confirm)                       => (PlanConfirmed, to_apply),
        (NeedsConfirmation | PlannedAndSaved, Discard)     => (PlanDiscarded, Discarded(Stage::Plan)),
        (PlannedAndSaved, Confirm)                         => (SavedPlanConfirmed, to_apply),

        // 3 Policy check
        (PolicyCheck(Running), Cancel)                     => (CancelRequested, PolicyCheck(Canceling)),
        (PolicyCheck(e), PolicyCheckEnded(_)) if stopping(e)
                                                           => (PolicyCheckCanceled, Canceled(Stage::PolicyCheck)),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::HardFailed)) => (PolicyHardFailed, PlanErrored(Stage::PolicyCheck)),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::SoftFailed)) if facts.plan_only
                                                           => (PlanOnlyEnded, PolicySoftFailed),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::SoftFailed)) => (OverrideDue, PolicyOverride),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::Passed)) if facts.plan_only
                                                           => (PlanOnlyEnded, PlannedAndFinished),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::Passed)) if facts.save_plan
                                                           => (PlanSaved, PlannedAndSaved),
        (PolicyCheck(_), PolicyCheckEnded(PolicyOutcome::Passed)) => (PolicyPassed, PolicyChecked),
        (PolicyOverride, Override) if facts.save_plan      => (PlanSaved, PlannedAndSaved),
        (PolicyOverride, Override)                         => (Overridden, PolicyChecked),
        (PolicyOverride, Discard)                          => (OverrideDeclined, Discarded(Stage::Plan)),
        (PolicyChecked, AutoApply) if facts.can_be_auto_applied()
                                                           => (CheckedAutoApplied, to_apply),
        (PolicyChecked, Confirm)                           => (CheckedDecided, to_apply),
        (PolicyChecked, Discard)                           => (CheckedDecided, Discarded(Stage::Plan)),

        // 4 Apply
        (Tasks(PreApply), TasksEnded { stage: PreApply, passed: true, .. }) => (TasksPassed, Applying(Queued)),
        (Tasks(PreApply), TasksEnded { stage: PreApply, passed: false, .. }) => (TasksFailed, PlanErrored(Stage::Apply)),
        (Tasks(PreApply), Cancel)                          => (ApplyCanceled, Canceled(Stage::Apply)),
        (Applying(Queued), Launch)                         => (Launched, Applying(Executing(Running))),
        (Applying(Queued), Cancel)                         => (ApplyCanceled, Canceled(Stage::Apply)),
        (Applying(Executing(Running)), Cancel)             => (CancelRequested, Applying(Executing(Canceling))),
        // An apply that succeeds before the interrupt takes effect counts as applied.
        (Applying(Executing(_)), ApplyEnded(ApplyOutcome::Succeeded)) if facts.tasks.has(PostApply)
                                                           => (ApplySucceeded, Tasks(PostApply)),
        (Applying(Executing(_)), ApplyEnded(ApplyOutcome::Succeeded)) => (ApplySucceeded, Applied),
        // Neither a failed task nor a cancel can undo the apply.
        (Tasks(PostApply), TasksEnded { stage: PostApply, .. } | Cancel)     => (TasksPassed, Applied),
        (Applying(Executing(e)), ApplyEnded(ApplyOutcome::Failed)) if stopping(e)
                                                           => (ApplyCanceled, Canceled(Stage::Apply)),
        (Applying(Executing(_)), ApplyEnded(ApplyOutcome::Failed)) => (ApplyFailed, ApplyErrored),

        // In any stage.
        (Planning(Executing(Canceling)), ForceCancel { cool_off_over: true }) => (ForceCancelRequested, Planning(Executing(ForceCanceling))),
        (PolicyCheck(Canceling), ForceCancel { cool_off_over: true })         => (ForceCancelRequested, PolicyCheck(ForceCanceling)),
        (Applying(Executing(Canceling)), ForceCancel { cool_off_over: true }) => (ForceCancelRequested, Applying(Executing(ForceCanceling))),
        // Only the apply remained.
        (NeedsConfirmation | PlannedAndSaved, Cancel)      => (CanceledAtRest, Canceled(Stage::Apply)),
        (PolicyOverride | PolicyChecked, Cancel)           => (CanceledAtRest, Canceled(Stage::PolicyCheck)),

        (Applied | NoChanges | PlannedAndFinished | PolicySoftFailed | PlanErrored(_) | ApplyErrored | Discarded(_) | Canceled(_), _)
        | (_, Start | Launch | Fetched | PlanEnded { .. } | TasksEnded { .. } | PolicyCheckEnded(_) | ApplyEnded(_) | AutoApply)
        | (_, Confirm | Discard | Override | Cancel | ForceCancel { .. }) => return None,
    })
}

/// Returns the transition after a plan that was not canceled.
fn after_plan(outcome: PlanOutcome, policies: bool, facts: Facts) -> (Rule, State) {
    match outcome {
        PlanOutcome::Failed => (Rule::PlanFailed, State::PlanErrored(Stage::Plan)),
        PlanOutcome::NoChanges if facts.plan_only || !facts.allow_empty_apply => {
            (Rule::PlanEmpty, State::NoChanges)
        }
        PlanOutcome::NoChanges | PlanOutcome::Changes if facts.tasks.has(TaskStage::PostPlan) => {
            (Rule::TasksDue, State::Tasks(TaskStage::PostPlan))
        }
        PlanOutcome::NoChanges | PlanOutcome::Changes => after_tasks(policies, facts),
    }
}

/// Returns the transition once a plan has passed its post-plan tasks.
fn after_tasks(policies: bool, facts: Facts) -> (Rule, State) {
    match (policies, facts.plan_only) {
        (true, _) => (Rule::PolicyCheckDue, State::PolicyCheck(Execution::Running)),
        (false, true) => (Rule::PlanOnlyEnded, State::PlannedAndFinished),
        (false, false) if facts.save_plan => (Rule::PlanSaved, State::PlannedAndSaved),
        (false, false) if facts.can_be_auto_applied() && facts.tasks.has(TaskStage::PreApply) => {
            (Rule::PlanAutoApplied, State::Tasks(TaskStage::PreApply))
        }
        (false, false) if facts.can_be_auto_applied() => {
            (Rule::PlanAutoApplied, State::Applying(Work::Queued))
        }
        (false, false) => (Rule::ConfirmationDue, State::NeedsConfirmation),
    }
}

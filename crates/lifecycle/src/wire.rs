//! The status strings of the Terraform Enterprise API for each state (docs/internals/client-quirks.md, "Run status").
//!
//! Plan, apply and policy check have no state of their own: theirs follows from the run's, so they can
//! never disagree with it.

use crate::{Execution, Stage, State, TaskStage, Work};

/// The run's `status`.
pub const fn run_status(state: State) -> &'static str {
    match state {
        State::Pending => "pending",
        State::Planning(Work::Queued) => "plan_queued",
        State::Planning(Work::Executing(_)) => "planning",
        State::Tasks(TaskStage::PrePlan) => "pre_plan_running",
        State::Tasks(TaskStage::PostPlan) => "post_plan_running",
        State::Tasks(TaskStage::PreApply) => "pre_apply_running",
        State::Tasks(TaskStage::PostApply) => "post_apply_running",
        State::NeedsConfirmation => "planned",
        State::PolicyCheck(_) => "policy_checking",
        State::PolicyOverride => "policy_override",
        State::PolicyChecked => "policy_checked",
        State::PlannedAndSaved => "planned_and_saved",
        State::Applying(Work::Queued) => "apply_queued",
        State::Applying(Work::Executing(_)) => "applying",
        State::Applied => "applied",
        State::NoChanges | State::PlannedAndFinished => "planned_and_finished",
        State::PolicySoftFailed => "policy_soft_failed",
        State::PlanErrored(_) | State::ApplyErrored => "errored",
        State::Discarded(_) => "discarded",
        State::Canceled(_) => "canceled",
    }
}

/// Returns the states with this API status; empty for a status that is never emitted.
///
/// Accepts `force_canceled` as an alias of `canceled`, and `confirmed` as an alias of `apply_queued`.
pub fn states_with_status(status: &str) -> Vec<State> {
    let status = match status {
        "force_canceled" => "canceled",
        "confirmed" => "apply_queued",
        other => other,
    };
    State::all().into_iter().filter(|state| run_status(*state) == status).collect()
}

/// The plan's `status`.
pub const fn plan_status(state: State) -> &'static str {
    match state {
        State::Pending | State::Tasks(TaskStage::PrePlan) => "pending",
        State::Planning(Work::Queued) => "queued",
        State::Planning(Work::Executing(_)) => "running",
        State::PlanErrored(Stage::Plan) => "errored",
        State::Canceled(Stage::Plan) => "canceled",
        State::Canceled(Stage::Pending)
        | State::Discarded(Stage::Pending)
        | State::PlanErrored(Stage::Pending) => "unreachable",
        _ => "finished",
    }
}

/// The apply's `status`.
pub const fn apply_status(state: State) -> &'static str {
    match state {
        State::Applying(Work::Queued) => "queued",
        State::Applying(Work::Executing(_)) => "running",
        State::Applied | State::Tasks(TaskStage::PostApply) => "finished",
        State::ApplyErrored => "errored",
        State::Canceled(Stage::Apply) => "canceled",
        _ if state.is_final() => "unreachable",
        _ => "pending",
    }
}

/// The policy check's `status`. `outcome` comes from its report, if there is one.
pub const fn policy_check_status(state: State, outcome: Option<crate::PolicyOutcome>) -> &'static str {
    use crate::PolicyOutcome::{HardFailed, Passed, SoftFailed};
    match (state, outcome) {
        (State::PolicyOverride | State::PolicySoftFailed, _) => "soft_failed",
        (State::PolicyCheck(_), _) => "pending",
        (State::Canceled(Stage::PolicyCheck), None) => "canceled",
        (State::PlanErrored(Stage::PolicyCheck), None) => "errored",
        (_, Some(HardFailed)) => "hard_failed",
        // The run ended without an override.
        (State::Discarded(_) | State::Canceled(Stage::PolicyCheck), Some(SoftFailed)) => "soft_failed",
        (_, Some(SoftFailed)) => "overridden",
        (_, Some(Passed)) => "passed",
        (_, None) if state.is_final() => "unreachable",
        (_, None) => "pending",
    }
}

/// The run's `actions`, regardless of the user's permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Actions {
    /// `is-cancelable`: the run is queued or executing. False while it awaits a user, as clients expect, although a
    /// cancel is still accepted then.
    pub is_cancelable: bool,
    /// `is-confirmable`.
    pub is_confirmable: bool,
    /// `is-discardable`. Discarding a queued apply cancels it.
    pub is_discardable: bool,
    /// `is-force-cancelable`: a cancel was requested, and the cool-off period has elapsed.
    pub is_force_cancelable: bool,
}

/// Returns the actions available in `state`. A test keeps this consistent with [`crate::step`].
pub fn actions(state: State, cool_off_over: bool) -> Actions {
    let canceling = matches!(state.execution(), Some((_, Execution::Canceling)));
    Actions {
        is_cancelable: match state {
            State::Pending | State::Planning(Work::Queued) | State::Applying(Work::Queued) => true,
            State::Tasks(_) => true,
            _ => matches!(state.execution(), Some((_, Execution::Running))),
        },
        is_confirmable: matches!(
            state,
            State::NeedsConfirmation | State::PolicyChecked | State::PlannedAndSaved
        ),
        is_discardable: is_discardable(state),
        is_force_cancelable: canceling && cool_off_over,
    }
}

/// The messages of runs that were queued without one: by Terraform, by the CLI, and by another API client.
pub const STOCK_MESSAGES: [&str; 3] =
    ["Queued manually using Terraform", "Queued manually via the CLI", "Queued manually via the API"];

/// The title of a run or a change with this message. A stock message says less than who queued it.
pub fn title(message: &str, created_by: &str) -> String {
    match message.trim().lines().next().unwrap_or_default().trim() {
        line if line.is_empty() || STOCK_MESSAGES.contains(&line) => format!("Run by {created_by}"),
        line => line.to_owned(),
    }
}

/// Whether a run in this state is stopped by a discard.
pub fn is_discardable(state: State) -> bool {
    state.has_waiting_plan() || state == State::Pending
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Event, Facts, step};

    #[test]
    fn run_status_maps_back_to_state() {
        for state in State::all() {
            assert!(states_with_status(run_status(state)).contains(&state));
        }
        assert!(states_with_status("cost_estimating").is_empty());
        assert_eq!(states_with_status("force_canceled"), states_with_status("canceled"));
    }

    #[test]
    fn offered_actions_are_legal() {
        for state in State::all() {
            for cool_off_over in [false, true] {
                let offered = actions(state, cool_off_over);
                let legal = |event| step(state, Facts::default(), event).is_ok();
                assert!(!offered.is_cancelable || legal(Event::Cancel), "{state:?}");
                assert_eq!(offered.is_confirmable, legal(Event::Confirm), "{state:?}");
                let discard = if state.is_apply_queued() { Event::Cancel } else { Event::Discard };
                assert_eq!(offered.is_discardable, legal(discard), "{state:?}");
                assert_eq!(
                    offered.is_force_cancelable,
                    legal(Event::ForceCancel { cool_off_over }),
                    "{state:?}"
                );
            }
        }
    }

    /// The table in docs/reference/api.md, "Plan, apply and policy check", on which the terraform CLI relies.
    #[test]
    fn plan_and_apply_agree_with_run() {
        let table = [
            (State::Pending, "pending", "pending", "pending"),
            (State::Planning(Work::Queued), "plan_queued", "queued", "pending"),
            (State::Planning(Work::Executing(Execution::Running)), "planning", "running", "pending"),
            (State::NeedsConfirmation, "planned", "finished", "pending"),
            (State::PolicyChecked, "policy_checked", "finished", "pending"),
            (State::PlannedAndSaved, "planned_and_saved", "finished", "pending"),
            (State::Applying(Work::Queued), "apply_queued", "finished", "queued"),
            (State::Applying(Work::Executing(Execution::Running)), "applying", "finished", "running"),
            (State::Applied, "applied", "finished", "finished"),
            (State::NoChanges, "planned_and_finished", "finished", "unreachable"),
            (State::PolicySoftFailed, "policy_soft_failed", "finished", "unreachable"),
            (State::Discarded(Stage::Plan), "discarded", "finished", "unreachable"),
            (State::Discarded(Stage::Pending), "discarded", "unreachable", "unreachable"),
            (State::PlanErrored(Stage::Plan), "errored", "errored", "unreachable"),
            (State::PlanErrored(Stage::PolicyCheck), "errored", "finished", "unreachable"),
            (State::ApplyErrored, "errored", "finished", "errored"),
            (State::Canceled(Stage::Pending), "canceled", "unreachable", "unreachable"),
            (State::Canceled(Stage::Plan), "canceled", "canceled", "unreachable"),
            (State::Canceled(Stage::PolicyCheck), "canceled", "finished", "unreachable"),
            (State::Canceled(Stage::Apply), "canceled", "finished", "canceled"),
        ];
        for (state, run, plan, apply) in table {
            assert_eq!(
                (run_status(state), plan_status(state), apply_status(state)),
                (run, plan, apply),
                "{state:?}"
            );
        }
    }
}

//! Run states and stages.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::TaskStage;

/// A phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// Queued behind other runs of its workspace.
    Pending,
    /// `terraform init`, `plan` and `show`.
    Plan,
    /// Post-plan run tasks.
    Tasks,
    /// Policy evaluation against the plan.
    PolicyCheck,
    /// `terraform apply` of the saved plan.
    Apply,
}

impl Stage {
    /// The stages that run in an executor, in order.
    pub const EXECUTED: [Self; 3] = [Self::Plan, Self::PolicyCheck, Self::Apply];

    /// The name in paths, records and the command line.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Plan => "plan",
            Self::Tasks => "tasks",
            Self::PolicyCheck => "policy-check",
            Self::Apply => "apply",
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The cancellation status of an execution that may have a live process.
///
/// The cancel request is part of the run's state, because a canceled apply and a failed apply both exit with 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Execution {
    /// In progress, with no cancel request.
    Running,
    /// Cancel requested: the process gets one interrupt and a grace period.
    Canceling,
    /// Force-cancel requested: the process tree is killed.
    ForceCanceling,
}

/// A stage that needs an execution slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Work {
    /// No process has started. This is guaranteed, because leaving this state is recorded before the launch.
    Queued,
    /// A process may have started.
    Executing(Execution),
}

/// The state of a run. Final states include the stage that the run ended in, which determines the plan and apply
/// statuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum State {
    /// Waiting in the workspace's queue.
    Pending,
    /// The plan is queued or in progress.
    Planning(Work),
    /// Waiting for run task results.
    Tasks(TaskStage),
    /// A plan with changes awaits confirmation, and no policies apply.
    NeedsConfirmation,
    /// Policies are being evaluated.
    PolicyCheck(Execution),
    /// A soft-mandatory policy failed, and the run awaits an override.
    PolicyOverride,
    /// Policies passed or were overridden.
    PolicyChecked,
    /// A saved plan awaits an apply or discard, without blocking the queue.
    PlannedAndSaved,
    /// The saved plan is being applied.
    Applying(Work),
    /// Final: `terraform apply` exited 0.
    Applied,
    /// Final: the plan changes nothing.
    NoChanges,
    /// Final: a plan-only run whose plan has changes.
    PlannedAndFinished,
    /// Final: a plan-only run failed a soft-mandatory policy.
    PolicySoftFailed,
    /// Final: the run failed before applying. The cause is the plan (`Plan`), a hard-mandatory policy (`PolicyCheck`),
    /// or a pre-plan (`Pending`), post-plan (`Tasks`) or pre-apply (`Apply`) run task.
    PlanErrored(Stage),
    /// Final: the apply failed.
    ApplyErrored,
    /// Final: the run was discarded while pending (`Pending`) or after the plan (`Plan`).
    Discarded(Stage),
    /// Final: the run was canceled in this stage. `Apply` includes runs with only the apply left; `PolicyCheck` is used
    /// only if a check started.
    Canceled(Stage),
}

impl State {
    /// Returns every state. A test checks this list against [`State::as_str`].
    pub fn all() -> Vec<Self> {
        use Execution::{Canceling, ForceCanceling, Running};
        use Stage::{Apply, Pending, Plan, PolicyCheck, Tasks};
        let executions = [Running, Canceling, ForceCanceling];
        let mut all = vec![Self::Pending, Self::Planning(Work::Queued)];
        all.extend(executions.map(|e| Self::Planning(Work::Executing(e))));
        all.extend(TaskStage::ALL.map(Self::Tasks));
        all.push(Self::NeedsConfirmation);
        all.extend(executions.map(Self::PolicyCheck));
        all.extend([Self::PolicyOverride, Self::PolicyChecked, Self::PlannedAndSaved]);
        all.push(Self::Applying(Work::Queued));
        all.extend(executions.map(|e| Self::Applying(Work::Executing(e))));
        all.extend([Self::Applied, Self::NoChanges, Self::PlannedAndFinished, Self::PolicySoftFailed]);
        all.extend([Pending, Plan, Tasks, PolicyCheck, Apply].map(Self::PlanErrored));
        all.push(Self::ApplyErrored);
        all.extend([Pending, Plan].map(Self::Discarded));
        all.extend([Pending, Plan, Tasks, PolicyCheck, Apply].map(Self::Canceled));
        all
    }

    /// The display name, used in the web UI, the CLI and logs.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pending => "Pending",
            Self::Planning(_) => "Planning",
            Self::Tasks(TaskStage::PrePlan) => "Pre-plan Tasks",
            Self::Tasks(TaskStage::PostPlan) => "Post-plan Tasks",
            Self::Tasks(TaskStage::PreApply) => "Pre-apply Tasks",
            Self::Tasks(TaskStage::PostApply) => "Post-apply Tasks",
            Self::NeedsConfirmation => "Needs Confirmation",
            Self::PolicyCheck(_) => "Policy Check",
            Self::PolicyOverride => "Policy Override",
            Self::PolicyChecked => "Policy Checked",
            Self::PlannedAndSaved => "Planned and Saved",
            Self::Applying(_) => "Applying",
            Self::Applied => "Applied",
            Self::NoChanges => "No Changes",
            Self::PlannedAndFinished => "Planned and Finished",
            Self::PolicySoftFailed => "Policy Soft Failed",
            Self::PlanErrored(_) => "Plan Errored",
            Self::ApplyErrored => "Apply Errored",
            Self::Discarded(_) => "Discarded",
            Self::Canceled(_) => "Canceled",
        }
    }

    /// Whether the run has finished, so that it cannot change and the next run may start.
    pub const fn is_final(self) -> bool {
        match self {
            Self::Pending
            | Self::Planning(_)
            | Self::Tasks(_)
            | Self::NeedsConfirmation
            | Self::PolicyCheck(_)
            | Self::PolicyOverride
            | Self::PolicyChecked
            | Self::PlannedAndSaved
            | Self::Applying(_) => false,
            Self::Applied
            | Self::NoChanges
            | Self::PlannedAndFinished
            | Self::PolicySoftFailed
            | Self::PlanErrored(_)
            | Self::ApplyErrored
            | Self::Discarded(_)
            | Self::Canceled(_) => true,
        }
    }

    /// The current or most recent stage.
    pub const fn stage(self) -> Stage {
        match self {
            Self::Pending | Self::Tasks(TaskStage::PrePlan) => Stage::Pending,
            Self::Tasks(TaskStage::PostPlan) => Stage::Tasks,
            Self::Tasks(TaskStage::PreApply | TaskStage::PostApply) => Stage::Apply,
            Self::Planning(_)
            | Self::NeedsConfirmation
            | Self::PlannedAndSaved
            | Self::NoChanges
            | Self::PlannedAndFinished => Stage::Plan,
            Self::PolicyCheck(_) | Self::PolicyOverride | Self::PolicyChecked | Self::PolicySoftFailed => {
                Stage::PolicyCheck
            }
            Self::Applying(_) | Self::Applied | Self::ApplyErrored => Stage::Apply,
            Self::PlanErrored(stage) | Self::Discarded(stage) | Self::Canceled(stage) => stage,
        }
    }

    /// Returns the stage and status of the execution that may currently have a process.
    pub const fn execution(self) -> Option<(Stage, Execution)> {
        match self {
            Self::Planning(Work::Executing(e)) => Some((Stage::Plan, e)),
            Self::PolicyCheck(e) => Some((Stage::PolicyCheck, e)),
            Self::Applying(Work::Executing(e)) => Some((Stage::Apply, e)),
            _ => None,
        }
    }

    /// Whether the run is waiting only for user action.
    ///
    /// Includes `PolicyChecked`, which an auto-applied run leaves automatically. [`due`](crate::due) distinguishes the
    /// two cases.
    pub const fn waits_for_person(self) -> bool {
        matches!(
            self,
            Self::NeedsConfirmation | Self::PolicyOverride | Self::PolicyChecked | Self::PlannedAndSaved
        )
    }

    /// Whether the run has a plan to apply, and Terraform has not started on it. Whatever ends such a plan does so in all these
    /// states.
    pub const fn has_waiting_plan(self) -> bool {
        self.waits_for_person() || self.is_apply_queued()
    }

    /// Whether the plan was confirmed or auto-applied, and its apply has not been launched.
    pub const fn is_apply_queued(self) -> bool {
        matches!(self, Self::Tasks(TaskStage::PreApply) | Self::Applying(Work::Queued))
    }

    /// Whether the plan has been approved, and the run has not finished.
    pub const fn is_in_apply_phase(self) -> bool {
        matches!(self, Self::Applying(_) | Self::Tasks(TaskStage::PreApply | TaskStage::PostApply))
    }

    /// The stable, unique name used in storage and parsed by [`FromStr`].
    pub const fn as_str(self) -> &'static str {
        use Execution::{Canceling, ForceCanceling, Running};
        use Work::{Executing, Queued};
        match self {
            Self::Pending => "pending",
            Self::Planning(Queued) => "planning:queued",
            Self::Planning(Executing(Running)) => "planning:running",
            Self::Planning(Executing(Canceling)) => "planning:canceling",
            Self::Planning(Executing(ForceCanceling)) => "planning:force-canceling",
            Self::Tasks(TaskStage::PrePlan) => "tasks:pre-plan",
            Self::Tasks(TaskStage::PostPlan) => "tasks:post-plan",
            Self::Tasks(TaskStage::PreApply) => "tasks:pre-apply",
            Self::Tasks(TaskStage::PostApply) => "tasks:post-apply",
            Self::NeedsConfirmation => "needs-confirmation",
            Self::PolicyCheck(Running) => "policy-check:running",
            Self::PolicyCheck(Canceling) => "policy-check:canceling",
            Self::PolicyCheck(ForceCanceling) => "policy-check:force-canceling",
            Self::PolicyOverride => "policy-override",
            Self::PolicyChecked => "policy-checked",
            Self::PlannedAndSaved => "planned-and-saved",
            Self::Applying(Queued) => "applying:queued",
            Self::Applying(Executing(Running)) => "applying:running",
            Self::Applying(Executing(Canceling)) => "applying:canceling",
            Self::Applying(Executing(ForceCanceling)) => "applying:force-canceling",
            Self::Applied => "applied",
            Self::NoChanges => "no-changes",
            Self::PlannedAndFinished => "planned-and-finished",
            Self::PolicySoftFailed => "policy-soft-failed",
            Self::PlanErrored(Stage::Pending) => "plan-errored:pending",
            Self::PlanErrored(Stage::Plan) => "plan-errored:plan",
            Self::PlanErrored(Stage::Tasks) => "plan-errored:tasks",
            Self::PlanErrored(Stage::PolicyCheck) => "plan-errored:policy-check",
            Self::PlanErrored(Stage::Apply) => "plan-errored:apply",
            Self::ApplyErrored => "apply-errored",
            Self::Discarded(Stage::Pending) => "discarded:pending",
            Self::Discarded(_) => "discarded:plan",
            Self::Canceled(Stage::Pending) => "canceled:pending",
            Self::Canceled(Stage::Plan) => "canceled:plan",
            Self::Canceled(Stage::Tasks) => "canceled:tasks",
            Self::Canceled(Stage::PolicyCheck) => "canceled:policy-check",
            Self::Canceled(Stage::Apply) => "canceled:apply",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A record names a state that this release does not know.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown run state {0:?}: the record was written by a newer release")]
pub struct UnknownState(pub String);

impl FromStr for State {
    type Err = UnknownState;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::all()
            .into_iter()
            .find(|state| state.as_str() == text)
            .ok_or_else(|| UnknownState(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_round_trips() {
        for state in State::all() {
            assert_eq!(state.as_str().parse(), Ok(state));
        }
    }

    #[test]
    fn unknown_state_fails_to_parse() {
        assert_eq!("assessing".parse::<State>(), Err(UnknownState("assessing".into())));
    }

    #[test]
    fn final_states_neither_execute_nor_wait() {
        for state in State::all().into_iter().filter(|s| s.is_final()) {
            assert!(state.execution().is_none() && !state.waits_for_person(), "{state:?}");
        }
    }
}

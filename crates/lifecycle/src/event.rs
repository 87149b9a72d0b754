//! The events that drive the run state machine.

use crate::TaskStage;

/// How the plan stage ended, read from exit status and plan file, never from a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PlanOutcome {
    /// A step failed, or the plan is marked as not applyable.
    Failed,
    /// `-detailed-exitcode` 0: nothing to change, outputs included.
    NoChanges,
    /// `-detailed-exitcode` 2.
    Changes,
}

/// The combined result of all policies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PolicyOutcome {
    /// No mandatory policy failed.
    Passed,
    /// A soft-mandatory policy failed, and no hard-mandatory policy did.
    SoftFailed,
    /// A hard-mandatory policy failed, or the check itself did.
    HardFailed,
}

/// How the apply stage ended, by its exit status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ApplyOutcome {
    /// `terraform apply` exited 0.
    Succeeded,
    /// The apply failed for any reason, including being lost.
    Failed,
}

/// An input to the run state machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Event {
    /// The run leaves the queue: it is first, the workspace is unlocked, and a slot is free.
    Start,
    /// The stage is about to be launched. Recorded first, so that `Queued` guarantees that nothing has started.
    Launch,
    /// The configuration was fetched, and planning can start once a slot is free.
    Fetched,
    /// The plan stage has finished, and all its processes have exited.
    PlanEnded {
        /// The plan's outcome.
        outcome: PlanOutcome,
        /// Whether a policy set applies to the workspace now.
        policies: bool,
    },
    /// All run tasks have responded or timed out.
    TasksEnded {
        /// The task stage that finished.
        stage: TaskStage,
        /// Whether all mandatory tasks passed.
        passed: bool,
        /// Whether a policy set applies to the workspace now.
        policies: bool,
    },
    /// The policy check has finished.
    PolicyCheckEnded(PolicyOutcome),
    /// The apply stage has finished, and all its processes have exited.
    ApplyEnded(ApplyOutcome),
    /// The plan is approved automatically.
    AutoApply,
    /// A user confirms the plan.
    Confirm,
    /// A user or the daemon discards the run.
    Discard,
    /// A user overrides the failed soft-mandatory policies.
    Override,
    /// A graceful stop is requested.
    Cancel,
    /// A user requests an immediate stop.
    ForceCancel {
        /// Whether the time between a cancel and a force-cancel has passed.
        cool_off_over: bool,
    },
}

impl Event {
    /// Returns every event, for exhaustive tests.
    pub fn all() -> Vec<Self> {
        let mut all = vec![Self::Start, Self::Launch, Self::Fetched];
        for outcome in [PlanOutcome::Failed, PlanOutcome::NoChanges, PlanOutcome::Changes] {
            for policies in [false, true] {
                all.push(Self::PlanEnded { outcome, policies });
            }
        }
        for stage in TaskStage::ALL {
            for passed in [false, true] {
                all.extend([false, true].map(|policies| Self::TasksEnded { stage, passed, policies }));
            }
        }
        all.extend(
            [PolicyOutcome::Passed, PolicyOutcome::SoftFailed, PolicyOutcome::HardFailed]
                .map(Self::PolicyCheckEnded),
        );
        all.extend([ApplyOutcome::Succeeded, ApplyOutcome::Failed].map(Self::ApplyEnded));
        all.extend([Self::AutoApply, Self::Confirm, Self::Discard, Self::Override, Self::Cancel]);
        all.extend([false, true].map(|cool_off_over| Self::ForceCancel { cool_off_over }));
        all
    }

    /// Whether the event is a user action.
    pub const fn is_action(self) -> bool {
        matches!(
            self,
            Self::Confirm | Self::Discard | Self::Override | Self::Cancel | Self::ForceCancel { .. }
        )
    }

    /// The name used in storage and error messages.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Launch => "launch",
            Self::Fetched => "fetched",
            Self::PlanEnded { .. } => "plan-ended",
            Self::TasksEnded { .. } => "tasks-ended",
            Self::PolicyCheckEnded(_) => "policy-check-ended",
            Self::ApplyEnded(_) => "apply-ended",
            Self::AutoApply => "auto-apply",
            Self::Confirm => "confirm",
            Self::Discard => "discard",
            Self::Override => "override",
            Self::Cancel => "cancel",
            Self::ForceCancel { .. } => "force-cancel",
        }
    }
}

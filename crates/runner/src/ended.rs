//! The outcome of a supervised execution.

use executor::{ExecutionResult, Lost, Outcome, Salvaged, StepEnd};
use lifecycle::FailedStep;
use lifecycle::hook::HookPoint;
use serde::{Deserialize, Serialize};

use crate::steps;

/// The observed end of an execution, after all its processes have exited.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ended {
    /// The executor wrote a result.
    Finished(Box<ExecutionResult>),
    /// The executor died without writing a result.
    Lost(Lost),
    /// The outcome is unknown, for the given reason.
    Unknown(String),
}

impl Ended {
    /// The end of a job that was revoked before any machine started it.
    pub fn never_started(now: jiff::Timestamp) -> Self {
        Self::Finished(Box::new(ExecutionResult {
            format: executor::FORMAT,
            label: String::new(),
            outcome: Outcome::Interrupted,
            exit_code: None,
            steps: Vec::new(),
            interrupted: true,
            killed: false,
            swept: 0,
            salvaged: Vec::new(),
            started_at: now,
            ended_at: now,
        }))
    }

    pub(crate) fn salvaged_mut(&mut self) -> &mut [Salvaged] {
        match self {
            Self::Finished(result) => &mut result.salvaged,
            Self::Lost(lost) => &mut lost.salvaged,
            Self::Unknown(_) => &mut [],
        }
    }

    /// Whether Terraform was killed or crashed, and so may not have saved its state.
    pub fn was_cut_short(&self) -> bool {
        match self {
            Self::Finished(result)
                if result.step(steps::APPLY).is_some_and(|step| step.started_at.is_none()) =>
            {
                false
            }
            Self::Finished(result) => {
                // Terraform exits with 1 after an error or interrupt, and with a higher code after a crash.
                result.killed
                    || result.step(steps::APPLY).is_some_and(|step| {
                        matches!(step.ended, StepEnd::Signaled { .. } | StepEnd::Exited { code: 2.. })
                    })
            }
            Self::Lost(_) => true,
            Self::Unknown(_) => false,
        }
    }

    /// The executor's result, if it wrote one.
    pub fn result(&self) -> Option<&ExecutionResult> {
        match self {
            Self::Finished(result) => Some(result),
            Self::Lost(_) | Self::Unknown(_) => None,
        }
    }

    /// Whether the execution was revoked before its first step.
    pub fn never_ran(&self) -> bool {
        matches!(self, Self::Finished(result) if result.steps.is_empty())
    }

    /// Returns the candidate state files as of the execution's end. Empty if nothing ran.
    pub fn salvaged(&self) -> &[Salvaged] {
        match self {
            Self::Finished(result) => &result.salvaged,
            Self::Lost(lost) => &lost.salvaged,
            Self::Unknown(_) => &[],
        }
    }

    /// The result of a plan that Terraform completed, even if an `after_plan` hook has rejected it. A reviewer needs to see what
    /// a scanner objects to.
    pub fn with_plan(&self) -> Option<&ExecutionResult> {
        self.result().filter(|result| match &result.outcome {
            Outcome::Succeeded => true,
            // It has generated configuration for imports.
            Outcome::Failed { step, .. } if step == steps::PLAN => {
                result.step(steps::SHOW_FAILED).and_then(executor::StepResult::exit_code) == Some(0)
            }
            Outcome::Failed { step, .. } => {
                let code = result.step(step).and_then(executor::StepResult::exit_code);
                steps::is_hook(step, HookPoint::AfterPlan) && code.is_some_and(|code| code != 0)
            }
            Outcome::Interrupted => false,
        })
    }

    /// The first `after_apply` hook that did not succeed, if the apply did.
    pub fn failed_after_apply(&self) -> Option<&str> {
        match self {
            Self::Finished(result) if result.outcome == Outcome::Succeeded => {
                let failed = result.steps.iter().filter(|step| step.exit_code() != Some(0));
                failed.map(|step| step.name.as_str()).find(|step| is_after_apply(step))
            }
            Self::Lost(lost) => lost.step.as_deref().filter(|step| is_after_apply(step)),
            Self::Finished(_) | Self::Unknown(_) => None,
        }
    }

    /// The step that failed without a stop having been requested. Its diagnostics are yet to be read from the log.
    pub fn failed_step(&self) -> Option<FailedStep> {
        let result = self.result()?;
        let Outcome::Failed { step, why } = &result.outcome else { return None };
        let exit_code = result.step(step).and_then(executor::StepResult::exit_code);
        Some(FailedStep { name: step.clone(), exit_code, message: why.clone(), ..FailedStep::default() })
    }

    /// Returns the failure message, or `None` on success.
    pub fn failure(&self) -> Option<String> {
        match self {
            Self::Finished(result) => match &result.outcome {
                Outcome::Succeeded => None,
                Outcome::Failed { why, .. } => Some(why.clone()),
                Outcome::Interrupted if result.killed => Some("its processes were killed".to_owned()),
                Outcome::Interrupted => Some("it was interrupted".to_owned()),
            },
            // These steps start only after `terraform apply` has succeeded.
            Self::Lost(Lost { step: Some(step), .. }) if step == steps::PULL || is_after_apply(step) => None,
            Self::Lost(lost) => Some(lost.reason.clone()),
            Self::Unknown(why) => Some(format!("its outcome is unknown: {why}")),
        }
    }
}

fn is_after_apply(step: &str) -> bool {
    steps::is_hook(step, HookPoint::AfterApply)
}

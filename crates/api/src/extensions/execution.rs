//! The duration and resource usage of a stage.

use executor::{StepEnd, StepResult};
use wire::ExecutedStep;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnStage, Plain};

/// Lists the steps that started. Returns `None` until the stage has ended.
pub(super) async fn show(on: OnStage, _: AuthorizedRequest) -> Result<Option<Plain<Vec<ExecutedStep>>>> {
    let result = on.reader.api.engine().execution(on.run, on.stage).await;
    Ok(result.map(|result| Plain(result.steps.iter().filter_map(step).collect())))
}

fn step(step: &StepResult) -> Option<ExecutedStep> {
    step.started_at?;
    Some(ExecutedStep {
        name: step.name.clone(),
        ended: match &step.ended {
            StepEnd::Exited { code } => format!("exited with {code}"),
            StepEnd::Signaled { signal } => format!("ended by signal {signal}"),
            StepEnd::TimeLimit => "took too long".to_owned(),
            StepEnd::NotStarted { why } => why.clone(),
        },
        duration_ms: step.duration_ms,
        cpu_ms: step.user_cpu_ms + step.system_cpu_ms,
        peak_memory: step.peak_memory_bytes,
    })
}

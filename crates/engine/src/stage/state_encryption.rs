//! Decides whether a plan needs an apply only so that OpenTofu rewrites the state with another encryption.

use executor::{ExecutionResult, StepResult};
use lifecycle::Stage;
use runner::state_encryption::{DIFFERS, MAY_DIFFER, METHODS};
use runner::steps::CHECK_ENCRYPTION;
use store::Run;

use crate::context::Context;
use crate::logs::log;

/// Where the state does not tell, it counts as rewritten if the plan of the last apply had the same methods.
pub(super) async fn needs_apply(
    context: &Context,
    run: &Run,
    result: &ExecutionResult,
) -> Result<bool, store::Error> {
    let status = result.step(CHECK_ENCRYPTION).and_then(StepResult::exit_code);
    if run.facts.plan_only || status != Some(MAY_DIFFER.into()) {
        return Ok(!run.facts.plan_only && status == Some(DIFFERS.into()));
    }
    let last = context.store.baseline(run.workspace).await?.rollout.last_apply;
    let Some(last) = context.store.runs_with(last.as_slice()).await?.into_values().next() else {
        return Ok(true);
    };
    Ok(last.state != lifecycle::State::Applied
        || methods(context, &last).await? != methods(context, run).await?)
}

async fn methods(context: &Context, run: &Run) -> Result<Option<String>, store::Error> {
    let log = log::tail(context, run, Stage::Plan).await?;
    Ok(log.lines().rev().find(|line| line.starts_with(METHODS)).map(str::to_owned))
}

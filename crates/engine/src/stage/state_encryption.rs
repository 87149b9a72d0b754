//! Decides whether a plan needs an apply only so that OpenTofu rewrites the state with another encryption.

use executor::{ExecutionResult, StepResult};
use runner::state_encryption::{DIFFERS, MAY_DIFFER};
use runner::steps::CHECK_ENCRYPTION;
use store::{Digest, Run};

use crate::context::Context;

/// Where the state does not tell, it counts as rewritten if the plan of the last apply had the same methods.
pub(super) async fn needs_apply(
    context: &Context,
    run: &Run,
    result: &ExecutionResult,
    methods: Option<Digest>,
) -> Result<bool, store::Error> {
    let status = result.step(CHECK_ENCRYPTION).and_then(StepResult::exit_code);
    if run.facts.plan_only || status != Some(MAY_DIFFER.into()) {
        return Ok(!run.facts.plan_only && status == Some(DIFFERS.into()));
    }
    let last = context.store.baseline(run.workspace).await?.rollout.last_apply;
    let Some(last) = context.store.runs_with(last.as_slice()).await?.into_values().next() else {
        return Ok(true);
    };
    let applied = last.plan.filter(|_| last.state == lifecycle::State::Applied);
    Ok(methods.is_none() || methods != applied.and_then(|plan| plan.encryption_methods))
}

//! Stores how the hooks of a stage ended.

use async_util::blocking;
use lifecycle::Stage;
use runner::{Ended, hook_checks, hook_reports};
use store::{HookResults, Object, ObjectFilter, Run};

use crate::context::Context;
use crate::logs::log;

/// Call it before the stage's end is recorded, while the run has its files and its secrets. Idempotent.
pub(crate) async fn keep(
    context: &Context,
    run: &Run,
    stage: Stage,
    ended: &Ended,
) -> Result<(), store::Error> {
    let Some(result) = ended.result().filter(|result| hook_checks::has_hooks(result)).cloned() else {
        return Ok(());
    };
    let has_failed = ended.failure().is_some() || ended.failed_after_apply().is_some();
    let log = if has_failed { log::tail(context, run, stage).await? } else { String::new() };
    let run_dir = context.runner.run_dir(run.id);
    let is_on_agent = run.facts.on_agent;
    let describe = move || {
        let reports = if is_on_agent {
            hook_reports::received(&run_dir)
        } else {
            hook_reports::read(&run_dir, &result)
        };
        hook_checks::of(&result, reports, &log)
    };
    let mut checks = blocking(describe).await;
    let mut reports = Vec::from_iter(checks.iter_mut().map(|check| std::mem::take(&mut check.report)));
    if reports.iter().any(|report| *report != checks::Report::default()) {
        reports = super::masked(context, run, reports).await?;
    }
    let tidy = move || {
        checks.iter_mut().zip(reports).for_each(|(check, report)| check.report = report.tidied());
        checks
    };
    let data = HookResults { checks: super::put(context, &blocking(tidy).await).await? };
    store::unaudited(replace(context, run, stage, data)).await
}

/// A plan that was lost in a power failure runs again.
async fn replace(context: &Context, run: &Run, stage: Stage, data: HookResults) -> Result<(), store::Error> {
    let name = stage.as_str().to_owned();
    let filter = ObjectFilter { names: Some(vec![name.clone()]), ..ObjectFilter::within(run.id) };
    for earlier in context.store.all_matching::<HookResults>(&filter).await? {
        if earlier.data == data {
            return Ok(());
        }
        context.store.remove(earlier.id).await?;
    }
    let organization = context.store.workspace(run.workspace).await?.organization;
    context.store.create(Object::new(organization, run.id, Some(name), data, context.now())).await.map(drop)
}

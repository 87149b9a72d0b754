//! Finds the providers, modules and engine that a plan has in other versions than the workspace's last apply.

use inventory::Components;
use store::{PlanSummary, Run};

use crate::context::Context;

/// The most changes that are stored with a plan.
const MAX_CHANGES: usize = 50;

/// Returns each name with its old and its new version. Only the engine's is known if a plan file is encrypted or deleted.
pub(super) async fn of(
    context: &Context,
    run: &Run,
    plan: &PlanSummary,
) -> Result<Vec<[String; 3]>, store::Error> {
    let store = &context.store;
    let Some(id) = store.baseline(run.workspace).await?.rollout.last_apply else { return Ok(Vec::new()) };
    let Some(applied) = store.runs_with(&[id]).await?.remove(&id).and_then(|run| run.plan) else {
        return Ok(Vec::new());
    };
    let mut changed = Vec::from_iter(of_engine(&applied, plan));
    if let Some(earlier) = installed(context, &applied).await?
        && let Some(own) = installed(context, plan).await?
    {
        changed.extend(own.changed_since(&earlier));
    }
    changed.truncate(MAX_CHANGES);
    Ok(changed)
}

fn of_engine(applied: &PlanSummary, plan: &PlanSummary) -> Option<[String; 3]> {
    // An earlier release did not record the engine.
    let engines = applied.facts.engine.or(plan.facts.engine).zip(plan.facts.engine)?;
    let old = format!("{} {}", engines.0.title(), applied.facts.terraform_version);
    let new = format!("{} {}", engines.1.title(), plan.facts.terraform_version);
    (old != new).then(|| ["engine".to_owned(), old, new])
}

async fn installed(context: &Context, plan: &PlanSummary) -> Result<Option<Components>, store::Error> {
    let Some(file) = store::unless_lost(context.store.blobs().open(plan.stored_file()).await)? else {
        return Ok(None);
    };
    Ok(async_util::spawn_blocking(move || Components::of_plan_file(file.reader())).await.ok().flatten())
}

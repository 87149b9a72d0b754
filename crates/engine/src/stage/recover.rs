//! Restores the tokens of unfinished runs after a restart.

use lifecycle::{Stage, TaskStages};
use runner::protocol::Grant;
use runner::run_files::read_sealed;
use runner::{RunDir, StageSettings};
use store::{Object, ObjectFilter, TaskResult};

use crate::context::Context;

/// Reloads the run and run task tokens that a previous daemon issued.
pub(crate) async fn recover_tokens(context: &Context) -> Result<(), store::Error> {
    for run in context.store.non_final_runs().await? {
        let stages = StageSettings::read(&context.cipher(), &RunDir::new(&context.data_dir, run.id));
        if let Ok(StageSettings { token: Some(token), .. }) = stages {
            let workspace = context.store.workspace(run.workspace).await?;
            context.run_tokens.register(&token, &run, &workspace);
        }
        for stage in [Stage::Plan, Stage::Apply].into_iter().filter(|_| run.facts.on_agent) {
            let grant =
                read_sealed::<Grant>(&context.cipher(), &RunDir::new(&context.data_dir, run.id).job(stage));
            if let Some(setup) = grant.ok().flatten().as_ref().and_then(|grant| grant.spec.setup()) {
                context.run_tokens.register(
                    &setup.token,
                    &run,
                    &context.store.workspace(run.workspace).await?,
                );
            }
        }
        if run.facts.tasks == TaskStages::NONE {
            continue;
        }
        let workspace = context.store.workspace(run.workspace).await?;
        let asked: Vec<Object<TaskResult>> =
            context.store.all_matching(&ObjectFilter::within(run.id)).await?;
        for result in asked {
            let token = context.store.blobs().read_secret(result.data.token).await?;
            context.run_tokens.register_task(&token, result.id, &run, &workspace);
        }
    }
    Ok(())
}

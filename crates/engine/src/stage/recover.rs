//! Restores the tokens of unfinished runs after a restart.

use lifecycle::TaskStages;
use runner::{RunDir, StageSettings};
use store::{Object, ObjectFilter, TaskResult};

use crate::context::Context;

/// The tokens of runs that a daemon before this one began.
pub(crate) async fn recover_tokens(context: &Context) -> Result<(), store::Error> {
    for run in context.store.non_final_runs().await? {
        let stages = StageSettings::read(&context.cipher(), &RunDir::new(&context.data_dir, run.id));
        if let Ok(StageSettings { token: Some(token), .. }) = stages {
            let workspace = context.store.workspace(run.workspace).await?;
            context.run_tokens.give(&token, &run, &workspace);
        }
        if run.facts.tasks == TaskStages::NONE {
            continue;
        }
        let workspace = context.store.workspace(run.workspace).await?;
        let asked: Vec<Object<TaskResult>> =
            context.store.all_matching(&ObjectFilter::within(run.id)).await?;
        for result in asked {
            let token = context.reveal(result.data.token).await?;
            context.run_tokens.give_task(&token, result.id, &run, &workspace);
        }
    }
    Ok(())
}

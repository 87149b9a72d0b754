//! Removes the files that runs left when their daemon stopped.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use executor::Executor;
use lifecycle::Stage;
use runner::RunDir;

use crate::context::Context;

/// Tries again what could not be removed.
pub(crate) async fn clean_up_again(context: Arc<Context>) {
    let unclean = context.unclean.runs().clone();
    for (run, logs) in unclean {
        context.clean_up(run, logs).await;
    }
}

/// A daemon that died between a run's end and the cleaning up after it, or before a run was recorded whose files were there
/// already, left files with secrets behind.
pub(crate) async fn clean_up_after_final_runs(context: Arc<Context>) {
    let data_dir = context.data_dir.clone();
    let Ok(unclean) = tasks::spawn_blocking(move || unclean(&data_dir)).await else { return };
    for run_dir in unclean {
        let id = run_dir.run();
        let logs = match context.store.run(id).await {
            Ok(run) if run.state.is_final() => run.logs.into_keys().collect(),
            // one that is about to be recorded has its files already: it is never older than the daemon
            Err(store::Error::NotFound(_)) if run_dir.is_older_than(context.store.claimed_at()) => {
                BTreeSet::new()
            }
            _ => continue,
        };
        context.clean_up(id, logs).await;
    }
}

/// Ends the fetches and policy checks that this daemon ran as an earlier leader, and deletes the files of its unfinished runs.
/// Other leaders may have continued those runs. A state that is stored nowhere else stays.
///
/// # Errors
/// If something cannot be ended or deleted.
pub async fn discard_run_files(data_dir: &Path, executor: &dyn Executor) -> io::Result<()> {
    for run_dir in unclean(data_dir) {
        for execution in [run_dir.fetch(), run_dir.execution(Stage::PolicyCheck)] {
            if execution.exists() {
                executor.destroy(&execution).await.map_err(io::Error::other)?;
            }
        }
        tasks::spawn_blocking(move || run_dir.discard()).await??;
    }
    Ok(())
}

/// The run directories that still have working files. Blocks.
fn unclean(data_dir: &Path) -> Vec<RunDir> {
    let entries = std::fs::read_dir(data_dir.join("runs")).into_iter().flatten().flatten();
    let runs = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    runs.map(|run| RunDir::new(data_dir, run)).filter(|run_dir| !run_dir.is_clean()).collect()
}

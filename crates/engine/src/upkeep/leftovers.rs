//! Removes the files that runs left when their daemon stopped.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use executor::Executor;
use lifecycle::Stage;
use runner::RunDir;

use crate::context::Context;

/// Retries failed cleanups.
pub(crate) async fn retry_cleanups(context: Arc<Context>) {
    let unclean = context.pending_cleanup.runs().clone();
    for (run, logs) in unclean {
        context.clean_up(run, logs).await;
    }
}

/// Removes the files, which may hold secrets, that a crash left for finished or never-recorded runs.
pub(crate) async fn clean_up_after_final_runs(context: Arc<Context>) {
    let data_dir = context.data_dir.clone();
    let Ok(unclean) = async_util::spawn_blocking(move || dirty_run_dirs(&data_dir)).await else { return };
    for run_dir in unclean {
        let id = run_dir.run();
        let logs = match context.store.run(id).await {
            Ok(run) if run.state.is_final() => run.logs.into_keys().collect(),
            // A newer directory may belong to a run that is about to be recorded.
            Err(store::Error::NotFound(_)) if run_dir.is_older_than(context.store.claimed_at()) => {
                BTreeSet::new()
            }
            _ => continue,
        };
        context.clean_up(id, logs).await;
    }
}

/// Stops the fetches and policy checks from this daemon's earlier term as leader, and deletes its run files, since
/// other leaders may have continued those runs. Preserves any state that is not stored elsewhere.
pub async fn discard_run_files(data_dir: &Path, executor: &dyn Executor) -> io::Result<()> {
    for run_dir in dirty_run_dirs(data_dir) {
        for execution in [run_dir.fetch(), run_dir.execution(Stage::PolicyCheck)] {
            if execution.exists() {
                executor.destroy(&execution).await.map_err(io::Error::other)?;
            }
        }
        async_util::spawn_blocking(move || run_dir.discard()).await??;
    }
    Ok(())
}

/// The run directories that still have working files. Blocks.
fn dirty_run_dirs(data_dir: &Path) -> Vec<RunDir> {
    run_dirs(data_dir).filter(|run_dir| !run_dir.check_clean()).collect()
}

/// The directories of all runs. Blocks.
pub(super) fn run_dirs(data_dir: &Path) -> impl Iterator<Item = RunDir> {
    let entries = std::fs::read_dir(data_dir.join("runs")).into_iter().flatten().flatten();
    entries.filter_map(|entry| Some(RunDir::new(data_dir, entry.file_name().to_str()?.parse().ok()?)))
}

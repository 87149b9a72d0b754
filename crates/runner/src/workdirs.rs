//! Assigns each run a [`Workdir`].

use std::io;

use lifecycle::StageError;
use tokio::sync::Mutex;

use crate::job::JobSpec;
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::workdir::{MAIN, PLAN_ONLY_PREFIX, Workdir};

/// The working directories of one data directory.
#[derive(Debug, Default)]
pub(crate) struct Workdirs {
    /// Prevents concurrent runs from claiming the same directory.
    claiming: Mutex<()>,
}

impl Workdirs {
    /// Releases a finished run's working directory. Holds the lock, because the workspace's next run may do the same.
    /// Cleanup retries after a failure.
    pub(crate) async fn release(&self, run_dir: RunDir) {
        let _taking = self.claiming.lock().await;
        let left = async_util::spawn_blocking(move || run_dir.release_workdir()).await;
        if let Ok(Err(error)) = left {
            tracing::debug!(%error, "can't release the working directory of a finished run yet");
        }
    }

    /// Claims an empty working directory, which the run owns until it finishes.
    pub(crate) async fn acquire(
        &self,
        run_dir: &RunDir,
        job: &JobSpec,
        owner: &impl Owner,
    ) -> Result<Workdir, StageError> {
        let _taking = self.claiming.lock().await;
        for number in 1_u64.. {
            let name = if job.beside { format!("{PLAN_ONLY_PREFIX}{number}") } else { MAIN.to_owned() };
            let place = Workdir::new(run_dir.data_dir(), job.workspace.to_string(), &name);
            let cannot = |error: io::Error| StageError::file("use", place.directory(), &error);
            if let Some(other) = place.owner().map_err(cannot)?.filter(|other| *other != job.run) {
                if owner.is_finished(other).await? {
                    // The previous owner has finished but has not been cleaned up yet.
                    RunDir::new(run_dir.data_dir(), other).release_workdir().map_err(cannot)?;
                } else if job.beside {
                    continue;
                } else {
                    return Err(StageError::Transient(format!(
                        "{} is used by {other}",
                        place.directory().display()
                    )));
                }
            }
            place.claim_for(&run_dir.work(), job.run).map_err(cannot)?;
            // They describe the directory's earlier contents.
            [run_dir.lease(), run_dir.revision()]
                .iter()
                .try_for_each(|path| files::remove_tree(path))
                .map_err(cannot)?;
            return Ok(place);
        }
        Err(StageError::Permanent("no working directory is available".to_owned()))
    }
}

//! Assigns each run a [`Place`].

use std::io;

use lifecycle::StageError;
use tokio::sync::Mutex;

use crate::job::JobSpec;
use crate::owner::Owner;
use crate::place::{BESIDE, MAIN, Place};
use crate::run_dir::RunDir;

/// The working directories of one data directory.
#[derive(Debug, Default)]
pub(crate) struct Places {
    /// Prevents concurrent runs from claiming the same directory.
    taking: Mutex<()>,
}

impl Places {
    /// Releases a finished run's working directory. Holds the lock, because the workspace's next run may do the same.
    /// Cleanup retries after a failure.
    pub(crate) async fn leave(&self, run_dir: RunDir) {
        let _taking = self.taking.lock().await;
        let left = tokio::task::spawn_blocking(move || run_dir.leave_place()).await;
        if let Ok(Err(error)) = left {
            tracing::debug!(%error, "can't release the working directory of a finished run yet");
        }
    }

    /// Claims an empty working directory, which the run owns until it finishes.
    pub(crate) async fn take(
        &self,
        run_dir: &RunDir,
        job: &JobSpec,
        owner: &impl Owner,
    ) -> Result<Place, StageError> {
        let _taking = self.taking.lock().await;
        for number in 1_u64.. {
            let name = if job.beside { format!("{BESIDE}{number}") } else { MAIN.to_owned() };
            let place = Place::new(run_dir.data_dir(), job.workspace.to_string(), &name);
            let cannot = |error: io::Error| StageError::file("use", place.directory(), &error);
            if let Some(other) = place.owner().map_err(cannot)?.filter(|other| *other != job.run) {
                if owner.is_over(other).await? {
                    // The previous owner has finished but has not been cleaned up yet.
                    RunDir::new(run_dir.data_dir(), other).leave_place().map_err(cannot)?;
                } else if job.beside {
                    continue;
                } else {
                    return Err(StageError::NotNow(format!(
                        "{} is used by {other}",
                        place.directory().display()
                    )));
                }
            }
            place.claim_for(&run_dir.work(), job.run).map_err(cannot)?;
            return Ok(place);
        }
        Err(StageError::Impossible("no working directory is available".to_owned()))
    }
}

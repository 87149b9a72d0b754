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
    /// Two runs that are prepared at once must not find the same place free.
    taking: Mutex<()>,
}

impl Places {
    /// Moves a run that is over out of its place, while nobody takes one: the next run of the workspace would do the same. What can't
    /// be done now is tried again by the cleaning up.
    pub(crate) async fn leave(&self, run_dir: RunDir) {
        let _taking = self.taking.lock().await;
        let left = tasks::spawn_blocking(move || run_dir.leave_place()).await;
        if let Ok(Err(error)) = left {
            tracing::debug!(%error, "can't release the working directory of a finished run yet");
        }
    }

    /// The place of this run, empty. It keeps it until it is over.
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
                    // nobody has cleaned up after it yet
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

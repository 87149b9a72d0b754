//! The settings that a run takes when it is queued, and updates when it starts.
//!
//! The snapshot holds secrets that must not outlive the run. It is therefore a file in the run directory, because a
//! database retains deleted rows in its log.

use std::fs::File;

use async_util::blocking;
use lifecycle::StageError;
use runner::RunDir;
use runner::run_files::{read_sealed, write_sealed};
use store::{Blobs, Settings};

use crate::local::BlobKeys;

/// Writes a run's settings snapshot. Call [`make_durable`] afterwards.
pub(crate) async fn write(blobs: &Blobs, run_dir: RunDir, settings: Settings) -> Result<(), store::Error> {
    let blobs = blobs.clone();
    blocking(move || {
        let path = run_dir.settings();
        write_sealed(&BlobKeys(&blobs), &path, &settings).map_err(|error| store::Error::file(path, &error))
    })
    .await
}

/// Syncs the snapshot from [`write()`] to disk.
pub(crate) async fn make_durable(run_dir: RunDir) -> Result<(), store::Error> {
    blocking(move || {
        let path = run_dir.settings();
        let paths = [Some(path.as_path()), Some(run_dir.root()), run_dir.root().parent()];
        let open = paths.into_iter().flatten().map(File::open).collect::<Result<Vec<_>, _>>();
        let synced = open.and_then(|files| executor::sync_together(&files));
        synced.map_err(|error| store::Error::file(path, &error))
    })
    .await
}

/// Removes the snapshot of a run that could not be queued.
pub(crate) async fn discard(run_dir: RunDir) {
    let removed = blocking(move || std::fs::remove_dir_all(run_dir.root())).await;
    if let Err(error) = removed {
        tracing::warn!(%error, "the settings of a run that was not queued can't be removed");
    }
}

/// Reads a run's settings snapshot. Returns `None` if cleanup, or the run's own code, removed it.
pub(crate) fn read(blobs: &Blobs, run_dir: &RunDir) -> Result<Option<Settings>, StageError> {
    read_sealed(&BlobKeys(blobs), &run_dir.settings())
}

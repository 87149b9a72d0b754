//! Combines a revision and a run's changes into one archive, for an agent that knows nothing of revisions.

use std::fs::File;
use std::io::{self, BufWriter};
use std::path::PathBuf;

use checkout::Merger;
use lifecycle::StageError;

use super::file::{FileId, Incoming};
use super::snapshot;
use crate::checkouts::{self, Base};
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::run_files::blocking;

/// Writes the archive into the run's transfers. `changes` is the archive of a snapshot with this base.
pub(crate) async fn merge(
    run_dir: &RunDir,
    base: &Base,
    changes: Option<&FileId>,
    owner: &impl Owner,
) -> Result<FileId, StageError> {
    let digests = Vec::from_iter(base.digests().chain(changes.map(FileId::as_str)));
    let mut parts = checkouts::inputs(run_dir, &digests, owner).await?;
    let changes = changes.and_then(|_| parts.pop());
    let (mut file, copies) = (Incoming::begin(run_dir)?, checkouts::copies(run_dir));
    blocking(move || {
        let written = write(&parts, changes, &mut file).and_then(|()| files::remove_tree(&copies));
        written.map_err(|error| StageError::file("write", file.path(), &error))?;
        file.finish(true)
    })
    .await
}

fn write(parts: &[PathBuf], changes: Option<PathBuf>, into: &mut Incoming) -> io::Result<()> {
    let (replaced, changes) =
        changes.map(|path| snapshot::open(File::open(path)?, true)).transpose()?.unzip();
    let mut into = BufWriter::new(into);
    let mut merger = Merger::new(&mut into, replaced.unwrap_or_default());
    parts.iter().try_for_each(|part| merger.add_part(&mut File::open(part)?))?;
    match changes {
        Some(mut changes) => merger.finish(&mut changes),
        None => merger.finish(&mut io::empty()),
    }
}

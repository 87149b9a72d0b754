//! Reads the state of a running apply.

use std::fs::Metadata;
use std::io::{self, Read as _};
use std::path::PathBuf;
use std::time::SystemTime;

use lifecycle::StageError;
use source_fetch::FetchReport;

use super::file::{MAX_FILE_BYTES, Outgoing, open_within};
use crate::run_dir::RunDir;
use crate::run_files::read_json;

/// Identifies a version of a file by its mtime and size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revision {
    modified: SystemTime,
    size: u64,
}

impl Revision {
    fn of(file: &Metadata) -> io::Result<Self> {
        Ok(Self { modified: file.modified()?, size: file.len() })
    }
}

/// The file that Terraform truncates and rewrites after each resource.
#[derive(Debug, Clone)]
pub struct StateFile {
    work: PathBuf,
    path: PathBuf,
    /// An older file is still the plan's prior state.
    prepared_at: SystemTime,
}

impl StateFile {
    /// Locates a prepared apply's state file. Returns `None` if a backend stores the state.
    pub fn of(run_dir: &RunDir) -> Result<Option<Self>, StageError> {
        let report = run_dir.fetch_report();
        let Some(path) = read_json::<FetchReport>(&report)?.and_then(|report| report.state_file) else {
            return Ok(None);
        };
        let prepared_at = report.metadata().and_then(|report| report.modified());
        let prepared_at = prepared_at.map_err(|error| StageError::file("read", &report, &error))?;
        Ok(Some(Self { work: run_dir.workdir()?.directory().to_owned(), path, prepared_at }))
    }

    /// Returns the file's revision once the apply has written to it.
    pub fn revision(&self) -> Option<Revision> {
        let revision = Revision::of(&self.path.symlink_metadata().ok()?).ok()?;
        (revision.modified >= self.prepared_at).then_some(revision)
    }

    /// Reads the state, or returns `None` if it is incomplete or no longer at `revision`. Blocks.
    pub fn read(&self, revision: Revision) -> Result<Option<Outgoing>, StageError> {
        let Some(mut file) =
            open_within(&self.work, &self.path)?.filter(|_| (1..=MAX_FILE_BYTES).contains(&revision.size))
        else {
            return Ok(None);
        };
        let mut state = Vec::new();
        let after = file.read_to_end(&mut state).and_then(|_| Revision::of(&file.metadata()?));
        let after = after.map_err(|error| StageError::file("read", &self.path, &error))?;
        let is_whole = after == revision && state.trim_ascii_end().ends_with(b"}");
        Ok(is_whole.then(|| Outgoing::Bytes(state.into())))
    }
}

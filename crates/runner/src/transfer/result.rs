//! The output of a job on another machine.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use lifecycle::{Stage, StageError};
use serde::{Deserialize, Serialize};

use super::file::{FileId, Incoming, below, outside, relative};
use super::snapshot::{Snapshot, Taken};
use crate::ended::Ended;
use crate::run_dir::RunDir;
use crate::run_files::{create_directory, open_own, write_private};
use crate::state_files::{BACKEND_RECORD, local_states};

/// How a job ended. It is stored, so later releases must be able to read it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobResult {
    /// Nothing was executed, for this reason.
    Refused(String),
    /// Its execution is over.
    Executed(Box<Executed>),
}

/// The end of an execution, and the files that the daemon reads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Executed {
    /// With relative paths.
    ended: Ended,
    taken: Option<Taken>,
    outputs: BTreeMap<Output, FileId>,
    /// States and the backend's record, by their paths in the working directory.
    work_files: BTreeMap<PathBuf, FileId>,
    /// Of a plan that can be applied.
    snapshot: Option<FileId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Output {
    Plan,
    PlanJson,
    ProviderSchemas,
    Generated,
    PulledState,
}

impl Output {
    fn path(self, run_dir: &RunDir) -> PathBuf {
        match self {
            Self::Plan => run_dir.plan(),
            Self::PlanJson => run_dir.plan_json(),
            Self::ProviderSchemas => run_dir.provider_schemas(),
            Self::Generated => run_dir.generated(),
            Self::PulledState => run_dir.pulled_state(),
        }
    }
}

impl Executed {
    /// An end without files.
    pub const fn bare(ended: Ended) -> Self {
        Self { ended, taken: None, outputs: BTreeMap::new(), work_files: BTreeMap::new(), snapshot: None }
    }

    /// Copies what the stage left into the run's transfers. Blocks.
    pub fn pack(
        run_dir: &RunDir,
        stage: Stage,
        ended: Ended,
        with_snapshot: bool,
    ) -> Result<Self, StageError> {
        let mut result = Self::bare(ended);
        if result.ended.never_ran() {
            return Ok(result);
        }
        let place = run_dir.place()?;
        let work = place.directory();
        result.taken = Taken::read(run_dir, work)?;
        let root = result.taken.as_ref().map(|taken| work.join(taken.root()));
        let mut in_work: Vec<PathBuf> = Vec::new();
        let mut outputs: &[Output] = &[];
        if stage == Stage::Apply {
            outputs = &[Output::PulledState];
            in_work.extend(result.ended.salvaged().iter().map(|file| file.path.clone()));
            in_work.extend(root.iter().flat_map(|root| local_states(root)));
        } else if result.ended.failure().is_none() {
            outputs = &[Output::Plan, Output::PlanJson, Output::ProviderSchemas, Output::Generated];
            in_work.extend(root.map(|root| root.join(BACKEND_RECORD)));
            result.snapshot = with_snapshot
                .then(|| Snapshot::take(run_dir, false))
                .transpose()?
                .map(|snapshot| snapshot.archive);
        }
        for output in outputs {
            if let Some(file) = open_own(&output.path(run_dir))? {
                result.outputs.insert(*output, copy(file, run_dir)?);
            }
        }
        in_work.sort();
        in_work.dedup();
        for path in in_work {
            let Some(file) = open_own(&path)? else { continue };
            // the run may have replaced a directory with a link
            if !path.canonicalize().is_ok_and(|real| real.starts_with(work)) {
                return Err(outside(&path));
            }
            result.work_files.insert(relative(work, &path)?, copy(file, run_dir)?);
        }
        for file in result.ended.salvaged_mut() {
            file.path = relative(work, &file.path)?;
        }
        Ok(result)
    }

    /// The files that have to be transferred with it.
    pub fn files(&self) -> impl Iterator<Item = &FileId> {
        self.outputs.values().chain(self.work_files.values()).chain(&self.snapshot)
    }

    /// The working directory for the apply.
    pub fn snapshot(&self) -> Option<Snapshot> {
        Some(Snapshot { archive: self.snapshot.clone()?, taken: self.taken.clone()? })
    }

    /// Puts the transferred files where a local execution leaves them, and returns the end with those paths. The run must have
    /// left its place. Repeating it changes nothing. Blocks.
    pub fn unpack(&self, run_dir: &RunDir, stage: Stage) -> Result<Ended, StageError> {
        let work = run_dir.work();
        files::remove_tree(&work).map_err(|error| StageError::file("remove", &work, &error))?;
        create_directory(&work)?;
        if let Some(taken) = &self.taken {
            taken.write(run_dir, &work)?;
        }
        for (output, id) in &self.outputs {
            link(&id.path(run_dir), &output.path(run_dir))?;
        }
        for (path, id) in &self.work_files {
            link(&id.path(run_dir), &below(&work, path)?)?;
        }
        let mut ended = self.ended.clone();
        for file in ended.salvaged_mut() {
            file.path = below(&work, &file.path)?;
        }
        if let Some(result) = ended.result() {
            write_private(&executor::result_path(&run_dir.execution(stage)), result)?;
        }
        Ok(ended)
    }
}

fn copy(mut file: File, run_dir: &RunDir) -> Result<FileId, StageError> {
    let mut copy = Incoming::begin(run_dir)?;
    io::copy(&mut file, &mut copy)
        .map_err(|error| StageError::file("write to", &run_dir.transfers(), &error))?;
    copy.finish(false)
}

fn link(from: &Path, to: &Path) -> Result<(), StageError> {
    to.parent().map(create_directory).transpose()?;
    let linked =
        files::remove(to).and_then(|()| fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop)));
    linked.map_err(|error| StageError::file("write", to, &error))
}

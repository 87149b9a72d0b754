//! The output of a job on another machine.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use lifecycle::job::Evidence;
use lifecycle::{Stage, StageError};
use serde::{Deserialize, Serialize};

use super::file::{FileId, Outgoing, open_within, relative, safe_join};
use super::snapshot::{FetchMetadata, Snapshot};
use crate::checkouts::Base;
use crate::ended::Ended;
use crate::hook_reports;
use crate::log::Log;
use crate::printed_state;
use crate::run_dir::RunDir;
use crate::run_files::{create_directory, open_optional, open_required, read_bytes, write_private};
use crate::secret_files;
use crate::state_files::{BACKEND_RECORD, local_states};
use crate::workdir::Workdir;
use mask::Mask;

/// How a job ended. It is stored, so later releases must be able to read it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobResult {
    /// Nothing was executed, for this reason.
    Refused(String),
    /// The job's execution has ended.
    Executed(Box<Executed>),
}

impl JobResult {
    /// Returns the files that accompany the result.
    pub fn files(&self) -> Vec<&FileId> {
        match self {
            Self::Refused(_) => Vec::new(),
            Self::Executed(executed) => executed.files().collect(),
        }
    }

    /// Classifies the result as evidence of whether the job ran.
    pub fn evidence(&self) -> Evidence {
        match self {
            Self::Executed(executed) if executed.ended.result().is_none() => Evidence::Inconclusive,
            Self::Executed(executed) if !executed.ended.never_ran() => Evidence::Finished,
            _ => Evidence::NotStarted,
        }
    }
}

/// The end of an execution, and the files that the daemon reads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Executed {
    /// The outcome, with relative paths.
    ended: Ended,
    taken: Option<FetchMetadata>,
    outputs: BTreeMap<Output, FileId>,
    /// States and the backend's record, by their paths in the working directory.
    work_files: BTreeMap<PathBuf, FileId>,
    /// The working directory archive, if the plan can be applied.
    snapshot: Option<FileId>,
    /// Whether that archive holds only the run's changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_partial: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Output {
    Plan,
    PlanJson,
    ProviderSchemas,
    Generated,
    Refresh,
    KeyVariables,
    EncryptionMethods,
    PriorState,
    PulledState,
    PrintedState,
    Secrets,
    StatesRead,
    HookReports,
    Upgrade,
}

impl Output {
    fn path(self, run_dir: &RunDir) -> PathBuf {
        match self {
            Self::Plan => run_dir.plan(),
            Self::PlanJson => run_dir.plan_json(),
            Self::ProviderSchemas => run_dir.provider_schemas(),
            Self::Generated => run_dir.generated(),
            Self::Refresh => run_dir.refresh(),
            Self::KeyVariables => run_dir.key_variables(),
            Self::EncryptionMethods => run_dir.encryption_methods(),
            Self::PriorState => run_dir.prior_state(),
            Self::PrintedState => run_dir.printed_state(),
            Self::PulledState => run_dir.pulled_state(),
            Self::Secrets => run_dir.secrets().join(secret_files::FROM_AGENT),
            Self::StatesRead => run_dir.secrets().join(secret_files::INPUTS_FROM_AGENT),
            Self::Upgrade => run_dir.upgrade_report(),
            Self::HookReports => run_dir.received_reports(),
        }
    }
}

impl Executed {
    /// Creates a result without files.
    pub const fn bare(ended: Ended) -> Self {
        Self {
            ended,
            taken: None,
            outputs: BTreeMap::new(),
            work_files: BTreeMap::new(),
            snapshot: None,
            is_partial: false,
        }
    }

    /// Collects the stage's outputs and opens them for upload. Writes nothing for an apply. Blocks.
    pub fn pack(
        run_dir: &RunDir,
        stage: Stage,
        ended: Ended,
        with_snapshot: bool,
    ) -> Result<(Self, Vec<Outgoing>), StageError> {
        if !with_snapshot || stage == Stage::Apply || ended.never_ran() || ended.failure().is_some() {
            return Self::open_files(run_dir, stage, ended);
        }
        // The plan and the snapshot both contain the state, so each can take seconds.
        std::thread::scope(|scope| {
            let packing = std::thread::Builder::new().spawn_scoped(scope, || Snapshot::take(run_dir, false));
            let packing =
                packing.map_err(|error| StageError::Transient(format!("cannot start a thread: {error}")))?;
            let (mut result, mut uploads) = Self::open_files(run_dir, stage, ended)?;
            let snapshot = packing.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            uploads.push(Outgoing::File(open_required(&snapshot.archive.path(run_dir))?));
            result.is_partial = snapshot.base.is_some();
            result.snapshot = Some(snapshot.archive);
            Ok((result, uploads))
        })
    }

    /// Adds the reports of hooks, masked like the stage's log. Blocks.
    pub fn add_hook_reports(&mut self, run_dir: &RunDir, log: &Log) -> Option<Outgoing> {
        let json = hook_reports::pack(run_dir, self.ended.result()?, log.mask().as_deref())?;
        let mut content = Outgoing::Bytes(json.into());
        self.outputs.insert(Output::HookReports, content.id(&run_dir.received_reports()).ok()?);
        Some(content)
    }

    fn open_files(run_dir: &RunDir, stage: Stage, ended: Ended) -> Result<(Self, Vec<Outgoing>), StageError> {
        let (mut result, mut uploads) = (Self::bare(ended), Vec::new());
        if result.ended.never_ran() {
            return Ok((result, uploads));
        }
        let (original, work) = working_directory(run_dir, &result.ended)?;
        result.taken = FetchMetadata::read(run_dir, &original)?;
        for file in result.ended.salvaged_mut() {
            file.path = relative(&original, &file.path)?;
        }
        let mut add =
            |mut content: Outgoing, path: &Path| content.id(path).inspect(|_| uploads.push(content));
        let root = result.taken.as_ref().map(|taken| work.join(taken.root()));
        let mut in_work: Vec<PathBuf> = Vec::new();
        let mut outputs: &[Output] = &[];
        if stage == Stage::Apply {
            outputs = &[Output::PulledState];
            in_work.extend(result.ended.salvaged().iter().map(|file| work.join(&file.path)));
            in_work.extend(root.iter().flat_map(|root| local_states(root)));
            if let Some(state) = printed_state::rescue(run_dir, &result.ended)? {
                result
                    .outputs
                    .insert(Output::PrintedState, add(Outgoing::Bytes(state.into()), &run_dir.log(stage))?);
            }
        } else if result.ended.with_plan().is_some() {
            outputs = &[
                Output::Plan,
                Output::PlanJson,
                Output::ProviderSchemas,
                Output::Generated,
                Output::Refresh,
                Output::KeyVariables,
                Output::EncryptionMethods,
                Output::PriorState,
            ];
            in_work.extend(root.map(|root| root.join(BACKEND_RECORD)));
            if let Some(json) = secrets_in_plan(run_dir)? {
                result
                    .outputs
                    .insert(Output::Secrets, add(Outgoing::Bytes(json.into()), &run_dir.secrets())?);
            }
        }
        if let Some(json) = states_read(run_dir).filter(|_| stage == Stage::Plan) {
            result.outputs.insert(Output::StatesRead, add(Outgoing::Bytes(json.into()), &run_dir.secrets())?);
        }
        for output in outputs.iter().chain((stage == Stage::Plan).then_some(&Output::Upgrade)) {
            let path = output.path(run_dir);
            if let Some(file) = open_optional(&path)? {
                result.outputs.insert(*output, add(Outgoing::File(file), &path)?);
            }
        }
        in_work.sort();
        in_work.dedup();
        for path in in_work {
            if let Some(file) = open_within(&work, &path)? {
                result.work_files.insert(relative(&work, &path)?, add(Outgoing::File(file), &path)?);
            }
        }
        Ok((result, uploads))
    }

    /// Returns the files that accompany the result.
    pub fn files(&self) -> impl Iterator<Item = &FileId> {
        self.outputs.values().chain(self.work_files.values()).chain(&self.snapshot)
    }

    /// The working directory for the apply. The caller supplies the plan's `base`, because a job may read every file that it
    /// names.
    pub fn snapshot(&self, base: Option<Base>) -> Option<Snapshot> {
        let base = if self.is_partial { Some(base?) } else { None };
        Some(Snapshot { archive: self.snapshot.clone()?, taken: self.taken.clone()?, base })
    }

    /// Places the transferred files where a local execution would leave them, and returns the outcome with local paths.
    /// The run must have released its working directory. Idempotent and blocking.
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
            link(&id.path(run_dir), &safe_join(&work, path)?)?;
        }
        let mut ended = self.ended.clone();
        for file in ended.salvaged_mut() {
            file.path = safe_join(&work, &file.path)?;
        }
        if let Some(result) = ended.result() {
            write_private(&executor::result_path(&run_dir.execution(stage)), result)?;
        }
        Ok(ended)
    }
}

/// The secrets of this machine that the daemon receives anyway, as part of the plan, and has to mask.
fn secrets_in_plan(run_dir: &RunDir) -> Result<Option<String>, StageError> {
    let texts = secret_files::read_all(run_dir);
    if texts.is_empty() {
        return Ok(None);
    }
    let plan = read_bytes(&run_dir.plan_json())?.unwrap_or_default();
    let texts = Mask::occurring(texts, &plan).map_err(|error| StageError::Permanent(error.to_string()))?;
    Ok(Some(serde_json::Value::from(texts).to_string()))
}

/// Only the daemon knows which outputs of those states are sensitive.
fn states_read(run_dir: &RunDir) -> Option<String> {
    let inputs = secret_files::PlanInputs { states: secret_files::states_read(run_dir), secrets: Vec::new() };
    serde_json::to_string(&inputs).ok().filter(|_| !inputs.states.is_empty())
}

/// Returns the working directory's original and current paths. They differ if a failed delivery released the directory.
fn working_directory(run_dir: &RunDir, ended: &Ended) -> Result<(PathBuf, PathBuf), StageError> {
    let has_moved = run_dir.work().symlink_metadata().is_ok_and(|work| work.is_dir());
    let original =
        ended.salvaged().first().and_then(|file| Workdir::containing(run_dir.data_dir(), &file.path));
    match original.filter(|_| has_moved) {
        Some(place) => Ok((place.directory().to_owned(), run_dir.work())),
        None => run_dir.workdir().map(|place| (place.directory().to_owned(), place.directory().to_owned())),
    }
}

fn link(from: &Path, to: &Path) -> Result<(), StageError> {
    to.parent().map(create_directory).transpose()?;
    let linked =
        files::remove(to).and_then(|()| fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop)));
    linked.map_err(|error| StageError::file("write", to, &error))
}

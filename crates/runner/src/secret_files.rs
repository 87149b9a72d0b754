//! Secrets that are not in a run's settings, because its machine, its code or other workspaces provide them.
//!
//! They are files in the run's `secrets` directory, so that they stay masked after a restart.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use lifecycle::StageError;
use lifecycle::id::WorkspaceId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::exports;
use crate::run_dir::RunDir;
use crate::run_files::{create_directory, read_json, write_private};

/// A JSON list of secrets.
const TEXTS: &str = "texts.json";
/// A JSON list of an agent's secrets that occur in its plan.
pub(crate) const FROM_AGENT: &str = "agent.json";
/// A JSON list of files on this machine, whose content is secret and may be replaced.
const TOKEN_FILES: &str = "token-files.json";
/// The start of the names of files with [`PlanInputs`].
const INPUTS: &str = "inputs-";
/// The [`PlanInputs`] of an agent's plan, without their secrets.
pub(crate) const INPUTS_FROM_AGENT: &str = "inputs-agent.json";
/// The start of the names of JSON lists, each with the secrets in the outputs of another workspace.
const OUTPUTS: &str = "outputs-";
const MAX_TOKEN_BYTES: u64 = 64 << 10;

/// What the step that reads a plan's inputs prints.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct PlanInputs {
    pub(crate) secrets: Vec<String>,
    /// The arguments of each `terraform_remote_state` in the root module, with null for those that are not known yet.
    pub(crate) states: Vec<Value>,
}

/// Returns the path to hide so that `file` stays hidden after rotation. Kubernetes updates a volume by pointing
/// `..data` at a new directory in it.
pub fn with_future_versions(file: &Path) -> PathBuf {
    file.ancestors().find(|parent| parent.join("..data").is_symlink()).unwrap_or(file).to_owned()
}

/// The Kubernetes volumes that hold nothing but these files.
pub(crate) fn whole_volumes(files: &[PathBuf]) -> BTreeSet<PathBuf> {
    let mut volumes: BTreeSet<_> = files.iter().filter_map(|file| file.parent()).collect();
    volumes.retain(|volume| {
        let keys = fs::read_dir(volume.join("..data"));
        keys.is_ok_and(|keys| keys.flatten().all(|key| files.contains(&volume.join(key.file_name()))))
    });
    volumes.into_iter().map(Path::to_owned).collect()
}

/// Records the secrets of a stage, and keeps those of earlier ones.
pub(crate) fn add(
    run_dir: &RunDir,
    mut texts: Vec<String>,
    token_files: Vec<String>,
) -> Result<(), StageError> {
    if texts.is_empty() && token_files.is_empty() {
        return Ok(());
    }
    let path = run_dir.secrets().join(TEXTS);
    texts.extend(list(&path));
    texts.extend(token_files.iter().filter_map(|file| token(file.as_ref())));
    write_private(&path, &texts)?;
    let path = path.with_file_name(TOKEN_FILES);
    write_private(&path, &[list(&path), token_files].concat())
}

/// The file to which a step writes its [`PlanInputs`].
pub(crate) fn prepare_inputs(run_dir: &RunDir, round: usize) -> Result<PathBuf, StageError> {
    create_directory(&run_dir.secrets())?;
    Ok(run_dir.secrets().join(format!("{INPUTS}{round}.json")))
}

/// The arguments of the `terraform_remote_state` blocks in the run's root module, as far as they are known without a plan.
pub fn states_read(run_dir: &RunDir) -> Vec<Value> {
    let entries = fs::read_dir(run_dir.secrets()).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(INPUTS));
    files.flat_map(|entry| inputs(&entry.path()).states).collect()
}

/// Records the secrets in the outputs of a workspace that the run reads, and keeps those that it has read before.
pub fn add_outputs(run_dir: &RunDir, of: WorkspaceId, texts: Vec<String>) -> Result<(), StageError> {
    // A root module reads its states concurrently, and may read one several times.
    static WRITING: Mutex<()> = Mutex::new(());
    let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    let path = outputs_path(run_dir, of);
    write_private(&path, &BTreeSet::from_iter(list(&path).into_iter().chain(texts)))
}

/// Whether [`add_outputs`] has been called for this workspace.
pub fn has_outputs(run_dir: &RunDir, of: WorkspaceId) -> bool {
    outputs_path(run_dir, of).exists()
}

fn outputs_path(run_dir: &RunDir, of: WorkspaceId) -> PathBuf {
    run_dir.secrets().join(format!("{OUTPUTS}{of}.json"))
}

/// Reads all of the run's recorded secrets.
pub fn read_all(run_dir: &RunDir) -> Vec<String> {
    Reader::default().read_new(run_dir)
}

/// An incremental reader that skips unchanged files.
#[derive(Default)]
pub(crate) struct Reader(HashSet<(u64, u64, i64, i64)>);

impl Reader {
    /// The secrets in the files that have changed since the last call.
    pub(crate) fn read_new(&mut self, run_dir: &RunDir) -> Vec<String> {
        let mut texts = Vec::new();
        for entry in fs::read_dir(run_dir.secrets()).into_iter().flatten().flatten() {
            let path = entry.path();
            match entry.file_name().to_str() {
                Some(TOKEN_FILES) => {
                    let changed = list(&path).into_iter().map(PathBuf::from).filter(|file| self.is_new(file));
                    texts.extend(changed.filter_map(|file| token(&file)));
                }
                _ if !self.is_new(&path) => {}
                Some(TEXTS | FROM_AGENT) => texts.extend(list(&path)),
                Some(name) if name.starts_with(OUTPUTS) => texts.extend(list(&path)),
                Some(name) if name.starts_with(INPUTS) => texts.extend(inputs(&path).secrets),
                _ => texts.extend(exports::values(&path)),
            }
        }
        texts
    }

    fn is_new(&mut self, path: &Path) -> bool {
        path.metadata()
            .is_ok_and(|file| self.0.insert((file.ino(), file.size(), file.ctime(), file.ctime_nsec())))
    }
}

fn list(path: &Path) -> Vec<String> {
    read_json(path).ok().flatten().unwrap_or_default()
}

fn inputs(path: &Path) -> PlanInputs {
    read_json(path).ok().flatten().unwrap_or_default()
}

fn token(path: &Path) -> Option<String> {
    let bytes =
        files::text::read_bytes(File::open(Some(path).filter(|path| path.is_file())?).ok()?, MAX_TOKEN_BYTES)
            .ok()?;
    Some(String::from_utf8_lossy(&bytes).trim().to_owned())
}

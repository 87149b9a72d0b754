//! Terragrunt units, whose root module exists only after Terragrunt has generated it.

use std::borrow::Cow;
use std::fs;
use std::path::{Path, PathBuf};

use terragrunt::{Entry, Files, Input, MAX_FILE_BYTES, Overrides, STACK_FILE, UNIT_FILES};

use crate::backend::{self, BackendMode, ReplacedBackend};
use crate::error::Error;
use crate::evidence::Evidence;
use crate::existing_state::{self, MigrationAdvice, StateContext};
use crate::module_files::{Dialect, terraform_files};
use crate::report::{DetectedStorage, FetchReport, Unit};
use crate::request::{FetchRequest, Source};
use crate::tree::FetchedTree;
use crate::variables;

pub(crate) fn is_unit(directory: &Path) -> bool {
    UNIT_FILES.iter().any(|name| directory.join(name).is_file())
}

/// The files of a fetched configuration, whose symlinks are known to stay inside it.
struct Fetched<'a>(&'a Path);

impl Files for Fetched<'_> {
    fn entry(&self, path: &str) -> Option<Entry> {
        Some(if self.0.join(path).metadata().ok()?.is_dir() { Entry::Directory } else { Entry::File })
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        files::text::read(&self.0.join(path), MAX_FILE_BYTES as u64).ok().map(Cow::Owned)
    }
}

/// Reads the unit at `root` in the configuration `work`, without executing it.
pub fn read_unit(work: &Path, root: &Path, overrides: Overrides) -> Option<terragrunt::Unit> {
    terragrunt::read_unit(&Fetched(work), root.to_str()?, overrides)
}

/// The inputs that decide where the state of that unit is.
pub fn state_inputs(work: &Path, root: &Path) -> Vec<Input> {
    terragrunt::state_inputs(&Fetched(work), &root.to_string_lossy())
}

/// The directory of the stack that may generate a unit at `root`, unless the unit is committed.
pub fn stack_of<'r>(work: &Path, root: &'r Path) -> Option<&'r Path> {
    let stacks = root.ancestors().skip(1).filter(|parent| work.join(parent).join(STACK_FILE).is_file());
    // A nested stack is generated too, so only the outermost is certain to be committed.
    let is_committed = |stack: &&Path| !stack.iter().any(|name| name == ".terragrunt-stack");
    stacks.filter(is_committed).last().filter(|_| !is_unit(&work.join(root)))
}

/// The files of the configuration that the unit at `root` is known to read.
pub(crate) fn files_read(taken: &FetchedTree, root: &Path) -> Vec<PathBuf> {
    let reads = read_unit(&taken.work, root, Overrides::None).map(|unit| unit.reads).unwrap_or_default();
    let is_read = |path: &&PathBuf| {
        reads.iter().any(|read| text::matches_wildcard(&read.path, &path.to_string_lossy()))
    };
    taken.entries.keys().filter(is_read).cloned().collect()
}

/// Prepares the fetched files for Terragrunt. `root` is the unit, relative to the configuration.
pub(crate) fn set_up(request: &FetchRequest, taken: &FetchedTree, root: &Path) -> Result<Unit, Error> {
    check_repository_root(&request.source, taken, root)?;
    // An established workspace has its state under the name that runs see.
    if request.kept.is_none()
        && !request.allow_new_state
        && state_inputs(&taken.work, root).contains(&Input::CloneName)
    {
        return Err(Error::StateOfClone(root.to_owned()));
    }
    let directory = taken.work.join(root);
    fs::create_dir_all(&directory).map_err(|cause| Error::Unwritable { path: directory, cause })?;
    // `get_repo_root()` calls git, for which an empty repository is enough.
    let git = taken.work.join(".git");
    let created = ["objects", "refs"].iter().try_for_each(|name| fs::create_dir_all(git.join(name)));
    created
        .and_then(|()| fs::write(git.join("HEAD"), "ref: refs/heads/main\n"))
        .map_err(|cause| Error::Unwritable { path: git, cause })?;
    Ok(Unit {
        workspace: request.workspace.clone(),
        has_state: request.state.is_some(),
        kept: request.kept.clone(),
        allow_new_state: request.allow_new_state,
        is_inspected: false,
    })
}

/// State keys are often derived from the repository's root, so a different root would select an empty state.
fn check_repository_root(source: &Source, taken: &FetchedTree, root: &Path) -> Result<(), Error> {
    let is_subdirectory = match source {
        Source::Directory { path } => {
            path.ancestors().position(|parent| parent.join(".git").exists()) > Some(0)
        }
        Source::Git { .. } | Source::Archive { .. } | Source::Revision => false,
    };
    let read = files_read(taken, root);
    for path in
        taken.entries.keys().filter(|path| path.extension().is_some_and(|extension| extension == "hcl"))
    {
        let is_inherited =
            read.contains(path) || path.parent().is_some_and(|parent| root.starts_with(parent));
        if !is_subdirectory && !is_inherited {
            continue;
        }
        let text = fs::read_to_string(taken.work.join(path)).unwrap_or_default();
        if is_subdirectory && uses(&text, "_repo_root(") {
            return Err(Error::PartialRepository(path.clone()));
        }
        if is_inherited && uses_repository_name(&text) {
            return Err(Error::RepositoryName(path.clone()));
        }
    }
    Ok(())
}

/// Whether a Terragrunt file depends on the name of the clone's directory, for which runs are refused.
pub fn uses_repository_name(text: &str) -> bool {
    uses(text, "basename(get_repo_root())")
}

fn uses(text: &str, call: &str) -> bool {
    text.lines().any(|line| line.contains(call) && !line.trim_start().starts_with(['#', '/']))
}

/// Completes the report of a unit with the root module that Terragrunt has generated in `root`.
///
/// # Errors
/// If the module has no external backend, or the workspace's state is elsewhere.
pub fn inspect_unit(report: &mut FetchReport, root: &Path, dialect: Dialect) -> Result<(), Error> {
    let unit = report.unit.as_mut().ok_or_else(|| Error::NoUnit(root.to_owned()))?;
    let files = terraform_files(root, dialect).map_err(|cause| Error::Unreadable {
        path: root.to_owned(),
        cause,
        advice: "check the unit's `source`",
    })?;
    let kind = match backend::detect(root, &files)? {
        BackendMode::Backend(kind) => kind,
        // Its path may be an argument of `init`. The daemon checks the result.
        BackendMode::DaemonOverride { of: ReplacedBackend::Local(_), .. } => "local".to_owned(),
        BackendMode::Daemon | BackendMode::DaemonOverride { .. } => return Err(Error::UnitWithoutBackend),
    };
    let state = DetectedStorage::ByBackend { kind };
    let known = StateContext {
        has_state: unit.has_state,
        previous: unit.kept.as_ref(),
        current: &state,
        replaced_backend: None,
        evidence: &Evidence::default(),
    };
    if let Some(elsewhere) = existing_state::detect(known).filter(|_| !unit.allow_new_state) {
        return Err(Error::ExistingState(Box::new(MigrationAdvice {
            workspace: unit.workspace.clone(),
            existing: elsewhere,
        })));
    }
    unit.is_inspected = true;
    report.state = state;
    report.variables = variables::declared(root, &files);
    report.root = root.to_owned();
    Ok(())
}

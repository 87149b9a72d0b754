//! Sets up the state of a fetched configuration: checks for existing state, overrides the backend, and installs the
//! workspace's current state.

use std::ffi::OsString;
use std::fs::{DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use text::escaped;

use crate::backend::{self, BackendMode};
use crate::display::{display_path, log_line};
use crate::error::Error;
use crate::evidence::{self, FoundState};
use crate::existing_state::{self, ExistingState, MigrationAdvice};
use crate::report::DetectedStorage;
use crate::request::{FetchRequest, Source, TerraformWorkspace};
use crate::{directory, root_module, unit};

/// The local backend's default state file.
const STATE_NAME: &str = "terraform.tfstate";

/// Fails if the run would ignore existing state, unless `allow_new_state` is set.
pub(crate) fn check_existing(
    request: &FetchRequest,
    workdir: &Path,
    root: &Path,
    keeping: &BackendMode,
    left: &[FoundState],
    log: &mut dyn Write,
) -> Result<(), Error> {
    let uploaded = request.source.is_recorded();
    let (keeps, instead_of, local) = keeping.storage();
    // In an upload, the remote backend points to this daemon.
    let instead_of = instead_of.filter(|_| !uploaded);
    let mut evidence = match &request.source {
        Source::Directory { path } => evidence::collect(&path.join(root), &local),
        // The state files that were not excluded are in the work directory.
        Source::Git { .. } | Source::Archive { .. } | Source::Revision => evidence::collect(workdir, &local),
    };
    if !matches!(request.source, Source::Directory { .. }) {
        let inside = |state: FoundState| FoundState { path: inside(workdir, state.path), ..state };
        evidence.states = evidence.states.into_iter().map(inside).collect();
        evidence.states.extend(left.iter().filter(|state| is_current(&state.path, left)).cloned());
    }
    if let TerraformWorkspace::Configured(name) = &request.invocation.terraform_workspace {
        evidence.narrow_to(name);
    }
    let known = existing_state::StateContext {
        has_state: request.state.is_some(),
        previous: request.kept.as_ref(),
        current: &keeps,
        replaced_backend: instead_of,
        evidence: &evidence,
    };
    let is_unit = unit::is_unit(workdir);
    let is_established = known.has_state || matches!(known.previous, Some(DetectedStorage::ByBackend { .. }));
    match (is_unit && !is_established)
        .then_some(ExistingState::Terragrunt)
        .or_else(|| existing_state::detect(known))
    {
        None if is_unit => {
            log_line(log, "Warning: terragrunt.hcl is ignored without `terragrunt = true`.");
            Ok(())
        }
        None => Ok(()),
        Some(_) if request.allow_new_state => {
            log_line(log, "State: a new one, although another was found (--allow-new-state).");
            Ok(())
        }
        Some(elsewhere) => {
            let workspace = request.workspace.clone();
            Err(Error::ExistingState(Box::new(MigrationAdvice { workspace, existing: elsewhere })))
        }
    }
}

/// Makes `path` relative to the working directory.
fn inside(workdir: &Path, path: PathBuf) -> PathBuf {
    path.strip_prefix(workdir).map(Path::to_owned).unwrap_or(path)
}

/// Whether `path` is a state file, or a backup whose original is missing.
fn is_current(path: &Path, left: &[FoundState]) -> bool {
    let text = path.to_string_lossy();
    if text.ends_with(".tfstate") {
        return true;
    }
    let of = text.ends_with("terraform.tfstate.backup").then(|| text.trim_end_matches(".backup"));
    of.is_some_and(|of| left.iter().all(|other| other.path != Path::new(of)))
}

/// Prepares the root module in `workdir` to use the workspace's state. Returns where the state is stored, and the local
/// state file if the daemon stores it.
pub(crate) fn install(
    request: &FetchRequest,
    workdir: &Path,
    files: &[OsString],
    keeping: BackendMode,
    left: &[FoundState],
    log: &mut dyn Write,
) -> Result<(DetectedStorage, Option<PathBuf>), Error> {
    let name = root_module::terraform_workspace(request, &keeping);
    let has_backend = matches!(keeping, BackendMode::DaemonOverride { .. });
    let used = name.unwrap_or("default");
    if keeping.is_remote()
        && let Some(named) = backend::remote_name(workdir, files).filter(|named| named != used)
    {
        let named = escaped(&named);
        let warning = format!(
            "Warning: the configuration names the workspace \"{named}\", but `terraform.workspace` is \"{used}\". To keep \
             resources that depend on it, set `terraform_workspace = \"{named}\"`."
        );
        log_line(log, &warning);
    }
    let state = match keeping {
        BackendMode::Backend(kind) => {
            log_line(log, &format!("State: stored in the backend \"{}\".", escaped(&kind)));
            DetectedStorage::ByBackend { kind }
        }
        BackendMode::Daemon => {
            log_line(log, "State: stored by signalbox.");
            DetectedStorage::ByDaemon
        }
        BackendMode::DaemonOverride { of, file } => {
            log_line(
                log,
                &format!(
                    "State: stored by signalbox, in place of {} ({} is added).",
                    of.description(),
                    display_path(Path::new(&file))
                ),
            );
            create(&workdir.join(file), 0o644, &mut backend::OVERRIDE.as_bytes())?;
            DetectedStorage::ByDaemon
        }
    };
    for FoundState { path, .. } in left {
        let by = match &state {
            DetectedStorage::ByDaemon => "signalbox".to_owned(),
            DetectedStorage::ByBackend { kind } => format!("the backend \"{}\"", escaped(kind)),
        };
        log_line(
            log,
            &format!("Left out {}: the state of this workspace is stored by {by}.", display_path(path)),
        );
    }
    let mut state_file = None;
    if state == DetectedStorage::ByDaemon {
        let directory = match name {
            Some(name) => select_workspace(workdir, name, has_backend)?,
            None => workdir.to_owned(),
        };
        let file = directory.join(STATE_NAME);
        if let Some(current) = &request.state {
            let mut current = directory::open_named(current, "the daemon stores it; see its log")?;
            create(&file, 0o600, &mut current)?;
        }
        state_file = Some(file);
    }
    Ok((state, state_file))
}

/// The record that `terraform init` writes for a declared local backend. Without it, Terraform prompts to migrate the
/// workspace states. If no backend is declared, the record itself causes that prompt.
const INITIALIZED: &[u8] = br#"{
  "version": 3,
  "terraform_version": "1.0.0",
  "backend": { "type": "local", "config": { "path": null, "workspace_dir": null }, "hash": 0 }
}
"#;

/// Selects a Terraform workspace like `terraform workspace select`, and returns its state directory. `has_backend` is
/// whether a backend is declared, even by the generated override.
fn select_workspace(workdir: &Path, name: &str, has_backend: bool) -> Result<PathBuf, Error> {
    let make = |path: PathBuf| match DirBuilder::new().recursive(true).mode(0o755).create(&path) {
        Ok(()) => Ok(path),
        Err(cause) => Err(Error::Unwritable { path, cause }),
    };
    let own = make(workdir.join(".terraform"))?;
    create(&own.join("environment"), 0o644, &mut name.as_bytes())?;
    if has_backend {
        create(&own.join("terraform.tfstate"), 0o644, &mut &*INITIALIZED)?;
    }
    make(workdir.join("terraform.tfstate.d").join(name))
}

fn create(path: &Path, mode: u32, content: &mut dyn io::Read) -> Result<(), Error> {
    OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .and_then(|mut file| io::copy(content, &mut file))
        .map(drop)
        .map_err(|cause| Error::Unwritable { path: path.to_owned(), cause })
}

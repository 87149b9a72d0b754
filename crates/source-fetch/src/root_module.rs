//! Determines state storage from a root module and the workspace's settings.

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use files::text::{self, TextError};

use crate::backend::{self, BackendMode, ReplacedBackend};
use crate::error::Error;
use crate::evidence::{self, Evidence};
use crate::module_files::{Dialect, terraform_files};
use crate::report::DetectedStorage;
use crate::request::{FetchRequest, Invocation, TerraformWorkspace};

fn inspect(directory: &Path, dialect: Dialect) -> Option<BackendMode> {
    let files = terraform_files(directory, dialect).ok().filter(|files| !files.is_empty())?;
    backend::detect(directory, &files).ok()
}

/// Where the configuration in this directory stores its state; `None` if it cannot be read.
pub fn detect_state_storage(directory: &Path, dialect: Dialect) -> Option<DetectedStorage> {
    Some(inspect(directory, dialect)?.storage().0)
}

/// Whether the configuration has a `cloud` block or the `remote` backend; `None` if it cannot be read.
pub fn uses_remote_workspace(directory: &Path, dialect: Dialect) -> Option<bool> {
    Some(inspect(directory, dialect)?.is_remote())
}

/// The existing state found in a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    /// Where runs would store the state.
    pub storage: DetectedStorage,
    /// State files that are not empty, each with a summary such as "serial 5, 3 resources".
    pub files: Vec<(PathBuf, String)>,
    /// Whether the state is in a remote service or a former backend, from which it must be pulled.
    pub needs_pull: bool,
    /// The selected Terraform workspace, unless that is `default`.
    pub selected: Option<String>,
}

/// Finds the existing states of the configuration in this directory; `None` if it cannot be read.
pub fn survey(directory: &Path, dialect: Dialect) -> Option<Survey> {
    let (kept, instead_of, local) = inspect(directory, dialect)?.storage();
    let Evidence { states, initialised, selected } = evidence::collect(directory, &local);
    let files = states.into_iter().filter_map(|state| Some((state.path, state.content.summary()?))).collect();
    let needs_pull = kept == DetectedStorage::ByDaemon && (instead_of.is_some() || initialised.is_some());
    Some(Survey { storage: kept, files, needs_pull, selected })
}

/// Checks that the files named in the settings are part of the configuration in `work`, and are text.
pub(crate) fn check_files(invocation: &Invocation, work: &Path, root: &Path) -> Result<(), Error> {
    let work = fs::canonicalize(work).unwrap_or_else(|_| work.to_owned());
    let exists = |path: &str| {
        fs::canonicalize(root.join(path)).is_ok_and(|file| file.starts_with(&work) && file.is_file())
    };
    for (setting, paths) in
        [("var_files", &invocation.var_files), ("backend_config_files", &invocation.backend_config_files)]
    {
        if let Some(path) = paths.iter().find(|path| !exists(path)) {
            return Err(Error::MissingFile { setting, path: path.into() });
        }
        for path in paths {
            check_text(&root.join(path)).map_err(|cause| Error::NotText {
                setting,
                path: path.into(),
                cause,
            })?;
        }
    }
    Ok(())
}

/// Detects encodings that Terraform rejects with an unclear error, and line endings that it silently misreads.
fn check_text(file: &Path) -> Result<(), TextError> {
    let mut start = Vec::new();
    // Leave unreadable files for Terraform to report.
    let _ = fs::File::open(file).and_then(|file| file.take(64 * 1024).read_to_end(&mut start));
    if file.extension().is_some_and(|extension| extension == "json") {
        text::check_unmarked(&start)
    } else {
        text::check_line_endings(text::without_mark(&start)?)
    }
}

/// Completes a partial backend with the workspace's backend arguments.
pub(crate) fn with_backend_config(
    keeping: BackendMode,
    invocation: &Invocation,
    root: &Path,
) -> Result<BackendMode, Error> {
    let files = &invocation.backend_config_files;
    let in_files = || files.iter().rev().find_map(|file| path_is_absolute(&root.join(file)));
    match keeping {
        _ if !invocation.has_backend_config && files.is_empty() => Ok(keeping),
        BackendMode::Backend(_) => Ok(keeping),
        BackendMode::DaemonOverride { of: ReplacedBackend::Local(_), .. }
            if invocation.backend_path_is_absolute.or_else(in_files) == Some(true) =>
        {
            Ok(BackendMode::Backend("local".to_owned()))
        }
        BackendMode::Daemon | BackendMode::DaemonOverride { .. } => Err(Error::UnusedBackendConfig),
    }
}

/// Whether the `path` argument in a backend configuration file is absolute; `None` without one.
fn path_is_absolute(file: &Path) -> Option<bool> {
    let bytes = text::read_bytes(fs::File::open(file).ok()?, 16 << 20).ok()?;
    // Terraform allows invalid UTF-8 in comments.
    let text = String::from_utf8_lossy(&bytes);
    if file.extension().is_some_and(|extension| extension == "json") {
        let arguments: serde_json::Value = serde_json::from_str(&text).ok()?;
        return Some(arguments["path"].as_str()?.starts_with('/'));
    }
    let document = hcl_reader::parse(&text, text.len()).ok()?;
    let path = &document.body.attribute("path")?.value.kind;
    Some(matches!(path, hcl_reader::Kind::String(path) if path.starts_with('/')))
}

/// The Terraform workspace for a state that the daemon stores; `None` for `default`.
pub(crate) fn terraform_workspace<'a>(request: &'a FetchRequest, keeping: &BackendMode) -> Option<&'a str> {
    let name = match &request.invocation.terraform_workspace {
        TerraformWorkspace::Configured(name) | TerraformWorkspace::Established(name) => name,
        TerraformWorkspace::Undecided if request.source.is_recorded() || keeping.is_remote() => {
            &request.workspace
        }
        TerraformWorkspace::Undecided => return None,
    };
    // The name is used as a path component.
    Some(name.as_str()).filter(|name| !["", "default", ".", ".."].contains(name) && !name.contains('/'))
}

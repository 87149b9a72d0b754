//! Refuses a `local` backend whose state would be deleted with the run's temporary directories.
//!
//! The check is a step in the run's sandbox, because only there do paths and links mean what they mean to the engine.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use serde_json::Value;

use crate::state_files::BACKEND_RECORD;
use crate::temporary::SHARED;

/// Runs in the root module, after `init`. The arguments are the directories that outlast the run, or that the daemon collects.
pub fn run_check(lasting: impl Iterator<Item = OsString>) -> ExitCode {
    let record = File::open(BACKEND_RECORD).ok();
    let record: Option<Value> = record.and_then(|file| serde_json::from_reader(BufReader::new(file)).ok());
    let workspace = std::env::var(crate::TERRAFORM_WORKSPACE).unwrap_or_else(|_| "default".to_owned());
    let lasting = Vec::from_iter(lasting.map(PathBuf::from));
    let path = record.as_ref().and_then(|record| local_path(&record["backend"], &workspace));
    let Some(path) = path.filter(|path| is_temporary(path, &lasting)) else { return ExitCode::SUCCESS };
    let _ = writeln!(
        io::stderr(),
        "\nError: The state at {path:?} would be lost\n\nA run's temporary directories are deleted with it. Move the state, or \
         list its directory in `writable_paths`, or `--writable-path` on an agent."
    );
    ExitCode::FAILURE
}

/// The file of a `local` backend, or its directory of Terraform workspaces.
fn local_path<'a>(backend: &'a Value, workspace: &str) -> Option<&'a Path> {
    let argument = if workspace == "default" { "path" } else { "workspace_dir" };
    backend["config"][argument].as_str().filter(|_| backend["type"] == "local").map(Path::new)
}

fn is_temporary(path: &Path, lasting: &[PathBuf]) -> bool {
    let target = resolved(path);
    let is_in = |directory: &Path| target.starts_with(resolved(directory));
    path.is_absolute()
        && SHARED.map(Path::new).into_iter().any(is_in)
        && !lasting.iter().any(|one| is_in(one))
}

/// Resolves the links in the part of a path that exists.
fn resolved(path: &Path) -> PathBuf {
    let through = |start: &Path| Some(start.canonicalize().ok()?.join(path.strip_prefix(start).ok()?));
    path.ancestors().find_map(through).unwrap_or_else(|| path.to_owned())
}

//! Fetches a workspace's Terraform configuration for one run.
//!
//! This runs as the executor step `signalbox take-configuration REQUEST`, whose output starts the plan log. It copies
//! the configuration into the work directory and archives it. Unless the configuration has an external backend, it also
//! installs the workspace's current state.
//!
//! Invariants:
//!
//! - The work directory receives only files, directories and symlinks that stay inside it. Nothing is written through a
//!   symlink.
//! - Content that cannot be fetched is withheld: reading it fails, and a workspace that may use it is refused.
//! - Only regular files and directories are opened, so no open can block.
//! - A state file in the source is never used. The backend is detected as Terraform would detect it, or the fetch
//!   fails.
//! - The archive is reproducible, and contains no generated files.
//! - The report is written last and marks success, so the step can be killed and repeated at any time.
//!
//! Each [`Error`] describes the problem and its fix. Repositories are fetched by the `git` on the `PATH`, with the
//! current user's credentials, and git's errors go to the log.

mod backend;
mod directory;
mod display;
mod error;
mod evidence;
mod existing_state;
mod export;
mod exported;
mod fetch;
mod git;
mod gzip;
mod ignore;
mod lfs;
mod lfs_pointer;
mod link;
mod listing;
mod long_names;
mod module_calls;
mod module_files;
mod named_paths;
mod own_data;
mod placeholders;
mod private_files;
mod record;
mod remote;
mod report;
mod repository;
mod request;
mod root_module;
mod selection;
mod state_setup;
mod submodules;
mod tree;
mod unit;
mod unpack;
mod usage;
mod variables;
mod withheld;

use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

pub use directory::ignore_rules_in;
pub use error::{Error, Kind, Placeholder};
pub use evidence::terraform_workspace_of;
pub use existing_state::{ExistingState, MigrationAdvice};
pub use fetch::fetch;
pub use git::reference_error;
pub use ignore::IgnoreRules;
pub use module_calls::may_download_modules;
pub use module_files::{Dialect, in_merge_order, is_override, terraform_files};
pub use own_data::{find_own_data, is_own_data};
pub use private_files::is_loaded_automatically;
pub use remote::git_access;
pub use report::{Commit, DetectedStorage, Digest, FetchReport, GitRef, Unit};
pub use request::{FORMAT, FetchRequest, Invocation, Limits, Mirrored, Reuse, Source, TerraformWorkspace};
pub use root_module::{Survey, detect_state_storage, survey, uses_remote_workspace};
pub use unit::{inspect_unit, read_unit, stack_of, state_inputs, uses_repository_name};
pub use unpack::{unpack, validate_archive};
pub use variables::{Declaration, assigned_in};
pub use withheld::withheld_links;

/// Runs the executor step `take-configuration` on a request file.
///
/// Exits with 0 after writing the report, or with 1 after logging the error as the last line.
pub fn run_fetch(request_path: &Path) -> ExitCode {
    let taken = read(request_path).and_then(|request| fetch(&request, &mut io::stdout()));
    match taken {
        Ok(_) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(io::stderr(), "Error: Cannot fetch the configuration: {error}.");
            ExitCode::FAILURE
        }
    }
}

fn read(path: &Path) -> Result<FetchRequest, Error> {
    let unreadable = |reason: String| Error::Request { path: path.to_owned(), reason };
    let text = std::fs::read(path).map_err(|cause| unreadable(cause.to_string()))?;
    serde_json::from_slice(&text).map_err(|error| unreadable(error.to_string()))
}

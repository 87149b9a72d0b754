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
mod entry;
mod error;
mod estate;
mod evidence;
mod git;
mod gzip;
mod ignore;
mod lfs;
mod lfs_pointer;
mod link;
mod long_names;
mod module_calls;
mod module_files;
mod pack;
mod record;
mod remote;
mod report;
mod request;
mod root_module;
mod selection;
mod stand_ins;
mod state_setup;
mod submodules;
mod take;
mod tree;
mod unit;
mod unpack;
mod variables;
mod words;

use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

pub use error::{Error, Kind, StandIn};
pub use estate::{Advice, Elsewhere};
pub use evidence::terraform_workspace_of;
pub use git::wrong_reference;
pub use module_calls::may_download_modules;
pub use module_files::{Dialect, terraform_files};
pub use record::is_loaded_automatically;
pub use remote::git_access;
pub use report::{Commit, Digest, GitRef, StateKept, TakeReport, Unit};
pub use request::{FORMAT, Invocation, Limits, Mirrored, Source, TakeRequest, TerraformWorkspace};
pub use root_module::{Survey, kept_in, survey, uses_remote_workspace};
pub use take::take;
pub use unit::{inspect_unit, read_unit};
pub use unpack::{examine, unpack};
pub use variables::Declaration;
pub use words::without_credentials;

/// The prefix of the log line that reports a failed fetch.
pub const REFUSAL: &str = "Cannot fetch the configuration: ";

/// Runs the executor step `take-configuration` on a request file.
///
/// Exits with 0 after writing the report, or with 1 after logging the error as the last line.
pub fn run_take(request_path: &Path) -> ExitCode {
    let taken = read(request_path).and_then(|request| take(&request, &mut io::stdout()));
    match taken {
        Ok(_) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(io::stderr(), "{REFUSAL}{error}.");
            ExitCode::FAILURE
        }
    }
}

fn read(path: &Path) -> Result<TakeRequest, Error> {
    let unreadable = |reason: String| Error::Request { path: path.to_owned(), reason };
    let text = std::fs::read(path).map_err(|cause| unreadable(cause.to_string()))?;
    serde_json::from_slice(&text).map_err(|error| unreadable(error.to_string()))
}

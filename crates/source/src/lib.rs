//! Takes the terraform configuration of a workspace for one run.
//!
//! It is a step of an executor, `signalbox take-configuration REQUEST`: a short process whose output is the head of the
//! plan's log. It brings the configuration from where its users keep it into the directory that terraform runs in,
//! keeps a record of it, and puts the state of the workspace there if no backend of the configuration's own keeps it.
//!
//! What always holds:
//!
//! - nothing but files, directories and symbolic links that stay inside the configuration gets into the work directory,
//!   and nothing is written through a link;
//! - nothing is opened of which it is not known that it is a file or a directory, so nothing is waited for;
//! - a state that lies in the source is never used. Where the state is kept is read from the configuration as terraform
//!   would read it, or the configuration is refused: there is no guess;
//! - the record holds what the user wrote, nothing of ours, and equal configurations give equal bytes;
//! - the report is written last. Without it, nothing was taken; the step can be killed at any moment and repeated.
//!
//! What goes wrong is an [`Error`], which names the thing and what would be right. A repository is fetched by the `git`
//! of the `PATH`, with its user's own credentials; why it fails it says itself in the log.

mod backend;
mod directory;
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

pub use error::{Error, Kind};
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
pub use stand_ins::StandIn;
pub use take::take;
pub use unit::{inspect_unit, read_unit};
pub use unpack::{examine, unpack};
pub use variables::Declaration;
pub use words::without_credentials;

/// What the line in the log begins with that says why a configuration was not taken.
pub const REFUSAL: &str = "Cannot fetch the configuration: ";

/// The step `take-configuration` of an executor: does what the request file says and tells the reader of the log.
///
/// Exit code 0: taken, and the report is written. 1: not taken; the log's last line says why and what would be right.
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

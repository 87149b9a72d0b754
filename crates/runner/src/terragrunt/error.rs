//! Terragrunt unit errors. They become the run's error, so they name settings and never quote values.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;

use lifecycle::StageError;
use serde::de::DeserializeOwned;

use crate::run_files::read_json;

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("cannot start `terragrunt` ({0}); install it in the PATH of the daemon or agent")]
    Start(io::Error),
    #[error("{0}")]
    Version(String),
    #[error("{0}")]
    Refused(String),
    #[error("the run's credentials cannot assume its `iam_role`; see Terragrunt's messages in the log")]
    Role,
    #[error("its `exclude` block excludes `{0}`")]
    Excluded(&'static str),
    #[error("its stack generates no unit in the working directory")]
    NotGenerated,
    #[error(
        "its stack makes it depend on {0:.200}, which the repository does not show, so its runs cannot be ordered; \
         keep the stack file in the repository, and do not take that path from the environment"
    )]
    Unordered(String),
    #[error("Terragrunt failed; see its messages in the log")]
    Failed,
    #[error("Terragrunt did not run `{0}`; check the unit's `exclude` block and its hooks")]
    NotRun(String),
    #[error("{what} is not supported; {fix}")]
    Unsupported { what: String, fix: &'static str },
    #[error("it sets `prevent_destroy`")]
    Protected,
    #[error("it needs mock outputs{0}, which are never applied; {1}, or start a plan-only run")]
    NeedsMocks(String, &'static str),
    #[error("its module is outside the run's directory")]
    Outside,
    #[error(transparent)]
    Module(#[from] source_fetch::Error),
    #[error(transparent)]
    File(#[from] StageError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

pub(super) fn unsupported(what: impl Into<String>, fix: &'static str) -> Error {
    Error::Unsupported { what: what.into(), fix }
}

/// Reads a JSON file that an earlier process must have written.
pub(super) fn read<T: DeserializeOwned>(path: &Path) -> Result<T, Error> {
    Ok(read_json(path)?.ok_or_else(|| StageError::Permanent(format!("{} is missing", path.display())))?)
}

/// Writes a line to the run's log.
pub(super) fn log(line: &str) {
    let _ = writeln!(io::stderr(), "{}", text::escaped(line));
}

/// Logs the error of a step.
pub(super) fn exit_code(result: Result<(), Error>) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    log(&format!("Error: Cannot run the Terragrunt unit: {error}."));
    ExitCode::FAILURE
}

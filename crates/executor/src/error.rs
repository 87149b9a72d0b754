//! Errors from launching, observing and controlling executions.

use std::io;
use std::path::{Path, PathBuf};

/// An error from an operation on an execution.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The spec failed validation.
    #[error("the execution's spec is not valid: {reasons}")]
    InvalidSpec {
        /// All validation failures.
        reasons: String,
    },
    /// A path that must be absolute is not.
    #[error("{path:?} is not an absolute path")]
    RelativePath {
        /// The path.
        path: PathBuf,
    },
    /// An I/O operation failed.
    #[error("cannot {what} {path:?}: {source}")]
    Io {
        /// The operation, such as "read".
        what: &'static str,
        /// The affected path.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// A file in the execution directory is corrupt.
    #[error("{path:?} is damaged: {why}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The parse error.
        why: String,
    },
    /// A file of the execution was written by a newer release.
    #[error(
        "{path:?} has format {found}, and this release knows formats up to {known}: use the release that wrote it"
    )]
    UnknownFormat {
        /// The file.
        path: PathBuf,
        /// The file's format version.
        found: u64,
        /// The newest supported version.
        known: u32,
    },
    /// The executor could not be started.
    #[error("cannot start the executor {program:?}: {why}")]
    Launch {
        /// The executor's program.
        program: PathBuf,
        /// The cause, including any output from the executor.
        why: String,
    },
    /// The executor is alive but does not respond.
    #[error("the executor of {directory:?} did not respond: {why}")]
    Control {
        /// Its execution directory.
        directory: PathBuf,
        /// The cause.
        why: String,
    },
    /// The executor died, and its orphaned processes cannot be killed.
    #[error("processes of {directory:?} were killed and have not exited: {pids}")]
    Leftovers {
        /// The execution directory.
        directory: PathBuf,
        /// The PIDs of the surviving processes.
        pids: String,
    },
    /// The lock is held by a process that is not visible from here, so the execution's status is unknown.
    #[error(
        "{directory:?} is locked by a process that cannot be seen from here (another container?): end it, or wait for it"
    )]
    HeldElsewhere {
        /// The execution directory.
        directory: PathBuf,
    },
}

impl Error {
    /// Whether the error is transient, so that a retry may succeed.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Io { source, .. } => files::is_transient(source),
            // Launch errors are only strings and cannot be classified. A stuck process may still exit or respond.
            Self::Launch { .. }
            | Self::Control { .. }
            | Self::Leftovers { .. }
            | Self::HeldElsewhere { .. } => true,
            Self::InvalidSpec { .. }
            | Self::RelativePath { .. }
            | Self::Damaged { .. }
            | Self::UnknownFormat { .. } => false,
        }
    }

    pub(crate) fn io(what: &'static str, path: impl AsRef<Path>) -> impl FnOnce(io::Error) -> Self {
        let path = path.as_ref().to_owned();
        move |source| Self::Io { what, path, source }
    }
}

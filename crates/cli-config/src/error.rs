//! Errors from loading a CLI configuration.

use std::io;
use std::path::PathBuf;

/// An error from loading a CLI configuration.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file or directory exists but cannot be read.
    #[error("cannot read the CLI configuration {}: {cause}", path.display())]
    Read {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// A file has a syntax error or an invalid setting.
    #[error("invalid CLI configuration {}: {problem}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// A description of the problem.
        problem: String,
    },
}

//! Fatal agent errors.

use std::io;
use std::path::PathBuf;

/// Why an agent cannot start or continue.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The address or the token is malformed.
    #[error("{0}")]
    Invalid(String),
    /// The data directory cannot be used.
    #[error("cannot use the data directory {}: {source}; choose another with --data-dir", path.display())]
    DataDir {
        /// The directory.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The daemon rejects the token or the protocol version.
    #[error("{0}")]
    Rejected(String),
}

//! The reasons for not using the cache.

use std::io;

/// Why schemas cannot be read or served. The run then uses the provider.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A stored entry fails its checksum, or a response cannot be parsed.
    #[error("the schemas are damaged")]
    Damaged,
    /// The provider or the run is of a kind that the cache does not support.
    #[error("{0}")]
    Unsupported(String),
    /// A file, socket or process failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The plugin connection failed.
    #[error(transparent)]
    Connection(#[from] h2::Error),
    /// The plan is not a zip archive, for example because it is encrypted.
    #[error("cannot read the plan: {0}")]
    Plan(#[from] zip::result::ZipError),
}

impl Error {
    pub(crate) fn other(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self::Io(io::Error::other(error))
    }
}

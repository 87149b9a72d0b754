//! The crate's error.

use std::io;
use std::path::{Path, PathBuf};

/// An error from building, moving or storing a checkout.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file system operation failed.
    #[error("{}: {cause}", .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// Copying the content of a new file failed, on either side.
    #[error("{} cannot be copied: {cause}", .path.display())]
    Copy {
        /// The path within the configuration.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// Stored data differs from its description.
    #[error("{0} is damaged")]
    Damaged(String),
}

impl Error {
    /// Whether a retry may succeed, as after a full disk.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Io { cause, .. } | Self::Copy { cause, .. } => files::is_transient(cause),
            Self::Damaged(_) => false,
        }
    }
}

/// Names the file of a failed operation.
pub(crate) trait At<T> {
    fn at(self, path: &Path) -> Result<T, Error>;
}

impl<T, E: Into<io::Error>> At<T> for Result<T, E> {
    fn at(self, path: &Path) -> Result<T, Error> {
        self.map_err(|cause| Error::Io { path: path.to_owned(), cause: cause.into() })
    }
}

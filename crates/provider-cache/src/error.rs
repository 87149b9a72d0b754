//! Installation errors, and reasons to bypass the cache.

use std::io;
use std::path::{Path, PathBuf};

/// A failure that leaves the working directory unfit for `terraform init`.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {}: {cause}", path.display())]
pub struct Error {
    action: &'static str,
    path: PathBuf,
    cause: io::Error,
}

impl Error {
    pub(crate) fn file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |cause| Self { action, path: path.to_owned(), cause }
    }
}

/// Why a provider is left to the engine's own installer.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Bypass(String);

impl Bypass {
    pub(crate) fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

impl From<Error> for Bypass {
    fn from(error: Error) -> Self {
        Self(error.to_string())
    }
}

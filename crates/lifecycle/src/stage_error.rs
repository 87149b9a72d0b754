//! Transient and permanent stage errors.

use std::fmt::Display;
use std::io;
use std::path::Path;

/// An error while preparing a stage or processing its result.
#[derive(Debug, thiserror::Error)]
pub enum StageError {
    /// A permanent error: the stage has failed.
    #[error("{0}")]
    Permanent(String),
    /// A transient error: the attempt is repeated.
    #[error("{0}")]
    Transient(String),
    /// A transient error of the store. It keeps its type, so that the API can tell an agent the cause.
    #[error(transparent)]
    Storage(Box<dyn std::error::Error + Send + Sync>),
}

impl StageError {
    /// A failed file operation. [`files::is_transient`] decides whether it is transient.
    pub fn file(what: &str, path: &Path, error: &io::Error) -> Self {
        let words = format!("can't {what} {}: {error}", path.display());
        if files::is_transient(error) { Self::Transient(words) } else { Self::Permanent(words) }
    }

    /// Whether repeating the attempt may help.
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::Transient(_) | Self::Storage(_))
    }

    /// Wraps the join error of a background task as a transient error.
    pub fn from_join_error(error: &impl Display) -> Self {
        Self::Transient(error.to_string())
    }
}

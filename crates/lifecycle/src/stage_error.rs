//! Transient and permanent stage errors.

use std::fmt::Display;
use std::io;
use std::path::Path;

/// An error while preparing a stage or processing its result.
#[derive(Debug, thiserror::Error)]
pub enum StageError {
    /// A permanent error: the stage has failed.
    #[error("{0}")]
    Impossible(String),
    /// A transient error: the attempt is repeated.
    #[error("{0}")]
    NotNow(String),
}

impl StageError {
    /// A failed file operation. [`files::can_pass`] decides whether it is transient.
    pub fn file(what: &str, path: &Path, error: &io::Error) -> Self {
        let words = format!("can't {what} {}: {error}", path.display());
        if files::can_pass(error) { Self::NotNow(words) } else { Self::Impossible(words) }
    }

    /// Whether repeating the attempt may help.
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::NotNow(_))
    }

    /// Wraps the join error of a background task as a transient error.
    pub fn broken_off(error: &impl Display) -> Self {
        Self::NotNow(error.to_string())
    }
}

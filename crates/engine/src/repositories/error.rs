//! Why a repository could not be followed.

use crate::Refusal;

/// An error while following a repository. All variants are retried.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Error {
    #[error(transparent)]
    Store(#[from] store::Error),
    #[error(transparent)]
    Git(#[from] git_mirror::Error),
    #[error(transparent)]
    Forge(#[from] forge_client::Error),
    #[error("the data directory has less free space than min_free_space")]
    LowSpace,
    #[error("{0}")]
    Other(String),
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        match error {
            Error::Store(error) => Self::Failed(error),
            other => Self::Conflict(other.to_string()),
        }
    }
}

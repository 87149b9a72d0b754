//! The errors of a driver's turn.

use lifecycle::StageError;
use store::RecordError;

/// Why a turn failed. A running execution is not affected.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DriverError {
    #[error(transparent)]
    Store(#[from] store::Error),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error(transparent)]
    Stage(#[from] StageError),
}

impl DriverError {
    pub(super) fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            Self::Record(error) => error.is_transient(),
            Self::Stage(error) => error.is_transient(),
        }
    }
}

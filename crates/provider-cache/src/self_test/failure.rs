//! Why a trial of the self-test has not passed.

use std::io;

use crate::error::{Bypass, Error};

#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum Failure {
    /// The engine has ended by itself, with another result than expected.
    #[error("{0}")]
    Engine(String),
    /// The trial could not be carried out, as after a timeout or on a full disk.
    #[error("{0}")]
    Machine(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Machine(error.to_string())
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Machine(error.to_string())
    }
}

impl From<Bypass> for Failure {
    fn from(reason: Bypass) -> Self {
        Self::Machine(reason.to_string())
    }
}

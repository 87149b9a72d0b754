//! Why a module is left to the engine.

use std::io;

/// A reason for the log. It never fails a run.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum Bypass {
    #[error("{0}")]
    Unsupported(String),
    #[error("cannot {action}: {cause}")]
    Failed { action: &'static str, cause: String },
}

impl Bypass {
    pub(crate) fn unsupported(reason: &str) -> Self {
        Self::Unsupported(reason.to_owned())
    }

    pub(crate) fn failed(action: &'static str) -> impl Fn(io::Error) -> Self {
        move |error| Self::Failed { action, cause: error.to_string() }
    }
}

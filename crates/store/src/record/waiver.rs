//! Requirements that users have lifted for one run.

use jiff::Timestamp;
use lifecycle::id::RunId;
use serde::{Deserialize, Serialize};

/// A requirement that a user can lift for one run, without a change of the run's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Waiver {
    /// The run does not wait for other workspaces.
    Order,
    /// Its soft-mandatory policy failures do not block its pull request.
    Policies,
    /// Its failed plan does not block its pull request.
    Failure,
}

impl Waiver {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Order => "order",
            Self::Policies => "policies",
            Self::Failure => "failure",
        }
    }
}

/// The record of a user's decision to lift a requirement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Waived {
    /// The run that it was lifted for.
    pub run: RunId,
    /// The user.
    pub by: String,
    /// When.
    pub at: Timestamp,
}

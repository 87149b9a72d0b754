//! Workspace locks.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// A manual lock on a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// The user's name.
    pub by: String,
    /// The reason given, which may be empty.
    pub reason: String,
    /// When the lock was acquired.
    pub at: Timestamp,
}

impl Lock {
    /// The [`Lock::by`] of a lock that the daemon set because it could not store a run's state.
    pub const DAEMON: &str = lifecycle::access::DAEMON;
}

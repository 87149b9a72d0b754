use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// A person's lock on a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// The user's name.
    pub by: String,
    /// Why, in their words; may be empty.
    pub reason: String,
    /// Since when.
    pub at: Timestamp,
}

impl Lock {
    /// [`Lock::by`] of a lock that the daemon set itself, since a run left a state that it could not keep.
    pub const DAEMON: &str = lifecycle::access::DAEMON;
}

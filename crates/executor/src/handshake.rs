//! The handshake that a new executor sends to its launcher on stdout.

use serde::{Deserialize, Serialize};

/// One line of JSON; the output is closed after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "handshake", rename_all = "snake_case")]
pub(crate) enum Handshake {
    /// The execution is claimed, durably unless it is repeatable, and can be controlled.
    Claimed,
    /// The execution was already claimed, so this executor exits without running anything.
    Before,
    /// The execution was not claimed and is safe to relaunch.
    Failed { why: String },
}

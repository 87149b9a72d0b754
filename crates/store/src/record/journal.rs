//! The journal of run transitions.

use std::fmt;

use jiff::Timestamp;
use lifecycle::id::{RunEventId, RunId};
use lifecycle::{Rule, State};
use serde::{Deserialize, Serialize};

/// The initiator of an event.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Actor {
    /// A user, by name.
    User(String),
    /// The daemon.
    System,
}

impl Actor {
    /// Returns the user's name, or `None` for the daemon.
    pub fn user(&self) -> Option<&str> {
        match self {
            Self::User(name) => Some(name),
            Self::System => None,
        }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.user().unwrap_or("system"))
    }
}

/// A run's state transition, retained as long as the run. Only the label of a removed user can change in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalEntry {
    /// The ID in the API's `run-events`.
    pub id: RunEventId,
    /// The run whose state changed.
    pub run: RunId,
    /// The position in the global journal, in commit order.
    pub seq: i64,
    /// The time of the transition.
    pub at: Timestamp,
    /// The initiator of the transition.
    pub by: Actor,
    /// The state before; `None` for the creation of the run.
    pub from: Option<State>,
    /// The state after.
    pub to: State,
    /// The row of the transition table; `None` for the creation of the run.
    pub rule: Option<Rule>,
    /// A user's comment or the daemon's explanation.
    pub why: Option<String>,
}

//! The history of a workspace's resources.

use jiff::Timestamp;
use lifecycle::id::{RunId, StateVersionId};
use serde::{Deserialize, Serialize};

/// What changed resources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeSource {
    /// A run whose apply was launched.
    Run(RunId),
    /// A state version that no stored run wrote.
    State(StateVersionId),
}

/// What happened to one resource. Stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct ResourceChange {
    /// The resource's address.
    pub address: String,
    /// A plan's action, or for a state version `added`, `changed`, `removed` or `first-stored`.
    pub action: String,
    /// The names of the attributes that a plan changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<String>,
    /// The address before a move.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<String>,
}

/// One entry in a resource's history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceEvent {
    /// What made the change.
    pub source: ChangeSource,
    /// When the run ended, or the state was stored.
    pub at: Timestamp,
    /// The change.
    pub change: ResourceChange,
}

/// The sources that the history lacks, newest first.
#[derive(Debug, Default)]
pub struct UnindexedChanges {
    /// Finished runs.
    pub runs: Vec<RunId>,
    /// State versions, each with the one before it.
    pub states: Vec<(StateVersionId, Option<StateVersionId>)>,
}

impl UnindexedChanges {
    /// Whether the history is complete.
    pub const fn is_empty(&self) -> bool {
        self.runs.is_empty() && self.states.is_empty()
    }
}

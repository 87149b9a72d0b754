//! Run triggers.

use lifecycle::id::{self, WorkspaceId};
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// Queues a run in its parent workspace when the source workspace applies changes. The object's name is the source's
/// ID, which prevents duplicates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunTrigger {
    /// The source workspace.
    pub source: WorkspaceId,
}

impl ObjectData for RunTrigger {
    type Kind = id::RunTrigger;
}

//! Run triggers.

use lifecycle::id::{self, WorkspaceId};
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// Queues a run in the workspace that is its parent, whenever an apply of another changed something. Its name is the id of that
/// other workspace, so that there are no two for the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunTrigger {
    /// The other workspace.
    pub source: WorkspaceId,
}

impl ObjectData for RunTrigger {
    type Kind = id::RunTrigger;
}

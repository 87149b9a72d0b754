//! Change notifications.

use lifecycle::id::{RunId, WorkspaceId};

/// A notification of a commit. It is only a hint: subscribers must re-read the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Change {
    /// A run was queued or changed.
    Run {
        /// The run's workspace.
        workspace: WorkspaceId,
        /// The run's ID.
        run: RunId,
    },
    /// A workspace was added, removed, locked or unlocked, or has a new configuration or state version.
    Workspace {
        /// The workspace's ID.
        id: WorkspaceId,
    },
}

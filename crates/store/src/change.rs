use lifecycle::id::{RunId, WorkspaceId};

/// Something that was committed: a hint to read again, never the truth itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Change {
    /// A run was queued or changed.
    Run {
        /// Where it runs.
        workspace: WorkspaceId,
        /// Which run.
        run: RunId,
    },
    /// A workspace was added, removed, locked or unlocked, or has a new configuration or state version.
    Workspace {
        /// Which workspace.
        id: WorkspaceId,
    },
}

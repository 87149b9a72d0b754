//! The messages to the supervisor of the workspaces.

use std::collections::BTreeSet;

use lifecycle::attention::Attention;
use lifecycle::id::WorkspaceId;
use lifecycle::slots::Demand;
use store::Change;
use tokio::sync::oneshot;

use super::supervise::Restart;

pub(crate) enum WorkspacesMessage {
    /// Workspaces or their runs have changed. The sender waits for the acknowledgement.
    Changed(Changes, oneshot::Sender<()>),
    /// Read the configuration and the freezes again.
    ConfigurationChanged,
    /// Reconcile the workspaces that may need it.
    Reconcile,
    /// The slots that the runs of a workspace need now.
    Demand {
        workspace: WorkspaceId,
        demands: Vec<Demand>,
        attention: Attention,
    },
    Restart(Restart<WorkspaceId>),
}

/// A batch of store changes.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Workspaces whose runs changed.
    pub(super) runs: BTreeSet<WorkspaceId>,
    /// Workspaces whose own record changed.
    pub(super) workspaces: BTreeSet<WorkspaceId>,
    /// Some changes were missed.
    pub(super) missed: bool,
}

impl From<Restart<WorkspaceId>> for WorkspacesMessage {
    fn from(restart: Restart<WorkspaceId>) -> Self {
        Self::Restart(restart)
    }
}

impl Changes {
    pub(super) fn add(&mut self, change: Change) {
        match change {
            Change::Run { workspace, .. } => self.runs.insert(workspace),
            Change::Workspace { id } => self.workspaces.insert(id),
        };
    }
}

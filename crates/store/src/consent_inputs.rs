//! Orders the launch of an apply with the changes that can make its consent lapse.
//!
//! Consent depends on the watched commit, variables, settings, permissions and upstream pauses, which the engine reads before
//! the launch's transaction. That transaction refuses the launch if any of them may have changed since. They have their own
//! revisions, because a busy daemon's other writes would keep refusing it.

use lifecycle::id::WorkspaceId;

use crate::revision::{Extent, Revision, Revisions};

/// A point in the sequence of changes that consent depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConsentRevision(Revision);

/// Whose consent a write can make lapse. Every write declares that.
///
/// What the launch's own transaction reads needs no declaration: locks, states, baselines, freezes and the run itself.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Lapses {
    /// No one's.
    Nowhere,
    /// That of the runs of this workspace.
    In(WorkspaceId),
    /// That of any run.
    Anywhere,
    /// It depends on the records, so the write calls [`Tx::affects_consent`](crate::writer::Tx::affects_consent).
    AsFound,
}

impl Lapses {
    pub(crate) const fn extent(self) -> Option<Extent> {
        match self {
            Self::Nowhere | Self::AsFound => None,
            Self::In(workspace) => Some(Extent::Workspace(workspace)),
            Self::Anywhere => Some(Extent::All),
        }
    }
}

/// Tracks the changes that consent depends on. Clones share their state.
#[derive(Clone, Default)]
pub struct ConsentInputs(Revisions);

impl ConsentInputs {
    /// The current revision. Read it before the inputs.
    pub fn revision(&self) -> ConsentRevision {
        ConsentRevision(self.0.current())
    }

    /// Whether the workspace's inputs are certainly unchanged since a revision.
    pub fn is_unchanged(&self, workspace: WorkspaceId, since: ConsentRevision) -> bool {
        self.0.is_unchanged(Extent::Workspace(workspace), since.0)
    }

    /// Records a change that readers can already see. The store does this for its own records.
    pub fn changed(&self, extents: &[Extent]) {
        drop(self.0.committing(extents));
    }
}

//! In-memory change tracking, which validates cached reads without a query.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::id::WorkspaceId;

/// The maximum number of workspaces tracked individually. Beyond it, all count as changed and tracking restarts.
const MAX_TRACKED_WORKSPACES: usize = 4096;

/// The number of commits since the store was opened.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Revision(u64);

/// The scope of a read or write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// All records. This is the default for writes.
    All,
    /// One workspace with its runs, their journals and comments, its configurations and its states.
    Workspace(WorkspaceId),
}

/// The revision at which each extent was last written.
#[derive(Clone, Default)]
pub(crate) struct Revisions(Arc<Mutex<Written>>);

#[derive(Default)]
struct Written {
    current: Revision,
    anywhere: Revision,
    everywhere: Revision,
    workspaces: HashMap<WorkspaceId, Revision>,
}

/// A guard for a commit in progress. Dropping it advances the revision.
pub(crate) struct Committing<'r>(&'r Revisions);

impl Revisions {
    pub(crate) fn current(&self) -> Revision {
        self.written().current
    }

    pub(crate) fn is_unchanged(&self, extent: Extent, since: Revision) -> bool {
        let written = self.written();
        match extent {
            Extent::All => written.anywhere <= since,
            Extent::Workspace(id) => {
                written.everywhere <= since && written.workspaces.get(&id).is_none_or(|last| *last <= since)
            }
        }
    }

    /// Marks `extents` as changed. This also invalidates reads during the commit, which may or may not see it.
    pub(crate) fn committing(&self, extents: &[Extent]) -> Committing<'_> {
        let mut written = self.written();
        let next = Revision(written.current.0 + 1);
        for extent in extents {
            written.anywhere = next;
            match extent {
                Extent::Workspace(id) if written.workspaces.len() < MAX_TRACKED_WORKSPACES => {
                    written.workspaces.insert(*id, next);
                }
                Extent::Workspace(_) | Extent::All => {
                    written.everywhere = next;
                    written.workspaces.clear();
                }
            }
        }
        Committing(self)
    }

    fn written(&self) -> MutexGuard<'_, Written> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Committing<'_> {
    fn drop(&mut self) {
        self.0.written().current.0 += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workspace() -> Extent {
        Extent::Workspace(WorkspaceId::generate())
    }

    #[test]
    fn commit_invalidates_earlier_and_concurrent_reads() {
        let (one, other) = (workspace(), workspace());
        let many = std::iter::once(one)
            .chain(std::iter::repeat_with(workspace).take(MAX_TRACKED_WORKSPACES))
            .collect();
        for (written, unchanged) in [
            (vec![], [true, true, true]),
            (vec![one], [false, true, false]),
            (vec![one, other], [false; 3]),
            (vec![Extent::All], [false; 3]),
            (many, [false; 3]),
        ] {
            let revisions = Revisions::default();
            let since = |since| [one, other, Extent::All].map(|read| revisions.is_unchanged(read, since));
            let before = revisions.current();
            let commit = revisions.committing(&written);
            let meanwhile = revisions.current();
            assert_eq!(since(before), unchanged);
            drop(commit);
            assert_eq!(since(meanwhile), unchanged);
            assert_eq!(since(revisions.current()), [true; 3]);
        }
    }
}

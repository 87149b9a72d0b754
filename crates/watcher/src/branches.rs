//! Whether workspaces have applied their branches.

use lifecycle::branch::Status;
use lifecycle::id::WorkspaceId;
use watcher_rules::Cursor;

use crate::Watcher;

/// How a workspace's infrastructure relates to its branch or tag.
#[derive(Debug)]
pub struct BranchStatus {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// Whether it is behind.
    pub status: Status,
    /// The commit that it has applied, unless that was an upload or is unknown.
    pub applied: Option<String>,
}

impl Watcher {
    /// The status of one workspace or of all, as far as they watch a repository and it is known. The caller checks permissions.
    pub async fn branch_statuses(
        &self,
        only: Option<&[WorkspaceId]>,
    ) -> Result<Vec<BranchStatus>, store::Error> {
        let registry = self.context.repositories().registry().await?;
        let watched = match only {
            Some(only) => {
                Vec::from_iter(only.iter().copied().filter(|id| registry.workspaces.contains_key(id)))
            }
            None => Vec::from_iter(registry.workspaces.keys().copied()),
        };
        let found = self.context.store().baselines_with::<Cursor>(&watched).await?;
        let statuses = found.into_iter().filter_map(|(workspace, _, baseline, cursor)| {
            let applied = baseline.applied_code();
            let status = cursor?.status(applied.as_ref())?;
            Some(BranchStatus { workspace, status, applied: applied.and_then(|code| code.revision) })
        });
        Ok(statuses.collect())
    }
}

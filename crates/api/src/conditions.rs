//! The status of workspaces and the details behind it, loaded for a whole list at once.

use std::collections::HashMap;

use engine::PublicSettings;
use lifecycle::id::WorkspaceId;
use store::Workspace;
use wire::{Interruption, WorkspaceConditions, WorkspaceStatus};

use crate::extensions::{auto_apply_pauses, branches, interruptions, workspace_notices, workspace_status};
use crate::jsonapi::Result;
use crate::reader::Reader;

/// The include that adds them to a workspace's document.
pub(crate) const INCLUDE: &str = "signalbox_status";

pub(crate) type Conditions = HashMap<WorkspaceId, (WorkspaceStatus, WorkspaceConditions)>;

impl Reader {
    /// The workspaces belong to one organization.
    pub(crate) async fn conditions(
        &self,
        workspaces: &[&Workspace],
        settings: &HashMap<WorkspaceId, PublicSettings>,
    ) -> Result<Conditions> {
        let Some(organization) = workspaces.first().map(|first| first.organization) else {
            return Ok(Conditions::new());
        };
        let ids = Vec::from_iter(workspaces.iter().map(|workspace| workspace.id));
        let branches = self.api.watcher().branch_statuses(Some(&ids)).await?;
        let mut branches = HashMap::<_, _>::from_iter(branches.into_iter().map(|one| (one.workspace, one)));
        let interruptions = interruptions::visible(self, organization).await?;
        let statuses = HashMap::<_, _>::from_iter(
            self.statuses_of(organization, Some(ids))
                .await?
                .into_iter()
                .map(|(one, status)| (one.id, status)),
        );
        let unlisted = lifecycle::status::of(lifecycle::status::Facts::default());
        let described = workspaces.iter().map(|workspace| {
            let status = statuses.get(&workspace.id).unwrap_or(&unlisted);
            let id = workspace.id.to_string();
            let interruption = interruptions.iter().find(|one| one.affects(&id)).map(|one| Interruption {
                repository: one.repository.clone(),
                reason: one.reason.clone(),
                workspaces: [id.clone()].into(),
                ..*one
            });
            let has_conflict = workspace.hold_reason().is_some() || workspace.orphaned.is_some();
            let conditions = WorkspaceConditions {
                conflict: has_conflict.then(|| workspace_notices::notice(workspace)),
                interruption,
                pause: auto_apply_pauses::of(workspace, status, settings),
                branch: branches.remove(&workspace.id).map(branches::shown),
            };
            (workspace.id, (workspace_status::shown(workspace.id, status), conditions))
        });
        Ok(described.collect())
    }
}

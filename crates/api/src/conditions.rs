//! The status of workspaces and the details behind it, loaded for a whole list at once.

use std::collections::HashMap;

use engine::PublicSettings;
use lifecycle::branch;
use lifecycle::id::WorkspaceId;
use lifecycle::status::Status;
use store::Workspace;
use wire::{
    AutoApplyPause, BranchStatus, Interruption, WorkspaceConditions, WorkspaceNotice, WorkspaceStatus,
};

use crate::extensions::pauses::Origins;
use crate::extensions::{interruptions, workspace_status};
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
        let reasons = Vec::from_iter(statuses.values().flat_map(Status::pause));
        let origins = Origins::of(self, reasons.into_iter()).await?;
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
            let shown = workspace_status::shown(workspace, status, &origins);
            let conditions = WorkspaceConditions {
                conflict: has_conflict.then(|| notice(workspace)),
                interruption,
                pause: pause(&shown)
                    .filter(|_| settings.get(&workspace.id).is_some_and(PublicSettings::auto_applies)),
                branch: branches.remove(&workspace.id).map(branch_status),
            };
            (workspace.id, (shown, conditions))
        });
        Ok(described.collect())
    }
}

fn notice(workspace: &Workspace) -> WorkspaceNotice {
    WorkspaceNotice {
        id: workspace.id.to_string(),
        name: workspace.name.clone(),
        held: workspace.hold_reason().is_some(),
        resource_count: workspace.orphaned.and_then(store::Resources::count),
        message: workspace.notice().unwrap_or_default().to_string(),
    }
}

fn pause(status: &WorkspaceStatus) -> Option<AutoApplyPause> {
    let wire::PauseReason { by, at, run, message, .. } = status.pause.first()?.clone();
    Some(AutoApplyPause { workspace: status.workspace.clone(), by, at, run, message })
}

pub(crate) fn branch_status(found: watcher::BranchStatus) -> BranchStatus {
    let behind = if let branch::Status::Behind(commit) = found.status { Some(commit) } else { None };
    BranchStatus { workspace: found.workspace.to_string(), behind, applied: found.applied }
}

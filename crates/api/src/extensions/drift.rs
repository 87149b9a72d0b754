//! The last drift checks of workspaces.

use std::collections::HashMap;

use lifecycle::access::Action;
use store::Workspace;
use wire::WorkspaceDrift;

use crate::conditions::branch_status;
use crate::document::assessment;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) const PARAMETERS: [Parameter; 1] =
    [Parameter::new("workspace", "The ID of the only workspace to list.")];

/// By the workspace's name.
pub(super) async fn list(
    on: InOrganization,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<WorkspaceDrift>>> {
    let InOrganization { reader, id, .. } = &on;
    let watcher = reader.api.watcher();
    let only = request.query.get("workspace").map(str::parse).transpose();
    let only = only.map_err(|_| ApiError::bad_parameter("workspace", "not the ID of a workspace"))?;
    let ignored = watcher.ignored_drift(only).await?;
    let mut workspaces = reader.visible_of(ignored.keys().copied()).await?;
    workspaces.retain(|_, workspace| workspace.organization == *id);
    let ids = Vec::from_iter(workspaces.keys().copied());
    // Read first, so that a check which is no longer pending has its result among those that follow.
    let pending = watcher.pending_drift_checks().await?;
    let checks = watcher.assessments((ids.len() == 1).then_some(&ids)).await?;
    let branches = watcher.branch_statuses(Some(&ids)).await?;
    let mut branches = HashMap::<_, _>::from_iter(branches.into_iter().map(|one| (one.workspace, one)));
    let queued = reader.api.store().queues(&ids).await?.into_iter().filter(|run| !run.entry.bypasses_queue);
    let open_runs = HashMap::<_, _>::from_iter(queued.rev().map(|run| (run.workspace, run.entry.run)));
    let described = |workspace: Workspace| {
        let check = checks.get(&workspace.id);
        WorkspaceDrift {
            id: workspace.id.to_string(),
            check: assessment::drift(check),
            findings: check.and_then(|check| check.result.clone().ok()),
            error: check.and_then(|check| check.result.clone().err()),
            ignore: ignored[&workspace.id].clone(),
            is_checking: pending.contains(&workspace.id),
            open_run: open_runs.get(&workspace.id).map(ToString::to_string),
            branch: branches.remove(&workspace.id).map(branch_status),
            can_queue: reader.user.access(&workspace).allows(Action::QueueRun),
            workspace: workspace.name,
        }
    };
    let mut all = Vec::from_iter(workspaces.into_values().map(described));
    all.sort_by(|one, other| one.workspace.cmp(&other.workspace));
    Ok(Plain(all))
}

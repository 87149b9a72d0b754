//! Whether workspaces are up to date, or why not.

use lifecycle::status::{self, Finding, Status};
use store::{Visibility, Workspace};
use wire::WorkspaceStatus;

use super::pauses::Origins;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn show(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<WorkspaceStatus>> {
    let found = reader.api.watcher().statuses(&Visibility::Workspaces(vec![workspace.id])).await?.pop();
    let status = found.map_or_else(|| status::of(status::Facts::default()), |(_, status)| status);
    let origins = Origins::of(&reader, status.pause()).await?;
    Ok(Plain(shown(&workspace, &status, &origins)))
}

pub(crate) fn shown(workspace: &Workspace, status: &Status, origins: &Origins) -> WorkspaceStatus {
    let mut labels = Vec::new();
    for label in status.findings.iter().filter_map(Finding::label) {
        if !labels.contains(&label) {
            labels.push(label);
        }
    }
    WorkspaceStatus {
        workspace: workspace.id.to_string(),
        summary: status.summary,
        remark: status.remark.clone(),
        run: status.findings.first().and_then(Finding::run).map(|run| run.to_string()),
        needs_attention: status.needs_attention,
        labels,
        pause: origins.shown(&workspace.name, status.pause()),
    }
}

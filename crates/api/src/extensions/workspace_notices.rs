//! The workspaces that a conflict in the config file blocks, or that were removed from it and still have resources.

use lifecycle::access::Action;
use lifecycle::id::OrganizationId;
use store::Workspace;
use wire::WorkspaceNotice;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;

pub(super) async fn list(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<WorkspaceNotice>>> {
    Ok(Plain(visible(&on.reader, on.id).await?))
}

pub(super) async fn visible(reader: &Reader, id: OrganizationId) -> Result<Vec<WorkspaceNotice>> {
    let mut all = reader.api.store().held_or_orphaned().await?;
    all.retain(|workspace| {
        workspace.organization == id && reader.user.access(workspace).allows(Action::Read)
    });
    Ok(all.iter().map(notice).collect())
}

pub(crate) fn notice(workspace: &Workspace) -> WorkspaceNotice {
    WorkspaceNotice {
        id: workspace.id.to_string(),
        name: workspace.name.clone(),
        held: workspace.hold_reason().is_some(),
        resource_count: workspace.orphaned.and_then(store::Resources::count),
        message: workspace.notice().unwrap_or_default(),
    }
}

//! The workspaces that are held, or were removed from the config file and still have resources.

use lifecycle::access::Action;
use store::Workspace;
use wire::WorkspaceNotice;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) async fn list(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<WorkspaceNotice>>> {
    let InOrganization { reader, id, .. } = on;
    let mut all = reader.api.store().held_or_orphaned().await?;
    all.retain(|workspace| {
        workspace.organization == id && reader.user.access(workspace).allows(Action::Read)
    });
    Ok(Plain(all.iter().map(notice).collect()))
}

fn notice(workspace: &Workspace) -> WorkspaceNotice {
    let mut notice = WorkspaceNotice::default();
    notice.id = workspace.id.to_string();
    notice.name.clone_from(&workspace.name);
    notice.held = workspace.hold_reason().is_some();
    notice.resource_count = workspace.orphaned.and_then(store::Resources::count);
    notice.message = workspace.notice().unwrap_or_default();
    notice
}

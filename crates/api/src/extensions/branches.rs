//! Whether workspaces have applied their branches.

use lifecycle::access::Action;
use lifecycle::branch::Status;
use wire::BranchStatus;

use super::one_workspace;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) async fn list(on: InOrganization, request: AuthorizedRequest) -> Result<Plain<Vec<BranchStatus>>> {
    let InOrganization { reader, id, .. } = on;
    let only = one_workspace::of(&request)?;
    let mut all = reader.api.watcher().branch_statuses(only.as_ref().map(std::slice::from_ref)).await?;
    let workspaces =
        reader.api.store().workspaces_with(&Vec::from_iter(all.iter().map(|one| one.workspace))).await?;
    all.retain(|one| {
        let workspace = workspaces.get(&one.workspace).filter(|workspace| workspace.organization == id);
        workspace.is_some_and(|workspace| reader.user.access(workspace).allows(Action::Read))
    });
    all.sort_by_key(|one| &workspaces[&one.workspace].name);
    Ok(Plain(all.into_iter().map(shown).collect()))
}

pub(crate) fn shown(found: watcher::BranchStatus) -> BranchStatus {
    let behind = if let Status::Behind(commit) = found.status { Some(commit) } else { None };
    BranchStatus { workspace: found.workspace.to_string(), behind, applied: found.applied }
}

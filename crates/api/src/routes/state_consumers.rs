//! Remote state consumers: the workspaces whose runs may read a workspace's state.

use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use store::{Link, Relink, Workspace};
use wire::{RelatedTo, WorkspaceAttributes};

use crate::jsonapi::{ApiError, Result, identity, paginate};
use crate::operation::{
    AuthorizedRequest, NoContent, OnWorkspace, Operation, Page, delete, get, patch, post,
};

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/workspaces/{workspace}/relationships/remote-state-consumers";
    vec![
        get(ALL, Action::Read).summary("Lists the workspaces whose runs may read the state.").to(list),
        post(ALL, Action::Manage).summary("Adds workspaces whose runs may read the state.").refuses().to(add),
        patch(ALL, Action::Manage)
            .summary("Replaces the workspaces whose runs may read the state.")
            .refuses()
            .to(replace),
        delete(ALL, Action::Manage)
            .summary("Removes workspaces whose runs may read the state.")
            .refuses()
            .to(remove),
    ]
}

async fn list(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<WorkspaceAttributes>> {
    let consumers = on.reader.user.authorizer.state_consumers(on.workspace.id);
    let mut seen: Vec<Workspace> = on.reader.visible_of(consumers).await?.into_values().collect();
    seen.sort_by(|one, other| one.name.cmp(&other.name));
    let cut = paginate(request.page, seen);
    let mut documents = Vec::with_capacity(cut.items.len());
    for workspace in &cut.items {
        documents.push(on.reader.workspace_resource(workspace).await?);
    }
    Ok(request.paged(cut.total, documents))
}

async fn relink(on: &OnWorkspace, named: &RelatedTo, how: Relink) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    admin.check_api_managed(&on.workspace)?;
    let mut ids = Vec::new();
    for id in named.ids() {
        let consumer: WorkspaceId = identity(&id)?;
        let found = on.reader.workspace_for(consumer, Action::Read).await?;
        if found.organization != on.workspace.organization {
            return Err(ApiError::not_found(consumer.described()));
        }
        ids.push(id);
    }
    admin.relink(Link::StateConsumer, on.workspace.id, ids, how).await?;
    Ok(NoContent)
}

async fn add(on: OnWorkspace, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, &request.body, Relink::Add).await
}

async fn replace(on: OnWorkspace, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, &request.body, Relink::Replace).await
}

async fn remove(on: OnWorkspace, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    relink(&on, &request.body, Relink::Remove).await
}

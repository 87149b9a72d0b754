//! SSH keys that runs use to fetch code.

use lifecycle::OrganizationPermissionSet;
use lifecycle::access::Action;
use lifecycle::id::SshKeyId;
use store::{Object, ObjectFilter, Settings, SshKey, Workspace};
use wire::{Body, One, SshKeyAttributes, SshKeyChoice, SshKeySettings, WorkspaceAttributes};

use crate::jsonapi::{ApiError, Result, identity};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOrganization, OnSshKey, OnWorkspace, Operation, Page, delete,
    get, patch, post,
};

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_VCS_SETTINGS;
    const ALL: &str = "/api/v2/organizations/{organization}/ssh-keys";
    const ONE: &str = "/api/v2/ssh-keys/{ssh_key}";
    vec![
        get(ALL, SEE).summary("Lists the names of the SSH keys.").to(list),
        post(ALL, MANAGE).summary("Creates an SSH key.").to(create),
        get(ONE, SEE).summary("Reads the name of an SSH key.").to(read),
        patch(ONE, MANAGE).summary("Renames an SSH key.").to(change),
        delete(ONE, MANAGE).summary("Deletes an SSH key that no workspace uses.").conflicts().to(remove),
        patch("/api/v2/workspaces/{workspace}/relationships/ssh-key", Action::Manage)
            .summary("Assigns an SSH key to a workspace, or unassigns it.")
            .refuses()
            .to(assign),
    ]
}

fn document(key: &Object<SshKey>) -> wire::SshKey {
    wire::SshKey::new(key.id, SshKeyAttributes { name: key.name().to_owned() })
        .link("self", format!("/api/v2/ssh-keys/{}", key.id))
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<SshKeyAttributes>> {
    let found = on.reader.api.store().objects::<SshKey>(&ObjectFilter::within(on.id), request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(document).collect()))
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<SshKeySettings>>,
) -> Result<Created<One<SshKeyAttributes>>> {
    let SshKeySettings { name, value } = request.body.data.attributes;
    let (name, value) = (name.apply(None).unwrap_or_default(), value.apply(None).unwrap_or_default());
    let created = on.reader.api.admin().create_ssh_key(on.id, &name, &value).await?;
    Ok(Created(document(&created).into()))
}

async fn read(on: OnSshKey, _: AuthorizedRequest) -> Result<One<SshKeyAttributes>> {
    Ok(document(&on.key).into())
}

async fn change(
    on: OnSshKey,
    request: AuthorizedRequest<Body<SshKeySettings>>,
) -> Result<One<SshKeyAttributes>> {
    let SshKeySettings { name, value } = request.body.data.attributes;
    if !value.is_kept() {
        return Err(super::organizations::invalid_attribute(
            "value",
            "a key's value cannot be changed; create another key, and delete this one",
        ));
    }
    let name = name.apply(on.key.name.clone()).unwrap_or_default();
    let changed = on.reader.api.admin().rename_ssh_key(&on.key, &name).await?;
    Ok(document(&changed).into())
}

async fn remove(on: OnSshKey, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_ssh_key(&on.key).await?;
    Ok(NoContent)
}

async fn assign(
    on: OnWorkspace,
    request: AuthorizedRequest<Body<SshKeyChoice>>,
) -> Result<One<WorkspaceAttributes>> {
    let engine = on.reader.api.engine();
    let chosen: Option<SshKeyId> = request.body.data.attributes.id.as_deref().map(identity).transpose()?;
    if let Some(id) = chosen {
        let key: Object<SshKey> = crate::reader::or_not_found(engine.store().object(id).await, || {
            ApiError::not_found(id.described())
        })?;
        if key.organization != on.workspace.organization {
            return Err(ApiError::not_found(id.described()));
        }
        store::audit_fact("ssh-key", key.name());
    }
    let change = move |_: &mut Workspace, settings: &mut Settings| {
        settings.ssh_key = chosen;
        Ok(())
    };
    let changed = on
        .reader
        .api
        .admin()
        .change_workspace(on.reader.user.principal(), on.workspace.id, None, None, change)
        .await?;
    on.reader.workspace_document(&changed, &request.include).await
}

//! Workspaces. Those defined in the config file are read-only, and errors point to their definition.

use admin::WorkspaceRequest;
use lifecycle::access::ProjectPermissionSet;
use store::ExecutionMode;
use store::Settings;
use wire::{Body, Data, LockReason, One, Patch, WorkspaceAttributes, WorkspaceSettings};

use super::command_settings::CommandPatch;
use super::tags::{bindings, take_names};
use super::vcs_repo::RepositoryPatch;
use super::{workspace_list, workspace_settings};
use crate::jsonapi::{Result, identity};
use crate::operation::{
    Action, AuthorizedRequest, ById, ByName, Created, NoContent, OnNamedProject, OnWorkspace, Operation,
    Visible, delete, get, patch, post,
};
use crate::reader::Reader;

const INCLUDES: [&str; 17] = [
    crate::conditions::INCLUDE,
    "current_assessment_result",
    "organization",
    "current_run",
    "current_run.plan",
    "current_run.apply",
    "current_run.created_by",
    "current_run.configuration_version",
    "current_run.configuration_version.ingress_attributes",
    "current_configuration_version",
    "current_configuration_version.ingress_attributes",
    "current_state_version",
    "outputs",
    "locked_by",
    "project",
    "readme",
    "effective_tag_bindings",
];

pub(super) fn operations() -> Vec<Operation> {
    const ALL: &str = "/api/v2/organizations/{organization}/workspaces";
    const NAMED: &str = "/api/v2/organizations/{organization}/workspaces/{name}";
    const ONE: &str = "/api/v2/workspaces/{workspace}";
    vec![
        get(ALL, Visible)
            .summary("Lists the workspaces.")
            .allow_run_tokens()
            .includes(&INCLUDES)
            .parameters(&workspace_list::PARAMETERS)
            .to(workspace_list::list),
        post(ALL, ProjectPermissionSet::CREATE_WORKSPACES)
            .summary("Creates a workspace in the given project, or in the default project.")
            .to(create),
        get(NAMED, Action::Read)
            .summary("Reads a workspace by its name.")
            .allow_run_tokens()
            .includes(&INCLUDES)
            .to(read::<ByName>),
        patch(NAMED, Action::Manage).summary("Updates a workspace.").refuses().to(change::<ByName>),
        delete(NAMED, Action::Delete)
            .summary("Deletes a workspace, even if it manages resources.")
            .conflicts()
            .refuses()
            .to(remove::<ByName>),
        get(ONE, Action::Read)
            .summary("Reads a workspace.")
            .allow_run_tokens()
            .includes(&INCLUDES)
            .to(read::<ById>),
        patch(ONE, Action::Manage).summary("Updates a workspace.").refuses().to(change::<ById>),
        delete(ONE, Action::Delete)
            .summary("Deletes a workspace, even if it manages resources.")
            .conflicts()
            .refuses()
            .to(remove::<ById>),
        post("/api/v2/organizations/{organization}/workspaces/{name}/actions/safe-delete", Action::Delete)
            .summary("Deletes a workspace that manages no resources.")
            .conflicts()
            .refuses()
            .to(remove_safely::<ByName>),
        post("/api/v2/workspaces/{workspace}/actions/safe-delete", Action::Delete)
            .summary("Deletes a workspace that manages no resources.")
            .conflicts()
            .refuses()
            .to(remove_safely::<ById>),
        post("/api/v2/workspaces/{workspace}/actions/lock", Action::Lock)
            .summary("Locks a workspace: its runs stay pending.")
            .conflicts()
            .to(lock),
        post("/api/v2/workspaces/{workspace}/actions/unlock", Action::Lock)
            .summary("Releases the caller's lock.")
            .conflicts()
            .to(unlock),
        post("/api/v2/workspaces/{workspace}/actions/force-unlock", Action::ForceUnlock)
            .summary("Releases any user's lock.")
            .conflicts()
            .to(force_unlock),
    ]
}

async fn read<By>(on: OnWorkspace<By>, request: AuthorizedRequest) -> Result<One<WorkspaceAttributes>> {
    on.reader.workspace_document(&on.workspace, &request.include).await
}

async fn lock(on: OnWorkspace, request: AuthorizedRequest<LockReason>) -> Result<One<WorkspaceAttributes>> {
    let Reader { api, user } = &on.reader;
    let locked = api.engine().lock_workspace(user.principal(), on.workspace.id, request.body.text()).await?;
    on.reader.workspace_document(&locked, &request.include).await
}

async fn unlock(on: OnWorkspace, request: AuthorizedRequest) -> Result<One<WorkspaceAttributes>> {
    let Reader { api, user } = &on.reader;
    let unlocked = api.engine().unlock_workspace(user.principal(), on.workspace.id).await?;
    on.reader.workspace_document(&unlocked, &request.include).await
}

async fn force_unlock(on: OnWorkspace, request: AuthorizedRequest) -> Result<One<WorkspaceAttributes>> {
    let Reader { api, user } = &on.reader;
    let unlocked = api.engine().force_unlock_workspace(user.principal(), on.workspace.id).await?;
    on.reader.workspace_document(&unlocked, &request.include).await
}

async fn create(
    on: OnNamedProject,
    ask: AuthorizedRequest<Body<WorkspaceSettings>>,
) -> Result<Created<One<WorkspaceAttributes>>> {
    let Data { attributes, relationships, .. } = ask.body.data;
    let project = on.project(relationships.id("project").map(identity).transpose()?).await?;
    let mut request = WorkspaceRequest {
        name: attributes.name.clone().apply(None).unwrap_or_default(),
        project: Some(project.id),
        ..WorkspaceRequest::default()
    };
    for (relationship, has_names) in [("tags", true), ("tag-bindings", on.reader.user.is_terraform)] {
        let mut tags = relationships.get(relationship).map(bindings).transpose()?.unwrap_or_default();
        if has_names {
            request.tag_names.extend(take_names(&mut tags));
        }
        request.tags.extend(tags);
    }
    CommandPatch::new(on.reader.api.admin(), &attributes, &ask.headers)
        .await?
        .apply(&mut request.settings)?;
    let repository = RepositoryPatch::new(&on.reader, on.organization, attributes.vcs_repo.clone()).await?;
    let inherited = on.reader.user.authorizer.default_execution_mode(on.organization, project.id);
    workspace_settings::apply(attributes, inherited, &mut request.settings)?;
    repository.apply(&mut request.settings)?;
    if let Some(pool) = request.settings.execution_mode.and_then(ExecutionMode::agent_pool) {
        on.reader.api.admin().check_agent_pool(on.organization, project.id, None, pool).await?;
    }
    let created =
        on.reader.api.admin().create_workspace(on.reader.user.principal(), on.organization, request).await?;
    Ok(Created(on.reader.workspace_document(&created, &ask.include).await?))
}

async fn change<By>(
    on: OnWorkspace<By>,
    request: AuthorizedRequest<Body<WorkspaceSettings>>,
) -> Result<One<WorkspaceAttributes>> {
    let Reader { api, user } = &on.reader;
    let Data { attributes, relationships, .. } = request.body.data;
    let engine = api.engine();
    api.admin().check_api_managed(&on.workspace)?;
    let name = attributes.name.clone();
    let inherited = user.authorizer.default_execution_mode(on.workspace.organization, on.workspace.project);
    // Validate the request before changing anything.
    let mode = engine.public_settings(&[&on.workspace]).await?.remove(&on.workspace.id);
    let mode = mode.filter(|settings| settings.own_execution_mode).map(|settings| settings.execution_mode);
    let mut trial = Settings { execution_mode: mode, ..Settings::default() };
    workspace_settings::apply(attributes.clone(), inherited, &mut trial)?;
    let tags = relationships.get("tag-bindings").map(bindings).transpose()?;
    let project = relationships.id("project").map(identity).transpose()?;
    if let Some(pool) =
        trial.execution_mode.filter(|new| Some(*new) != mode).and_then(ExecutionMode::agent_pool)
    {
        let store::Workspace { organization, id, project: own, .. } = on.workspace;
        api.admin().check_agent_pool(organization, project.unwrap_or(own), Some(id), pool).await?;
    }
    let commands = CommandPatch::new(on.reader.api.admin(), &attributes, &request.headers).await?;
    let repository =
        RepositoryPatch::new(&on.reader, on.workspace.organization, attributes.vcs_repo.clone()).await?;
    let change = move |workspace: &mut store::Workspace, settings: &mut Settings| {
        if let Patch::Set(name) = name {
            workspace.name = name;
        }
        if settings.execution_mode != mode {
            return Err(engine::Refusal::Conflict(
                "the execution mode was changed by another request; try again".to_owned(),
            ));
        }
        // Already validated above.
        let _ = workspace_settings::apply(attributes, inherited, settings);
        repository.apply(settings)?;
        commands.apply(settings)
    };
    let changed =
        api.admin().change_workspace(user.principal(), on.workspace.id, project, tags, change).await?;
    on.reader.workspace_document(&changed, &request.include).await
}

async fn remove<By>(on: OnWorkspace<By>, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_workspace(on.reader.user.principal(), on.workspace.id, false).await?;
    Ok(NoContent)
}

async fn remove_safely<By>(on: OnWorkspace<By>, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_workspace(on.reader.user.principal(), on.workspace.id, true).await?;
    Ok(NoContent)
}

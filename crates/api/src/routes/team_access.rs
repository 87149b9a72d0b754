//! Team access to workspaces and projects.

use authz::access_permissions;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::{Action, ProjectPermissionSet};
use lifecycle::id::{OrganizationId, ProjectId, TeamId, WorkspaceId};
use store::{Object, ObjectFilter, TeamAccess, TeamProjectAccess};
use wire::{
    Body, One, ProjectAttributes, Related, Relationship, TeamAccessAttributes, TeamAccessRelationships,
    TeamAccessSettings, TeamAttributes, TeamProjectAccessAttributes, TeamProjectAccessRelationships,
    TeamProjectAccessSettings, WorkspaceAttributes,
};

use crate::document::access;
use crate::jsonapi::{ApiError, Fault, Parameter, Result, identity};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnNamedWorkspace, OnRequestedProject, OnTeamAccess,
    OnTeamProjectAccess, Operation, Page, delete, get, patch, post,
};
use crate::reader::Reader;

const OF_WORKSPACE: [Parameter; 1] =
    [Parameter::required("filter[workspace][id]", "The ID of the workspace.")];
const OF_PROJECT: [Parameter; 1] = [Parameter::required("filter[project][id]", "The ID of the project.")];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: ProjectPermissionSet = ProjectPermissionSet::READ_ACCESS;
    const MANAGE: ProjectPermissionSet = ProjectPermissionSet::MANAGE_ACCESS;
    const ONE: &str = "/api/v2/team-workspaces/{team_access}";
    const OF_PROJECTS: &str = "/api/v2/team-projects/{team_project_access}";
    vec![
        get("/api/v2/team-workspaces", Action::Read)
            .summary("Lists the team access of a workspace.")
            .parameters(&OF_WORKSPACE)
            .to(list),
        post("/api/v2/team-workspaces", Action::Manage)
            .summary("Grants a team access to a workspace.")
            .refuses()
            .to(create),
        get(ONE, Action::Read).summary("Reads a team's access to a workspace.").to(read),
        patch(ONE, Action::Manage).summary("Updates a team's access to a workspace.").refuses().to(change),
        delete(ONE, Action::Manage).summary("Revokes a team's access to a workspace.").refuses().to(remove),
        get("/api/v2/team-projects", SEE)
            .summary("Lists the team access of a project.")
            .parameters(&OF_PROJECT)
            .to(list_of_project),
        post("/api/v2/team-projects", MANAGE)
            .summary("Grants a team access to a project.")
            .to(create_in_project),
        get(OF_PROJECTS, SEE).summary("Reads a team's access to a project.").to(read_of_project),
        patch(OF_PROJECTS, MANAGE).summary("Updates a team's access to a project.").to(change_of_project),
        delete(OF_PROJECTS, MANAGE).summary("Revokes a team's access to a project.").to(remove_of_project),
    ]
}

/// Parses the ID of a required relationship. A missing one is a 422.
fn required_id<T: crate::jsonapi::Identity>(related: &Related, name: &str) -> Result<T> {
    let missing = || {
        let place = format!("/data/relationships/{name}");
        ApiError::invalid(vec![Fault::at(place, format!("a {name} is required"))])
    };
    identity(related.id(name).ok_or_else(missing)?)
}

/// Resolves the `team` relationship, which must be in the same organization.
fn team(reader: &Reader, related: &Related, organization: OrganizationId) -> Result<TeamId> {
    let id: TeamId = required_id(related, "team")?;
    let team = reader.api.admin().team_for(reader.user.principal(), id, OrganizationPermissionSet::SEE)?;
    if team.organization == organization { Ok(id) } else { Err(ApiError::not_found(id.described())) }
}

fn document(one: &Object<TeamAccess>) -> wire::TeamAccess {
    let relationships = TeamAccessRelationships {
        team: Relationship::one::<TeamAttributes>(one.data.team),
        workspace: Relationship::one::<WorkspaceAttributes>(&one.parent),
    };
    wire::TeamAccess::new(one.id, access::attributes(one.data.access))
        .related(relationships)
        .link("self", format!("/api/v2/team-workspaces/{}", one.id))
}

async fn list(on: OnNamedWorkspace, request: AuthorizedRequest) -> Result<Page<TeamAccessAttributes>> {
    let id: WorkspaceId = identity(request.query.get(OF_WORKSPACE[0].name).unwrap_or_default())?;
    let workspace = on.workspace(id).await?;
    let filter = ObjectFilter::within(workspace.id);
    let found = on.reader.api.store().objects::<TeamAccess>(&filter, request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(document).collect()))
}

async fn create(
    on: OnNamedWorkspace,
    request: AuthorizedRequest<Body<TeamAccessSettings>>,
) -> Result<Created<One<TeamAccessAttributes>>> {
    let data = request.body.data;
    let workspace = on.workspace(required_id(&data.relationships, "workspace")?).await?;
    let engine = on.reader.api.engine();
    on.reader.api.admin().check_api_managed(&workspace)?;
    let team = team(&on.reader, &data.relationships, workspace.organization)?;
    let access = access::changed(None, &data.attributes)?;
    let own = on.reader.user.access(&workspace);
    on.reader.api.admin().check_grantable(
        own,
        access_permissions(access),
        &format!("workspace {}", workspace.name),
    )?;
    let filter = ObjectFilter::within(workspace.id);
    let known: Vec<Object<TeamAccess>> = on.reader.api.store().all_matching(&filter).await?;
    if known.iter().any(|one| one.data.team == team) {
        let why = "Team has already been added: change its existing access";
        return Err(ApiError::invalid(vec![Fault::at("/data/relationships/team", why)]));
    }
    let new = TeamAccess { team, access };
    let created = on
        .reader
        .api
        .admin()
        .create_object(Object::new(workspace.organization, workspace.id, None, new, engine.now()))
        .await?;
    Ok(Created(document(&created).into()))
}

async fn read(on: OnTeamAccess, _: AuthorizedRequest) -> Result<One<TeamAccessAttributes>> {
    Ok(document(&on.access).into())
}

async fn change(
    on: OnTeamAccess,
    request: AuthorizedRequest<Body<TeamAccessSettings>>,
) -> Result<One<TeamAccessAttributes>> {
    let admin = on.reader.api.admin();
    admin.check_api_managed(&on.workspace)?;
    let access = access::changed(Some(on.access.data.access), &request.body.data.attributes)?;
    let own = on.reader.user.access(&on.workspace);
    admin.check_grantable(own, access_permissions(access), &format!("workspace {}", on.workspace.name))?;
    let change = move |one: &mut Object<TeamAccess>| {
        one.data.access = access;
        Ok(())
    };
    Ok(document(&admin.update_object(on.access.id, change).await?).into())
}

async fn remove(on: OnTeamAccess, _: AuthorizedRequest) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    admin.check_api_managed(&on.workspace)?;
    admin.delete_object::<TeamAccess>(on.access.id).await?;
    Ok(NoContent)
}

fn document_of_project(one: &Object<TeamProjectAccess>) -> wire::TeamProjectAccess {
    let relationships = TeamProjectAccessRelationships {
        team: Relationship::one::<TeamAttributes>(one.data.team),
        project: Relationship::one::<ProjectAttributes>(&one.parent),
    };
    wire::TeamProjectAccess::new(one.id, access::project_attributes(&one.data))
        .related(relationships)
        .link("self", format!("/api/v2/team-projects/{}", one.id))
}

async fn list_of_project(
    on: OnRequestedProject,
    request: AuthorizedRequest,
) -> Result<Page<TeamProjectAccessAttributes>> {
    let id: ProjectId = identity(request.query.get(OF_PROJECT[0].name).unwrap_or_default())?;
    let project = on.project(id).await?;
    let filter = ObjectFilter::within(project.id);
    let found = on.reader.api.store().objects::<TeamProjectAccess>(&filter, request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(document_of_project).collect()))
}

/// Checks that the caller holds every permission being granted.
fn check_can_grant(
    reader: &Reader,
    project: &Object<store::Project>,
    given: &TeamProjectAccess,
) -> Result<()> {
    let (authorizer, name) = (reader.api.engine().authorizer(), reader.user.principal());
    let own = authorizer.project_permissions(name, project.organization, project.id);
    let in_workspaces = authorizer.inherited_workspace_permissions(name, project.organization, project.id);
    let place = format!("project {}", project.name());
    let in_project = ProjectPermissionSet::from_bits_truncate(given.project);
    // A caller who lacks the project permissions cannot grant workspace permissions either.
    let in_workspaces = if own.contains(in_project) { in_workspaces } else { Default::default() };
    Ok(reader.api.admin().check_grantable(in_workspaces, access_permissions(given.workspaces), &place)?)
}

async fn create_in_project(
    on: OnRequestedProject,
    request: AuthorizedRequest<Body<TeamProjectAccessSettings>>,
) -> Result<Created<One<TeamProjectAccessAttributes>>> {
    let data = request.body.data;
    let project = on.project(required_id(&data.relationships, "project")?).await?;
    let team = team(&on.reader, &data.relationships, project.organization)?;
    let access = access::project_changed(None, &data.attributes, team)?;
    check_can_grant(&on.reader, &project, &access)?;
    let filter = ObjectFilter::within(project.id);
    let known: Vec<Object<TeamProjectAccess>> = on.reader.api.store().all_matching(&filter).await?;
    if known.iter().any(|one| one.data.team == team) {
        let why = "Team has already been added: change its existing access";
        return Err(ApiError::invalid(vec![Fault::at("/data/relationships/team", why)]));
    }
    let engine = on.reader.api.engine();
    let created = on
        .reader
        .api
        .admin()
        .create_object(Object::new(project.organization, project.id, None, access, engine.now()))
        .await?;
    Ok(Created(document_of_project(&created).into()))
}

async fn read_of_project(
    on: OnTeamProjectAccess,
    _: AuthorizedRequest,
) -> Result<One<TeamProjectAccessAttributes>> {
    Ok(document_of_project(&on.access).into())
}

async fn change_of_project(
    on: OnTeamProjectAccess,
    request: AuthorizedRequest<Body<TeamProjectAccessSettings>>,
) -> Result<One<TeamProjectAccessAttributes>> {
    let before = &on.access.data;
    let access = access::project_changed(Some(before), &request.body.data.attributes, before.team)?;
    check_can_grant(&on.reader, &on.project, &access)?;
    let change = move |one: &mut Object<TeamProjectAccess>| {
        one.data = access;
        Ok(())
    };
    Ok(document_of_project(&on.reader.api.admin().update_object(on.access.id, change).await?).into())
}

async fn remove_of_project(on: OnTeamProjectAccess, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<TeamProjectAccess>(on.access.id).await?;
    Ok(NoContent)
}

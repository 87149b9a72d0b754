//! Team access to workspaces and projects.

use authz::rights_of;
use lifecycle::OrganizationRights;
use lifecycle::access::{Action, ProjectRights};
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
    Ask, Created, NoContent, OnNamedWorkspace, OnProjectAsked, OnTeamAccess, OnTeamProjectAccess, Operation,
    Page, delete, get, patch, post,
};
use crate::reader::Reader;

const OF_WORKSPACE: [Parameter; 1] = [Parameter::needed("filter[workspace][id]", "The ID of the workspace.")];
const OF_PROJECT: [Parameter; 1] = [Parameter::needed("filter[project][id]", "The ID of the project.")];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: ProjectRights = ProjectRights::READ_ACCESS;
    const GIVE: ProjectRights = ProjectRights::MANAGE_ACCESS;
    const ONE: &str = "/api/v2/team-workspaces/{team_access}";
    const OF_PROJECTS: &str = "/api/v2/team-projects/{team_project_access}";
    vec![
        get("/api/v2/team-workspaces", Action::Read)
            .says("Lists the team access of a workspace.")
            .parameters(&OF_WORKSPACE)
            .to(list),
        post("/api/v2/team-workspaces", Action::Manage)
            .says("Grants a team access to a workspace.")
            .refuses()
            .to(create),
        get(ONE, Action::Read).says("Reads a team's access to a workspace.").to(read),
        patch(ONE, Action::Manage).says("Updates a team's access to a workspace.").refuses().to(change),
        delete(ONE, Action::Manage).says("Revokes a team's access to a workspace.").refuses().to(remove),
        get("/api/v2/team-projects", SEE)
            .says("Lists the team access of a project.")
            .parameters(&OF_PROJECT)
            .to(list_of_project),
        post("/api/v2/team-projects", GIVE).says("Grants a team access to a project.").to(create_in_project),
        get(OF_PROJECTS, SEE).says("Reads a team's access to a project.").to(read_of_project),
        patch(OF_PROJECTS, GIVE).says("Updates a team's access to a project.").to(change_of_project),
        delete(OF_PROJECTS, GIVE).says("Revokes a team's access to a project.").to(remove_of_project),
    ]
}

/// Parses the ID of a required relationship. A missing one is a 422.
fn named<T: crate::jsonapi::Identity>(related: &Related, name: &str) -> Result<T> {
    let missing = || {
        let place = format!("/data/relationships/{name}");
        ApiError::invalid(vec![Fault::at(place, format!("a {name} is required"))])
    };
    identity(related.id(name).ok_or_else(missing)?)
}

/// Resolves the `team` relationship, which must be in the same organization.
fn team(reader: &Reader, related: &Related, organization: OrganizationId) -> Result<TeamId> {
    let id: TeamId = named(related, "team")?;
    let team = reader.api.admin().team_for(reader.user.principal(), id, OrganizationRights::SEE)?;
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

async fn list(on: OnNamedWorkspace, ask: Ask) -> Result<Page<TeamAccessAttributes>> {
    let id: WorkspaceId = identity(ask.query.get(OF_WORKSPACE[0].name).unwrap_or_default())?;
    let workspace = on.workspace(id).await?;
    let filter = ObjectFilter::within(workspace.id);
    let found = on.reader.api.store().objects::<TeamAccess>(&filter, ask.page).await?;
    Ok(ask.paged(found.total, found.items.iter().map(document).collect()))
}

async fn create(
    on: OnNamedWorkspace,
    ask: Ask<Body<TeamAccessSettings>>,
) -> Result<Created<One<TeamAccessAttributes>>> {
    let data = ask.body.data;
    let workspace = on.workspace(named(&data.relationships, "workspace")?).await?;
    let engine = on.reader.api.engine();
    on.reader.api.admin().not_in_file(&workspace)?;
    let team = team(&on.reader, &data.relationships, workspace.organization)?;
    let access = access::changed(None, &data.attributes)?;
    let own = on.reader.user.access(&workspace);
    on.reader.api.admin().may_give(own, rights_of(access), &format!("workspace {}", workspace.name))?;
    let filter = ObjectFilter::within(workspace.id);
    let known: Vec<Object<TeamAccess>> = on.reader.api.store().all_matching(&filter).await?;
    if known.iter().any(|one| one.data.team == team) {
        let why = "Team has already been added: change its existing access";
        return Err(ApiError::invalid(vec![Fault::at("/data/relationships/team", why)]));
    }
    let new = TeamAccess { team, access };
    let made = on
        .reader
        .api
        .admin()
        .keep(Object::new(workspace.organization, workspace.id, None, new, engine.now()))
        .await?;
    Ok(Created(document(&made).into()))
}

async fn read(on: OnTeamAccess, _: Ask) -> Result<One<TeamAccessAttributes>> {
    Ok(document(&on.access).into())
}

async fn change(on: OnTeamAccess, ask: Ask<Body<TeamAccessSettings>>) -> Result<One<TeamAccessAttributes>> {
    let admin = on.reader.api.admin();
    admin.not_in_file(&on.workspace)?;
    let access = access::changed(Some(on.access.data.access), &ask.body.data.attributes)?;
    let own = on.reader.user.access(&on.workspace);
    admin.may_give(own, rights_of(access), &format!("workspace {}", on.workspace.name))?;
    let change = move |one: &mut Object<TeamAccess>| {
        one.data.access = access;
        Ok(())
    };
    Ok(document(&admin.alter(on.access.id, change).await?).into())
}

async fn remove(on: OnTeamAccess, _: Ask) -> Result<NoContent> {
    let admin = on.reader.api.admin();
    admin.not_in_file(&on.workspace)?;
    admin.discard::<TeamAccess>(on.access.id).await?;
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

async fn list_of_project(on: OnProjectAsked, ask: Ask) -> Result<Page<TeamProjectAccessAttributes>> {
    let id: ProjectId = identity(ask.query.get(OF_PROJECT[0].name).unwrap_or_default())?;
    let project = on.project(id).await?;
    let filter = ObjectFilter::within(project.id);
    let found = on.reader.api.store().objects::<TeamProjectAccess>(&filter, ask.page).await?;
    Ok(ask.paged(found.total, found.items.iter().map(document_of_project).collect()))
}

/// Checks that the caller holds every permission being granted.
fn may_give(reader: &Reader, project: &Object<store::Project>, given: &TeamProjectAccess) -> Result<()> {
    let (directory, name) = (reader.api.engine().directory(), reader.user.principal());
    let own = directory.project_rights(name, project.organization, project.id);
    let in_workspaces = directory.rights_in_workspaces_of(name, project.organization, project.id);
    let place = format!("project {}", project.name());
    let in_project = ProjectRights::from_bits_truncate(given.project);
    // A caller who lacks the project permissions cannot grant workspace permissions either.
    let in_workspaces = if own.contains(in_project) { in_workspaces } else { Default::default() };
    Ok(reader.api.admin().may_give(in_workspaces, rights_of(given.workspaces), &place)?)
}

async fn create_in_project(
    on: OnProjectAsked,
    ask: Ask<Body<TeamProjectAccessSettings>>,
) -> Result<Created<One<TeamProjectAccessAttributes>>> {
    let data = ask.body.data;
    let project = on.project(named(&data.relationships, "project")?).await?;
    let team = team(&on.reader, &data.relationships, project.organization)?;
    let access = access::project_changed(None, &data.attributes, team)?;
    may_give(&on.reader, &project, &access)?;
    let filter = ObjectFilter::within(project.id);
    let known: Vec<Object<TeamProjectAccess>> = on.reader.api.store().all_matching(&filter).await?;
    if known.iter().any(|one| one.data.team == team) {
        let why = "Team has already been added: change its existing access";
        return Err(ApiError::invalid(vec![Fault::at("/data/relationships/team", why)]));
    }
    let engine = on.reader.api.engine();
    let made = on
        .reader
        .api
        .admin()
        .keep(Object::new(project.organization, project.id, None, access, engine.now()))
        .await?;
    Ok(Created(document_of_project(&made).into()))
}

async fn read_of_project(on: OnTeamProjectAccess, _: Ask) -> Result<One<TeamProjectAccessAttributes>> {
    Ok(document_of_project(&on.access).into())
}

async fn change_of_project(
    on: OnTeamProjectAccess,
    ask: Ask<Body<TeamProjectAccessSettings>>,
) -> Result<One<TeamProjectAccessAttributes>> {
    let before = &on.access.data;
    let access = access::project_changed(Some(before), &ask.body.data.attributes, before.team)?;
    may_give(&on.reader, &on.project, &access)?;
    let change = move |one: &mut Object<TeamProjectAccess>| {
        one.data = access;
        Ok(())
    };
    Ok(document_of_project(&on.reader.api.admin().alter(on.access.id, change).await?).into())
}

async fn remove_of_project(on: OnTeamProjectAccess, _: Ask) -> Result<NoContent> {
    on.reader.api.admin().discard::<TeamProjectAccess>(on.access.id).await?;
    Ok(NoContent)
}

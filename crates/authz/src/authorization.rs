//! The permissions of a principal in organizations, projects and workspaces.

use lifecycle::access::{Action, ProjectRights};
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};
use lifecycle::{OrganizationRights, WorkspaceRights};
use store::{Object, Organization, Origin, VariableSet, Visibility, Workspace};

use crate::Directory;
use crate::grants::KnownTeam;
use crate::principals::{ActingRun, Principal};

impl Directory {
    /// Returns the organizations visible to the principal, sorted by name.
    pub fn organizations(&self, caller: Principal<'_>) -> Vec<OrganizationId> {
        let all = std::iter::once(OrganizationId::OF_FILE).chain(self.grants().organizations.keys().copied());
        let mut seen: Vec<_> = all
            .filter(|id| self.organization_rights(caller, *id).contains(OrganizationRights::SEE))
            .collect();
        seen.sort_by_key(|id| self.organization_name(*id).to_lowercase());
        seen
    }

    /// Returns the principal's permissions in the organization.
    pub fn organization_rights(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
    ) -> OrganizationRights {
        let is_file = organization == OrganizationId::OF_FILE;
        if !is_file && !self.grants().organizations.contains_key(&organization) {
            return OrganizationRights::NONE;
        }
        let own = match caller {
            Principal::User(user)
                if self.config.is_owner(user) || self.oidc_teams(user).any(|team| team == config::OWNERS) =>
            {
                return OrganizationRights::OWNER;
            }
            Principal::User(user) => {
                let mut invited = self.handles(user).filter_map(|handle| self.grants().members.get(handle));
                let is_member = (is_file && self.config.users.contains_key(user))
                    || invited.any(|of| of.contains(&organization));
                if is_member { OrganizationRights::MEMBER } else { OrganizationRights::NONE }
            }
            // Organization tokens act as owners, except for runs and state: see `workspace_rights`.
            Principal::Organization(id) if id == organization => return OrganizationRights::OWNER,
            // Run and task tokens see their organization. Workspace access is checked separately.
            Principal::Run(acting) | Principal::Task(_, acting) if acting.organization == organization => {
                OrganizationRights::MEMBER
            }
            Principal::Run(_) | Principal::Task(..) => OrganizationRights::NONE,
            Principal::Organization(_) | Principal::Team(_) | Principal::AgentPool(_) => {
                OrganizationRights::NONE
            }
        };
        self.teams_of(caller, organization).iter().fold(own, |rights, team| rights | team.rights)
    }

    /// Returns the principal's permissions in the project.
    pub fn project_rights(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        project: ProjectId,
    ) -> ProjectRights {
        let through_organization = self.organization_rights(caller, organization).in_projects();
        let of_team = |team: &KnownTeam| self.grants().in_projects.get(&team.id)?.get(&project);
        let teams = self.teams_of(caller, organization);
        teams
            .iter()
            .filter_map(of_team)
            .fold(through_organization, |rights, (in_project, _)| rights | *in_project)
    }

    /// Returns the principal's permissions on a variable set, from its organization and its project.
    pub fn variable_set_rights(
        &self,
        caller: Principal<'_>,
        set: &Object<VariableSet>,
    ) -> OrganizationRights {
        let through_organization = self.organization_rights(caller, set.organization);
        let Ok(project) = set.parent.parse() else { return through_organization };
        let in_project = self.project_rights(caller, set.organization, project);
        [
            (ProjectRights::READ_VARIABLE_SETS, OrganizationRights::READ_VARIABLE_SETS),
            (ProjectRights::MANAGE_VARIABLE_SETS, OrganizationRights::MANAGE_VARIABLE_SETS),
        ]
        .into_iter()
        .filter(|(here, _)| in_project.contains(*here))
        .fold(through_organization, |rights, (_, there)| rights | there)
    }

    /// Returns the principal's permissions in the workspace: the union of organization, project and workspace grants.
    pub fn workspace_rights(&self, caller: Principal<'_>, workspace: &Workspace) -> WorkspaceRights {
        if workspace.origin == Origin::Api && workspace.removed_at.is_some() {
            return WorkspaceRights::NONE;
        }
        match caller {
            Principal::Run(acting)
                if acting.workspace == workspace.id || self.shares_state(workspace, acting) =>
            {
                return CONSUMER;
            }
            Principal::Task(_, acting) if acting.workspace == workspace.id => return ASKED,
            Principal::Run(_) | Principal::Task(..) => return WorkspaceRights::NONE,
            Principal::Organization(organization) if organization == workspace.organization => {
                return ORGANIZATION;
            }
            // Lets the daemon's runs auto-apply where the workspace allows it.
            Principal::DAEMON => return WorkspaceRights::WRITE,
            _ => {}
        }
        let through_organization = self.organization_rights(caller, workspace.organization).in_workspaces();
        let teams = self.teams_of(caller, workspace.organization);
        teams.iter().fold(through_organization, |rights, team| rights | self.rights_of_team(team, workspace))
    }

    /// Returns a team's permissions from workspace and project grants.
    fn rights_of_team(&self, team: &KnownTeam, workspace: &Workspace) -> WorkspaceRights {
        let of_file =
            || self.config.level(&team.name, &workspace.name, &workspace.access).map(|level| level.rights());
        let of_file = if team.of_file && workspace.origin == Origin::ConfigFile { of_file() } else { None };
        let here = self.grants().in_workspaces.get(&team.id).and_then(|of| of.get(&workspace.id)).copied();
        let in_project = self.grants().in_projects.get(&team.id).and_then(|of| of.get(&workspace.project));
        let in_project = in_project.map(|(_, rights)| *rights);
        [of_file, here, in_project].into_iter().flatten().fold(WorkspaceRights::NONE, WorkspaceRights::union)
    }

    /// Returns the workspace permissions that the principal inherits from the organization and the project.
    pub fn rights_in_workspaces_of(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        project: ProjectId,
    ) -> WorkspaceRights {
        let through_organization = self.organization_rights(caller, organization).in_workspaces();
        let of_team = |team: &KnownTeam| Some(self.grants().in_projects.get(&team.id)?.get(&project)?.1);
        let teams = self.teams_of(caller, organization);
        teams.iter().filter_map(of_team).fold(through_organization, WorkspaceRights::union)
    }

    /// Returns the workspace's remote state consumers, as configured through the API.
    pub fn state_consumers(&self, workspace: WorkspaceId) -> Vec<WorkspaceId> {
        if self.grants().shared_in_project.contains(&workspace) {
            let project = self.grants().projects.get(&workspace);
            let within =
                |(other, of): &(&WorkspaceId, &ProjectId)| **other != workspace && Some(*of) == project;
            return self.grants().projects.iter().filter(within).map(|(other, _)| *other).collect();
        }
        self.grants().shared_with.get(&workspace).into_iter().flatten().copied().collect()
    }

    /// Whether any workspace shares state with its project. If so, creating or moving a workspace requires a reload.
    pub fn knows_projects(&self) -> bool {
        !self.grants().shared_in_project.is_empty()
    }

    /// Whether runs of another workspace may read the state of this one.
    fn shares_state(&self, workspace: &Workspace, with: ActingRun<'_>) -> bool {
        if workspace.organization != with.organization {
            return false;
        }
        let of_file =
            self.config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        if self.grants().shared_in_project.contains(&workspace.id) {
            return self.grants().projects.get(&with.workspace) == Some(&workspace.project);
        }
        of_file.is_some_and(|one| one.remote_state_consumers.iter().any(|pattern| pattern.matches(with.name)))
            || self.grants().shared_with_all.contains(&workspace.id)
            || self
                .grants()
                .shared_with
                .get(&workspace.id)
                .is_some_and(|consumers| consumers.contains(&with.workspace))
    }

    /// Whether the principal may delete a workspace that still manages resources. Organization-wide managers always
    /// may, and workspace admins may if the organization allows it.
    pub fn may_force_delete(&self, caller: Principal<'_>, workspace: &Workspace) -> bool {
        let organization = workspace.organization;
        let manages = OrganizationRights::MANAGE_WORKSPACES | OrganizationRights::MANAGE_PROJECTS;
        let allows = |kept: &Object<Organization>| kept.data.allow_force_delete_workspaces;
        self.organization_rights(caller, organization).intersects(manages)
            || self.organization(organization).is_some_and(allows)
                && self.workspace_rights(caller, workspace).allows(Action::Manage)
    }

    /// Returns the organization's workspaces that are visible to the principal.
    pub fn visible(&self, caller: Principal<'_>, organization: OrganizationId) -> Visibility {
        let everywhere = self.organization_rights(caller, organization).in_workspaces();
        match caller {
            Principal::Run(acting) | Principal::Task(_, acting) => {
                return Visibility::Workspaces(vec![acting.workspace]);
            }
            _ if everywhere.allows(Action::Read) => {
                // With a single organization, no filter is needed.
                let is_alone = self.grants().organizations.is_empty();
                return if is_alone { Visibility::All } else { Visibility::Organization(organization) };
            }
            _ => {}
        }
        let teams = self.teams_of(caller, organization);
        let of_file = teams.iter().filter(|team| organization == OrganizationId::OF_FILE && team.of_file);
        let of_file = Visibility::Teams(of_file.map(|team| team.name.clone()).collect());
        let workspaces = teams.iter().filter_map(|team| self.grants().in_workspaces.get(&team.id));
        let workspaces: Vec<_> = workspaces.flat_map(|of| of.keys().copied()).collect();
        let projects = teams.iter().filter_map(|team| self.grants().in_projects.get(&team.id));
        let projects: Vec<_> = projects.flat_map(|of| of.keys().copied()).collect();
        if workspaces.is_empty() && projects.is_empty() {
            return of_file;
        }
        Visibility::Any(vec![of_file, Visibility::Workspaces(workspaces), Visibility::Projects(projects)])
    }

    /// Whether the principal can see the team. Secret teams require membership or an organization permission.
    pub fn sees_team(&self, caller: Principal<'_>, team: &KnownTeam) -> bool {
        let rights = self.organization_rights(caller, team.organization);
        let manages = OrganizationRights::MANAGE_TEAMS | OrganizationRights::ACCESS_SECRET_TEAMS;
        rights.contains(OrganizationRights::SEE)
            && (!team.secret
                || rights.intersects(manages)
                || self.teams_of(caller, team.organization).iter().any(|own| own.id == team.id))
    }

    /// Whether the principal may create, list and revoke the tokens of `whose`.
    pub fn may_manage_tokens_of(&self, caller: Principal<'_>, whose: Principal<'_>) -> bool {
        match whose {
            Principal::User(_) => whose == caller,
            Principal::Organization(id) => {
                self.organization_rights(caller, id).contains(OrganizationRights::OWN)
            }
            // `Engine::token_for` handles agent pool tokens.
            Principal::AgentPool(_) | Principal::Run(_) | Principal::Task(..) => false,
            Principal::Team(id) => self.team(id).is_some_and(|team| {
                let rights = self.organization_rights(caller, team.organization);
                let is_member = || self.teams_of(caller, team.organization).iter().any(|own| own.id == id);
                rights.contains(team.for_tokens()) || team.members_make_tokens && is_member()
            }),
        }
    }
}

/// A run token's permissions in its own workspace, and in those that share state with it.
const CONSUMER: WorkspaceRights =
    WorkspaceRights::READ_RUNS.union(WorkspaceRights::READ_OUTPUTS).union(WorkspaceRights::READ_STATE);

/// A run task token's permissions: reading runs and plan JSON.
const ASKED: WorkspaceRights = WorkspaceRights::READ_RUNS.union(WorkspaceRights::READ_PLAN_JSON);

/// An organization token's permissions: it manages workspaces, but cannot queue runs or access state.
const ORGANIZATION: WorkspaceRights = WorkspaceRights::READ_RUNS
    .union(WorkspaceRights::READ_VARIABLES)
    .union(WorkspaceRights::WRITE_VARIABLES)
    .union(WorkspaceRights::MANAGE_RUN_TASKS)
    .union(WorkspaceRights::MANAGE)
    .union(WorkspaceRights::DELETE)
    .union(WorkspaceRights::MOVE);

//! The permissions of a principal in organizations, projects and workspaces.

use lifecycle::access::{Action, ProjectPermissionSet};
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};
use lifecycle::{AccessLevel, OrganizationPermissionSet, WorkspacePermissionSet};
use store::{Object, Organization, Origin, VariableSet, Visibility, Workspace};

use crate::Authorizer;
use crate::bots::Bot;
use crate::grants::KnownTeam;
use crate::principals::{ActingRun, Principal};

/// What gives a team permissions in a workspace, apart from its permissions in the organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrantSource {
    /// The `access` of its project's block.
    ProjectBlock,
    /// A grant to its project, through the API.
    ProjectGrant,
    /// The `access` of its block.
    WorkspaceBlock,
    /// A grant to the workspace, through the API.
    WorkspaceGrant,
}

impl Authorizer {
    /// Returns the organizations visible to the principal, sorted by name.
    pub fn organizations(&self, caller: Principal<'_>) -> Vec<OrganizationId> {
        let all =
            std::iter::once(OrganizationId::CONFIG_FILE).chain(self.grants().organizations.keys().copied());
        let mut seen: Vec<_> = all
            .filter(|id| self.organization_permissions(caller, *id).contains(OrganizationPermissionSet::SEE))
            .collect();
        seen.sort_by_key(|id| self.organization_name(*id).to_lowercase());
        seen
    }

    /// Returns the principal's permissions in the organization.
    pub fn organization_permissions(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
    ) -> OrganizationPermissionSet {
        let is_file = organization == OrganizationId::CONFIG_FILE;
        if !is_file && !self.grants().organizations.contains_key(&organization) {
            return OrganizationPermissionSet::NONE;
        }
        let own = match caller {
            Principal::User(user) if !self.has_access(user) => return OrganizationPermissionSet::NONE,
            Principal::User(user)
                if self.config.is_owner(user) || self.oidc_teams(user).any(|team| team == config::OWNERS) =>
            {
                return OrganizationPermissionSet::OWNER;
            }
            // Like the audit log, an auditor covers every organization.
            Principal::User(user) if self.is_auditor(user) => {
                OrganizationPermissionSet::MEMBER | OrganizationPermissionSet::AUDIT
            }
            Principal::User(user) => {
                let mut invited = self.handles(user).filter_map(|handle| self.grants().members.get(handle));
                let is_member = is_file || invited.any(|of| of.contains(&organization));
                if is_member { OrganizationPermissionSet::MEMBER } else { OrganizationPermissionSet::NONE }
            }
            Principal::Bot(Bot { maker, .. }) => {
                self.organization_permissions(Principal::User(maker), organization)
                    & OrganizationPermissionSet::MEMBER
            }
            // Organization tokens act as owners, except for runs and state: see `workspace_permissions`.
            Principal::Organization(id) if id == organization => return OrganizationPermissionSet::OWNER,
            // Run and task tokens see their organization. Workspace access is checked separately.
            Principal::Run(acting) | Principal::Task(_, acting) if acting.organization == organization => {
                OrganizationPermissionSet::MEMBER
            }
            Principal::Run(_) | Principal::Task(..) => OrganizationPermissionSet::NONE,
            Principal::Organization(_) | Principal::Team(_) | Principal::AgentPool(_) => {
                OrganizationPermissionSet::NONE
            }
        };
        self.teams_of(caller, organization)
            .iter()
            .fold(own, |permissions, team| permissions | team.permissions)
    }

    /// Returns the principal's permissions in the project. Whoever sees one of its workspaces may read it too.
    pub fn project_permissions(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        project: ProjectId,
    ) -> ProjectPermissionSet {
        let in_organization = self.organization_permissions(caller, organization);
        let mut permissions = in_organization.in_projects();
        if project == organization.default_project()
            && in_organization.contains(OrganizationPermissionSet::SEE)
        {
            permissions |= ProjectPermissionSet::READ;
        }
        let teams = self.teams_of(caller, organization);
        permissions
            .extend(teams.iter().flat_map(|team| self.project_grants(team, project)).map(|(own, _)| own));
        permissions
    }

    /// What the API and the project's block give a team: in the project itself, and in its workspaces.
    fn project_grants(
        &self,
        team: &KnownTeam,
        project: ProjectId,
    ) -> impl Iterator<Item = (ProjectPermissionSet, WorkspacePermissionSet)> + use<> {
        let stored = self.grants().in_projects.get(&team.id).and_then(|of| of.get(&project)).copied();
        let level = self.level_in_project(team, self.project_name(project));
        stored
            .into_iter()
            .chain(level.map(|level| (level.permissions_on_project(), level.permissions_in_file())))
    }

    /// Returns the principal's permissions on a variable set, from its organization and its project.
    pub fn variable_set_permissions(
        &self,
        caller: Principal<'_>,
        set: &Object<VariableSet>,
    ) -> OrganizationPermissionSet {
        let through_organization = self.organization_permissions(caller, set.organization);
        let Ok(project) = set.parent.parse() else { return through_organization };
        let in_project = self.project_permissions(caller, set.organization, project);
        [
            (ProjectPermissionSet::READ_VARIABLE_SETS, OrganizationPermissionSet::READ_VARIABLE_SETS),
            (ProjectPermissionSet::MANAGE_VARIABLE_SETS, OrganizationPermissionSet::MANAGE_VARIABLE_SETS),
        ]
        .into_iter()
        .filter(|(here, _)| in_project.contains(*here))
        .fold(through_organization, |permissions, (_, there)| permissions | there)
    }

    /// Returns the principal's permissions in the workspace: the union of organization, project and workspace grants.
    pub fn workspace_permissions(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
    ) -> WorkspacePermissionSet {
        if workspace.origin == Origin::Api && workspace.removed_at.is_some() {
            return WorkspacePermissionSet::NONE;
        }
        match caller {
            Principal::Run(acting)
                if acting.workspace == workspace.id || self.shares_state(workspace, acting) =>
            {
                return RUN_TOKEN_PERMISSIONS;
            }
            Principal::Task(_, acting) if acting.workspace == workspace.id => return TASK_TOKEN_PERMISSIONS,
            Principal::Run(_) | Principal::Task(..) => return WorkspacePermissionSet::NONE,
            Principal::Organization(organization) if organization == workspace.organization => {
                return ORGANIZATION_TOKEN_PERMISSIONS;
            }
            Principal::Bot(bot) if bot.covers(workspace) => {
                return self.workspace_permissions(Principal::User(bot.maker), workspace) & Bot::PERMISSIONS;
            }
            Principal::Bot(_) => return WorkspacePermissionSet::NONE,
            // Lets the daemon's runs auto-apply where the workspace allows it.
            Principal::DAEMON => return WorkspacePermissionSet::WRITE,
            _ => {}
        }
        let through_organization =
            self.organization_permissions(caller, workspace.organization).in_workspaces();
        let teams = self.teams_of(caller, workspace.organization);
        let granted = teams.iter().flat_map(|team| self.team_grants(team, workspace));
        granted.fold(through_organization, |permissions, (_, more)| permissions | more)
    }

    /// Returns what the workspace and its project give a team.
    pub fn team_grants(
        &self,
        team: &KnownTeam,
        workspace: &Workspace,
    ) -> impl Iterator<Item = (GrantSource, WorkspacePermissionSet)> + use<> {
        let has_block = team.in_config_file && workspace.origin == Origin::ConfigFile;
        let of_block =
            self.config.level(&team.name, &workspace.name, &workspace.access).filter(|_| has_block);
        let of_project = self.level_in_project(team, self.project_of(workspace));
        let here = self.grants().in_workspaces.get(&team.id).and_then(|of| of.get(&workspace.id));
        let in_project = self.grants().in_projects.get(&team.id).and_then(|of| of.get(&workspace.project));
        let all = [
            (GrantSource::ProjectBlock, of_project.map(AccessLevel::permissions_in_file)),
            (GrantSource::ProjectGrant, in_project.map(|(_, permissions)| *permissions)),
            (GrantSource::WorkspaceBlock, of_block.map(AccessLevel::permissions_in_file)),
            (GrantSource::WorkspaceGrant, here.copied()),
        ];
        all.into_iter().filter_map(|(source, permissions)| Some((source, permissions?)))
    }

    /// Returns the workspace permissions that the principal inherits from the organization and the project.
    pub fn inherited_workspace_permissions(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        project: ProjectId,
    ) -> WorkspacePermissionSet {
        let through_organization = self.organization_permissions(caller, organization).in_workspaces();
        let teams = self.teams_of(caller, organization);
        let granted = teams.iter().flat_map(|team| self.project_grants(team, project));
        granted.fold(through_organization, |permissions, (_, more)| permissions | more)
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
    pub fn has_project_state_sharing(&self) -> bool {
        !self.grants().shared_in_project.is_empty()
    }

    /// Whether runs of another workspace may read the state of this one.
    fn shares_state(&self, workspace: &Workspace, with: ActingRun<'_>) -> bool {
        if workspace.organization != with.organization {
            return false;
        }
        // A removed workspace has only destroy runs, which need the same inputs as its last apply.
        let removed = &self.grants().removed;
        // A repository chooses the rest of a discovered name, so only a pattern that starts with the label may match it.
        let prefix = self
            .config
            .block_of(with.name)
            .and_then(|block| Some(format!("{}-", block.discovery.as_ref()?.label)));
        let matches = |pattern: &str| {
            text::matches_wildcard(pattern, with.name)
                && pattern.starts_with(prefix.as_deref().unwrap_or_default())
        };
        if let Some(consumers) = removed.get(&workspace.id).filter(|_| removed.contains_key(&with.workspace))
            && consumers.iter().any(|pattern| matches(pattern))
        {
            return true;
        }
        let of_file =
            self.config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        if self.grants().shared_in_project.contains(&workspace.id) {
            return self.grants().projects.get(&with.workspace) == Some(&workspace.project);
        }
        of_file.is_some_and(|one| one.remote_state_consumers.iter().any(|pattern| matches(pattern.as_str())))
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
        let manages =
            OrganizationPermissionSet::MANAGE_WORKSPACES | OrganizationPermissionSet::MANAGE_PROJECTS;
        let allows = |kept: &Object<Organization>| kept.data.allow_force_delete_workspaces;
        self.organization_permissions(caller, organization).intersects(manages)
            || self.organization(organization).is_some_and(allows)
                && self.workspace_permissions(caller, workspace).allows(Action::Manage)
    }

    /// Returns the organization's workspaces that are visible to the principal.
    pub fn visible(&self, caller: Principal<'_>, organization: OrganizationId) -> Visibility {
        let everywhere = self.organization_permissions(caller, organization).in_workspaces();
        match caller {
            Principal::Run(acting) | Principal::Task(_, acting) => {
                return Visibility::Workspaces(vec![acting.workspace]);
            }
            Principal::Bot(bot) => {
                return Visibility::Every(vec![
                    bot.visibility(),
                    self.visible(Principal::User(bot.maker), organization),
                ]);
            }
            _ if everywhere.allows(Action::Read) => {
                // With a single organization, no filter is needed.
                let is_alone = self.grants().organizations.is_empty();
                return if is_alone { Visibility::All } else { Visibility::Organization(organization) };
            }
            _ => {}
        }
        let teams = self.teams_of(caller, organization);
        let of_file =
            teams.iter().filter(|team| organization == OrganizationId::CONFIG_FILE && team.in_config_file);
        let of_file = Visibility::Teams(of_file.map(|team| team.name.clone()).collect());
        let workspaces = teams.iter().filter_map(|team| self.grants().in_workspaces.get(&team.id));
        let workspaces: Vec<_> = workspaces.flat_map(|of| of.keys().copied()).collect();
        let projects = teams.iter().filter_map(|team| self.grants().in_projects.get(&team.id));
        let of_blocks = self.grants().project_names.iter().filter(|(_, name)| {
            teams.iter().any(|team| self.level_in_project(team, Some(name.as_str())).is_some())
        });
        let projects: Vec<_> =
            projects.flat_map(|of| of.keys()).chain(of_blocks.map(|(id, _)| id)).copied().collect();
        if workspaces.is_empty() && projects.is_empty() {
            return of_file;
        }
        Visibility::Any(vec![of_file, Visibility::Workspaces(workspaces), Visibility::Projects(projects)])
    }

    /// Whether the principal can see the team. Secret teams require membership or an organization permission.
    pub fn sees_team(&self, caller: Principal<'_>, team: &KnownTeam) -> bool {
        let permissions = self.organization_permissions(caller, team.organization);
        let manages =
            OrganizationPermissionSet::MANAGE_TEAMS | OrganizationPermissionSet::ACCESS_SECRET_TEAMS;
        permissions.contains(OrganizationPermissionSet::SEE)
            && (!team.secret
                || permissions.intersects(manages)
                || self.teams_of(caller, team.organization).iter().any(|own| own.id == team.id))
    }

    /// Whether the principal may list and revoke the tokens of `owner`, and create them unless `owner` is another user.
    pub fn may_manage_tokens_of(&self, caller: Principal<'_>, owner: Principal<'_>) -> bool {
        match owner {
            Principal::User(_) => {
                owner == caller
                    || self
                        .organization_permissions(caller, OrganizationId::CONFIG_FILE)
                        .contains(OrganizationPermissionSet::OWN)
            }
            Principal::Bot(Bot { maker, .. }) => self.may_manage_tokens_of(caller, Principal::User(maker)),
            Principal::Organization(id) => {
                self.organization_permissions(caller, id).contains(OrganizationPermissionSet::OWN)
            }
            // Only the token knows the organization of its agent pool: see `may_revoke`.
            Principal::AgentPool(_) | Principal::Run(_) | Principal::Task(..) => false,
            Principal::Team(id) => self.team(id).is_some_and(|team| {
                let permissions = self.organization_permissions(caller, team.organization);
                let is_member = || self.teams_of(caller, team.organization).iter().any(|own| own.id == id);
                permissions.contains(team.token_permissions()) || team.members_manage_tokens && is_member()
            }),
        }
    }
}

/// A run token's permissions in its own workspace, and in those that share state with it.
const RUN_TOKEN_PERMISSIONS: WorkspacePermissionSet = WorkspacePermissionSet::READ_RUNS
    .union(WorkspacePermissionSet::READ_OUTPUTS)
    .union(WorkspacePermissionSet::READ_STATE);

/// A run task token's permissions: reading runs and plan JSON.
const TASK_TOKEN_PERMISSIONS: WorkspacePermissionSet =
    WorkspacePermissionSet::READ_RUNS.union(WorkspacePermissionSet::READ_PLAN_JSON);

/// An organization token's permissions: it manages workspaces, but cannot queue runs or access state.
const ORGANIZATION_TOKEN_PERMISSIONS: WorkspacePermissionSet = WorkspacePermissionSet::READ_RUNS
    .union(WorkspacePermissionSet::READ_VARIABLES)
    .union(WorkspacePermissionSet::WRITE_VARIABLES)
    .union(WorkspacePermissionSet::MANAGE_RUN_TASKS)
    .union(WorkspacePermissionSet::MANAGE)
    .union(WorkspacePermissionSet::DELETE)
    .union(WorkspacePermissionSet::MOVE);

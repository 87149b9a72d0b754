//! Who may do what, in every organization: the one place that answers it.
//!
//! ```text
//! the config file   its organization, users and teams, and the teams' levels in its workspaces
//! the store         organizations, teams, tokens and accesses that were made through the API
//! ```
//!
//! Both are put together in memory, so that a question takes no read: requests ask it many times. What the API changes is
//! read again before whoever changed it gets an answer; a changed config file takes effect at once.
//!
//! People and tokens that act for nobody in particular are known by a name ([`Who`]), which is what records keep of them.
//! The owners of the config file own every organization.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use config::{Config, OWNERS, PolicySetConfig, TokenDigest};
use jiff::Timestamp;
use lifecycle::access::{Action, DAEMON, ORGANIZATION_ACCESS, ProjectRights};
use lifecycle::id::{
    AgentPoolId, OrganizationId, PolicySetId, ProjectId, RunId, TaskResultId, TeamId, TokenId, WorkspaceId,
};
use lifecycle::{OrganizationRights, WorkspaceRights};
use store::{
    Access, Digest, Link, Membership, Object, Organization, Origin, PolicySet, Records, Team, TeamAccess,
    TeamProjectAccess, Token, VariableSet, Visibility, Workspace,
};

/// Who acts, as their name says. Names of users have no colon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Who<'a> {
    /// A person.
    User(&'a str),
    /// The token of a team: `team:` and its id.
    Team(TeamId),
    /// The token of an organization: `organization:` and its id.
    Organization(OrganizationId),
    /// The token of an agent pool: `agent-pool:` and its id. It lets nobody in, since there are no agents.
    AgentPool(AgentPoolId),
    /// The token of a run: `run:`, and what it is, with colons between.
    Run(ActingRun<'a>),
    /// The token of another system that is asked about a run: `task:`, the id of its answer, and the run.
    Task(TaskResultId, ActingRun<'a>),
}

/// A run that acts, and where it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActingRun<'a> {
    /// Its id.
    pub run: RunId,
    /// Its workspace.
    pub workspace: WorkspaceId,
    /// The organization of that.
    pub organization: OrganizationId,
    /// The name of the workspace.
    pub name: &'a str,
}

impl std::fmt::Display for ActingRun<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}:{}:{}", self.run, self.workspace, self.organization, self.name)
    }
}

impl<'a> ActingRun<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let mut parts = text.splitn(4, ':');
        let mut next = || parts.next();
        let (run, workspace, organization) = (next()?, next()?, next()?);
        Some(Self {
            run: run.parse().ok()?,
            workspace: workspace.parse().ok()?,
            organization: organization.parse().ok()?,
            name: next()?,
        })
    }
}

impl<'a> Who<'a> {
    /// Whose name it is.
    pub fn of(name: &'a str) -> Self {
        let found = match name.split_once(':') {
            Some(("team", id)) => id.parse().ok().map(Self::Team),
            Some(("organization", id)) => id.parse().ok().map(Self::Organization),
            Some(("agent-pool", id)) => id.parse().ok().map(Self::AgentPool),
            Some(("run", run)) => ActingRun::of(run).map(Self::Run),
            Some(("task", task)) => task
                .split_once(':')
                .and_then(|(result, run)| Some(Self::Task(result.parse().ok()?, ActingRun::of(run)?))),
            _ => None,
        };
        found.unwrap_or(Self::User(name))
    }

    /// The name.
    pub fn name(self) -> String {
        match self {
            Self::User(name) => name.to_owned(),
            Self::Team(id) => format!("team:{id}"),
            Self::Organization(id) => format!("organization:{id}"),
            Self::AgentPool(id) => format!("agent-pool:{id}"),
            Self::Run(run) => format!("run:{run}"),
            Self::Task(result, run) => format!("task:{result}:{run}"),
        }
    }
}

/// The id of a team of the config file: its name makes it, so that it is the same on every start.
pub fn team_of_file(name: &str) -> TeamId {
    let digest = Digest::of(format!("team/{name}").as_bytes());
    TeamId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

/// A team, wherever it was made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownTeam {
    /// Its id.
    pub id: TeamId,
    /// Where it is.
    pub organization: OrganizationId,
    /// Unique in its organization.
    pub name: String,
    /// Whether it is the config file's.
    pub of_file: bool,
    /// What its members may do in the organization.
    pub rights: OrganizationRights,
    /// Whether only its members see it.
    pub secret: bool,
    /// Whether its members may make tokens for it.
    pub members_make_tokens: bool,
    /// What a provider of single sign-on calls it.
    pub sso: Option<String>,
}

impl KnownTeam {
    /// What it takes to make tokens for it: they do what its members may do. Who those are in a team of the config file is for that to
    /// say, so that only owners give others its rights.
    pub fn for_tokens(&self) -> OrganizationRights {
        let manages = if self.of_file { OrganizationRights::OWN } else { OrganizationRights::MANAGE_TEAMS };
        self.rights | manages
    }
}

/// The stored tokens and grants. A change of one token shares the grants with the previous value.
#[derive(Debug, Default)]
pub(crate) struct Granted {
    grants: Arc<Grants>,
    /// By the digests of their secrets.
    tokens: HashMap<Digest, Arc<Object<Token>>>,
}

impl Granted {
    pub(crate) async fn read(store: &Records) -> Result<Self, store::Error> {
        let grants = Arc::new(Grants::read(store).await?);
        let tokens = store.readable_objects::<Token>().await?.into_iter();
        Ok(Self { grants, tokens: tokens.map(|token| (token.data.digest, Arc::new(token))).collect() })
    }
}

/// Stored organizations, teams, access, state sharing and policy scopes.
#[derive(Debug, Default)]
struct Grants {
    organizations: BTreeMap<OrganizationId, Object<Organization>>,
    teams: HashMap<TeamId, KnownTeam>,
    teams_of: HashMap<String, Vec<TeamId>>,
    members: HashMap<String, HashSet<OrganizationId>>,
    in_workspaces: HashMap<TeamId, HashMap<WorkspaceId, WorkspaceRights>>,
    in_projects: HashMap<TeamId, HashMap<ProjectId, (ProjectRights, WorkspaceRights)>>,
    /// Workspaces whose state every run of their organization may read.
    shared_with_all: HashSet<WorkspaceId>,
    /// Workspaces whose state every run of their project may read; and the project of every workspace, if there are any such.
    shared_in_project: HashSet<WorkspaceId>,
    projects: HashMap<WorkspaceId, ProjectId>,
    /// Workspaces, and those whose runs may read their state.
    shared_with: HashMap<WorkspaceId, HashSet<WorkspaceId>>,
    policy_sets: Vec<Object<PolicySet>>,
    /// Their scope is unknown, so they apply to their whole organization, where every policy check fails on them.
    damaged_policy_sets: Vec<(PolicySetId, Option<OrganizationId>)>,
    /// By policy set: the ids of what it applies to, and of what it leaves out.
    policy_sets_for: HashMap<String, HashSet<String>>,
    policy_sets_not_for: HashMap<String, HashSet<String>>,
}

impl Grants {
    async fn read(store: &Records) -> Result<Self, store::Error> {
        let mut granted = Self::default();
        for organization in store.readable_objects::<Organization>().await? {
            granted.organizations.insert(organization.id, organization);
        }
        for team in store.readable_objects::<Team>().await? {
            let name = team.name().to_owned();
            let rights = organization_rights_of(&name, &team.data);
            let known = KnownTeam {
                id: team.id,
                organization: team.organization,
                name,
                of_file: false,
                rights,
                secret: team.data.secret,
                members_make_tokens: team.data.allow_member_token_management,
                sso: team.data.sso_team_id.clone(),
            };
            granted.teams.insert(team.id, known);
        }
        for (team, user) in store.all_links(Link::Member).await? {
            if let Ok(team) = team.parse() {
                granted.teams_of.entry(user).or_default().push(team);
            }
        }
        for membership in store.readable_objects::<Membership>().await? {
            let handle = membership.name().to_owned();
            granted.members.entry(handle).or_default().insert(membership.organization);
        }
        for access in store.readable_objects::<TeamAccess>().await? {
            if let Ok(workspace) = access.parent.parse() {
                let of_team = granted.in_workspaces.entry(access.data.team).or_default();
                of_team.insert(workspace, rights(access.data.access));
            }
        }
        for access in store.readable_objects::<TeamProjectAccess>().await? {
            if let Ok(project) = access.parent.parse() {
                let of_team = granted.in_projects.entry(access.data.team).or_default();
                let in_project = ProjectRights::from_bits_truncate(access.data.project);
                of_team.insert(project, (in_project, rights(access.data.workspaces)));
            }
        }
        granted.shared_with_all = store.workspaces_with_global_state().await?;
        granted.shared_in_project = store.workspaces_with_project_state().await?;
        if !granted.shared_in_project.is_empty() {
            granted.projects = store.projects_of_workspaces().await?;
        }
        for (workspace, consumer) in store.all_links(Link::StateConsumer).await? {
            if let (Ok(workspace), Ok(consumer)) = (workspace.parse(), consumer.parse()) {
                granted.shared_with.entry(workspace).or_default().insert(consumer);
            }
        }
        granted.policy_sets = store.readable_objects().await?;
        granted.damaged_policy_sets = store.damaged_objects::<PolicySet>().await?;
        for (link, links) in [
            (Link::PolicySet, &mut granted.policy_sets_for),
            (Link::PolicySetExclusion, &mut granted.policy_sets_not_for),
        ] {
            for (set, to) in store.all_links(link).await? {
                links.entry(set).or_default().insert(to);
            }
        }
        Ok(granted)
    }
}

/// What the members of such a team may do in the organization.
pub(crate) fn organization_rights_of(name: &str, team: &Team) -> OrganizationRights {
    let given =
        ORGANIZATION_ACCESS.iter().filter(|(key, _)| team.organization_access.iter().any(|one| one == key));
    match name {
        OWNERS => OrganizationRights::OWNER,
        _ => given.fold(OrganizationRights::MEMBER, |rights, (_, right)| rights | *right),
    }
}

/// What an access is, as a set of rights.
pub fn rights(access: Access) -> WorkspaceRights {
    match access {
        Access::Level(level) => level.rights(),
        Access::Custom(bits) => WorkspaceRights::from_bits_truncate(bits),
    }
}

/// The answers, as they are at one moment.
#[derive(Debug, Clone)]
pub struct Directory {
    /// The configuration of that moment.
    pub config: Arc<Config>,
    granted: Arc<Granted>,
}

impl Directory {
    pub(crate) fn new(config: Arc<Config>, granted: Arc<Granted>) -> Self {
        Self { config, granted }
    }

    pub(crate) fn granted(&self) -> Arc<Granted> {
        self.granted.clone()
    }

    fn grants(&self) -> &Grants {
        &self.granted.grants
    }

    /// The same directory with this token stored, or revoked if it is `None`.
    pub(crate) fn with_token(&self, id: TokenId, token: Option<Object<Token>>) -> Self {
        let mut tokens = self.granted.tokens.clone();
        tokens.retain(|_, known| known.id != id);
        tokens.extend(token.map(|token| (token.data.digest, Arc::new(token))));
        Self::new(self.config.clone(), Arc::new(Granted { grants: self.granted.grants.clone(), tokens }))
    }

    /// The name of who has this token, if it is good now.
    pub fn who_has(&self, token: &TokenDigest, now: Timestamp) -> Option<String> {
        if let Some(user) = self.config.user_by_token(token) {
            return Some(user.name.clone());
        }
        let token = self.granted.tokens.get(&token.to_string().parse::<Digest>().ok()?)?;
        let is_good = token.data.expires_at.is_none_or(|at| now < at);
        let is_there = match Who::of(&token.data.who) {
            Who::Team(team) => self.team(team).is_some(),
            Who::User(name) => self.config.users.contains_key(name),
            Who::Organization(_) => true,
            Who::AgentPool(_) => false,
            // theirs end with the run, and are kept nowhere
            Who::Run(_) | Who::Task(..) => false,
        };
        (is_good && is_there).then(|| token.data.who.clone())
    }

    /// The organization of that name.
    pub fn organization_named(&self, name: &str) -> Option<OrganizationId> {
        if self.config.organization == name {
            return Some(OrganizationId::OF_FILE);
        }
        self.grants()
            .organizations
            .values()
            .find(|organization| organization.name() == name)
            .map(|one| one.id)
    }

    /// The name of the organization; empty for one that is gone.
    pub fn organization_name(&self, id: OrganizationId) -> &str {
        match self.grants().organizations.get(&id) {
            _ if id == OrganizationId::OF_FILE => &self.config.organization,
            Some(organization) => organization.name(),
            None => "",
        }
    }

    /// What is kept of an organization that was made through the API.
    pub fn organization(&self, id: OrganizationId) -> Option<&Object<Organization>> {
        self.grants().organizations.get(&id)
    }

    /// The organizations that they see, in the order of their names.
    pub fn organizations(&self, who: &str) -> Vec<OrganizationId> {
        let all = std::iter::once(OrganizationId::OF_FILE).chain(self.grants().organizations.keys().copied());
        let mut seen: Vec<_> =
            all.filter(|id| self.organization_rights(who, *id).contains(OrganizationRights::SEE)).collect();
        seen.sort_by_key(|id| self.organization_name(*id).to_lowercase());
        seen
    }

    /// The team with this id.
    pub fn team(&self, id: TeamId) -> Option<KnownTeam> {
        let of_file = || {
            let team = self.config.teams.values().find(|team| team_of_file(&team.name) == id)?;
            Some(self.known(&team.name))
        };
        self.grants().teams.get(&id).cloned().or_else(of_file)
    }

    /// A team of the config file.
    fn known(&self, name: &str) -> KnownTeam {
        let is_owners = name == OWNERS;
        KnownTeam {
            id: team_of_file(name),
            organization: OrganizationId::OF_FILE,
            name: name.to_owned(),
            of_file: true,
            rights: if is_owners { OrganizationRights::OWNER } else { OrganizationRights::MEMBER },
            secret: false,
            members_make_tokens: false,
            sso: None,
        }
    }

    /// The teams of an organization, in the order of their names.
    pub fn teams_in(&self, organization: OrganizationId) -> Vec<KnownTeam> {
        let of_file = self.config.teams.keys().filter(|_| organization == OrganizationId::OF_FILE);
        let made = self.grants().teams.values().filter(|team| team.organization == organization).cloned();
        let mut teams: Vec<_> = of_file.map(|name| self.known(name)).chain(made).collect();
        teams.sort_by_key(|team| team.name.to_lowercase());
        teams
    }

    /// The teams that they act for in the organization.
    pub fn teams_of(&self, who: &str, organization: OrganizationId) -> Vec<KnownTeam> {
        let teams: Vec<KnownTeam> = match Who::of(who) {
            Who::Team(team) => self.team(team).into_iter().collect(),
            Who::User(user) => {
                let of_file = self.config.teams(user).map(|name| self.known(name));
                let made =
                    self.handles(user).filter_map(|handle| self.grants().teams_of.get(handle)).flatten();
                let made = made.filter_map(|team| self.grants().teams.get(team).cloned());
                of_file.chain(made).collect()
            }
            Who::Organization(_) | Who::AgentPool(_) | Who::Run(_) | Who::Task(..) => Vec::new(),
        };
        teams.into_iter().filter(|team| team.organization == organization).collect()
    }

    /// What they may do in the organization.
    pub fn organization_rights(&self, who: &str, organization: OrganizationId) -> OrganizationRights {
        let is_file = organization == OrganizationId::OF_FILE;
        if !is_file && !self.grants().organizations.contains_key(&organization) {
            return OrganizationRights::NONE;
        }
        let own = match Who::of(who) {
            Who::User(user) if self.config.is_owner(user) => return OrganizationRights::OWNER,
            Who::User(user) => {
                let mut invited = self.handles(user).filter_map(|handle| self.grants().members.get(handle));
                let is_member = (is_file && self.config.users.contains_key(user))
                    || invited.any(|of| of.contains(&organization));
                if is_member { OrganizationRights::MEMBER } else { OrganizationRights::NONE }
            }
            // it may do what the owners do, but for runs and states: see `workspace_rights`
            Who::Organization(id) if id == organization => return OrganizationRights::OWNER,
            // the organization is there for them; which workspaces are is another question
            Who::Run(acting) | Who::Task(_, acting) if acting.organization == organization => {
                OrganizationRights::MEMBER
            }
            Who::Run(_) | Who::Task(..) => OrganizationRights::NONE,
            Who::Organization(_) | Who::Team(_) | Who::AgentPool(_) => OrganizationRights::NONE,
        };
        self.teams_of(who, organization).iter().fold(own, |rights, team| rights | team.rights)
    }

    /// What they may do in the project.
    pub fn project_rights(
        &self,
        who: &str,
        organization: OrganizationId,
        project: ProjectId,
    ) -> ProjectRights {
        let through_organization = self.organization_rights(who, organization).in_projects();
        let of_team = |team: &KnownTeam| self.grants().in_projects.get(&team.id)?.get(&project);
        let teams = self.teams_of(who, organization);
        teams
            .iter()
            .filter_map(of_team)
            .fold(through_organization, |rights, (in_project, _)| rights | *in_project)
    }

    /// What they may do with the variable set: through the organization, and through the project that it belongs to.
    pub fn variable_set_rights(&self, who: &str, set: &Object<VariableSet>) -> OrganizationRights {
        let through_organization = self.organization_rights(who, set.organization);
        let Ok(project) = set.parent.parse() else { return through_organization };
        let in_project = self.project_rights(who, set.organization, project);
        [
            (ProjectRights::READ_VARIABLE_SETS, OrganizationRights::READ_VARIABLE_SETS),
            (ProjectRights::MANAGE_VARIABLE_SETS, OrganizationRights::MANAGE_VARIABLE_SETS),
        ]
        .into_iter()
        .filter(|(here, _)| in_project.contains(*here))
        .fold(through_organization, |rights, (_, there)| rights | there)
    }

    /// What they may do in the workspace: what they have through the organization, the project and the workspace adds up.
    pub fn workspace_rights(&self, who: &str, workspace: &Workspace) -> WorkspaceRights {
        if workspace.origin == Origin::Api && workspace.removed_at.is_some() {
            return WorkspaceRights::NONE;
        }
        match Who::of(who) {
            Who::Run(acting) if acting.workspace == workspace.id || self.shares_state(workspace, acting) => {
                return CONSUMER;
            }
            Who::Task(_, acting) if acting.workspace == workspace.id => return ASKED,
            Who::Run(_) | Who::Task(..) => return WorkspaceRights::NONE,
            Who::Organization(organization) if organization == workspace.organization => return ORGANIZATION,
            // a run that another triggered is applied by itself where its workspace allows that
            Who::User(DAEMON) => return WorkspaceRights::WRITE,
            _ => {}
        }
        let through_organization = self.organization_rights(who, workspace.organization).in_workspaces();
        let teams = self.teams_of(who, workspace.organization);
        teams.iter().fold(through_organization, |rights, team| rights | self.rights_of_team(team, workspace))
    }

    /// The workspaces whose runs may read the state of this one, as far as the API was told.
    pub fn state_consumers(&self, workspace: WorkspaceId) -> Vec<WorkspaceId> {
        if self.grants().shared_in_project.contains(&workspace) {
            let project = self.grants().projects.get(&workspace);
            let within =
                |(other, of): &(&WorkspaceId, &ProjectId)| **other != workspace && Some(*of) == project;
            return self.grants().projects.iter().filter(within).map(|(other, _)| *other).collect();
        }
        self.grants().shared_with.get(&workspace).into_iter().flatten().copied().collect()
    }

    /// Whether it depends on projects who may read which state: then it has to know of every new workspace.
    pub(crate) fn knows_projects(&self) -> bool {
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

    /// Whether they may delete the workspace although terraform still manages something by its state: who manages all
    /// workspaces may, and its admins where the organization allows that.
    pub fn may_force_delete(&self, who: &str, workspace: &Workspace) -> bool {
        let organization = workspace.organization;
        let manages = OrganizationRights::MANAGE_WORKSPACES | OrganizationRights::MANAGE_PROJECTS;
        let allows = |kept: &Object<Organization>| kept.data.allow_force_delete_workspaces;
        self.organization_rights(who, organization).intersects(manages)
            || self.organization(organization).is_some_and(allows)
                && self.workspace_rights(who, workspace).allows(Action::Manage)
    }

    /// What a team has in the workspace and its project.
    fn rights_of_team(&self, team: &KnownTeam, workspace: &Workspace) -> WorkspaceRights {
        let of_file =
            || self.config.level(&team.name, &workspace.name, &workspace.access).map(|level| level.rights());
        let of_file = if team.of_file && workspace.origin == Origin::ConfigFile { of_file() } else { None };
        let here = self.grants().in_workspaces.get(&team.id).and_then(|of| of.get(&workspace.id)).copied();
        let in_project = self.grants().in_projects.get(&team.id).and_then(|of| of.get(&workspace.project));
        let in_project = in_project.map(|(_, rights)| *rights);
        [of_file, here, in_project].into_iter().flatten().fold(WorkspaceRights::NONE, WorkspaceRights::union)
    }

    /// The workspaces of the organization that they may see.
    pub fn visible(&self, who: &str, organization: OrganizationId) -> Visibility {
        let everywhere = self.organization_rights(who, organization).in_workspaces();
        match Who::of(who) {
            Who::Run(acting) | Who::Task(_, acting) => return Visibility::Workspaces(vec![acting.workspace]),
            _ if everywhere.allows(Action::Read) => {
                // without others there is nothing to leave out
                let is_alone = self.grants().organizations.is_empty();
                return if is_alone { Visibility::All } else { Visibility::Organization(organization) };
            }
            _ => {}
        }
        let teams = self.teams_of(who, organization);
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

    /// The policy sets of the config file that apply to the workspace, in the order of the file: they are its own
    /// organization's alone.
    pub fn policy_sets_of<'a>(
        &'a self,
        workspace: &'a Workspace,
    ) -> impl Iterator<Item = &'a PolicySetConfig> {
        let is_file = workspace.organization == OrganizationId::OF_FILE;
        self.config.policy_sets_of(&workspace.name).filter(move |_| is_file)
    }

    /// The policy sets that were made through the API and apply to the workspace, in the order of their names.
    pub fn policy_sets_of_api(&self, workspace: &Workspace) -> Vec<PolicySetId> {
        let (own, project) = (workspace.id.to_string(), workspace.project.to_string());
        let is_among = |links: &HashMap<String, HashSet<String>>, set: &Object<PolicySet>| {
            links.get(&set.id.to_string()).is_some_and(|to| to.contains(&own) || to.contains(&project))
        };
        let applies = |set: &&Object<PolicySet>| {
            set.organization == workspace.organization
                && (set.data.global || is_among(&self.grants().policy_sets_for, set))
                && !is_among(&self.grants().policy_sets_not_for, set)
        };
        let mut sets: Vec<_> = self.grants().policy_sets.iter().filter(applies).collect();
        sets.sort_by_key(|set| set.name().to_owned());
        let damaged = self.grants().damaged_policy_sets.iter();
        let damaged =
            damaged.filter(|(_, organization)| organization.is_none_or(|id| id == workspace.organization));
        sets.into_iter().map(|set| set.id).chain(damaged.map(|(id, _)| *id)).collect()
    }

    /// Whether a run of the workspace is held against policies.
    pub fn has_policies(&self, workspace: &Workspace) -> bool {
        self.policy_sets_of(workspace).next().is_some() || !self.policy_sets_of_api(workspace).is_empty()
    }

    /// The tokens that let this name in.
    pub fn tokens_of(&self, who: &str) -> Vec<Object<Token>> {
        let own = self.granted.tokens.values().filter(|token| token.data.who == who);
        let mut tokens: Vec<_> = own.map(|token| Object::clone(token)).collect();
        tokens.sort_by_key(|token| token.created_at);
        tokens
    }

    /// What a user is known by: their name, and their address.
    fn handles<'a>(&'a self, user: &'a str) -> impl Iterator<Item = &'a str> {
        let address = self.config.users.get(user).and_then(|user| user.email.as_deref());
        std::iter::once(user).chain(address)
    }

    /// The name of the user whom a handle means, if there is one.
    pub fn user_known_as(&self, handle: &str) -> Option<&str> {
        let by_name = self.config.users.get(handle);
        by_name.or_else(|| self.config.user_by_email(handle)).map(|user| user.name.as_str())
    }

    /// All that the person with this handle is known by.
    pub fn handles_of(&self, handle: &str) -> Vec<String> {
        let known = self.user_known_as(handle).unwrap_or(handle);
        self.handles(known).map(str::to_owned).collect()
    }

    /// Whether the team is there for them: secret ones are for their members and for who manages teams.
    pub fn sees_team(&self, who: &str, team: &KnownTeam) -> bool {
        let rights = self.organization_rights(who, team.organization);
        let manages = OrganizationRights::MANAGE_TEAMS | OrganizationRights::ACCESS_SECRET_TEAMS;
        rights.contains(OrganizationRights::SEE)
            && (!team.secret
                || rights.intersects(manages)
                || self.teams_of(who, team.organization).iter().any(|own| own.id == team.id))
    }

    /// Whether they may make, list and take back the tokens of this one.
    pub fn may_manage_tokens_of(&self, who: &str, whose: Who<'_>) -> bool {
        match whose {
            Who::User(name) => name == who,
            Who::Organization(id) => self.organization_rights(who, id).contains(OrganizationRights::OWN),
            // who manages pools: see `Engine::token_for`
            Who::AgentPool(_) | Who::Run(_) | Who::Task(..) => false,
            Who::Team(id) => self.team(id).is_some_and(|team| {
                let rights = self.organization_rights(who, team.organization);
                let is_member = || self.teams_of(who, team.organization).iter().any(|own| own.id == id);
                rights.contains(team.for_tokens()) || team.members_make_tokens && is_member()
            }),
        }
    }

    /// Who belongs to the organization, by their handles, whether there is a user for them yet or not.
    pub fn members(&self, organization: OrganizationId) -> Vec<String> {
        let of_file = self.config.users.keys().filter(|_| organization == OrganizationId::OF_FILE).cloned();
        let invited = self.grants().members.iter().filter(|(_, of)| of.contains(&organization));
        let in_teams = self.grants().teams_of.iter().filter(|(_, teams)| {
            teams
                .iter()
                .any(|team| self.grants().teams.get(team).is_some_and(|one| one.organization == organization))
        });
        let made = invited.map(|(handle, _)| handle).chain(in_teams.map(|(handle, _)| handle));
        // a person is listed once, by their name if there is one
        let named = made.map(|handle| self.user_known_as(handle).unwrap_or(handle).to_owned());
        let all: BTreeSet<String> = of_file.chain(named).collect();
        all.into_iter().collect()
    }

    /// Who is in the team, by their handles.
    pub fn members_of(&self, team: &KnownTeam) -> Vec<String> {
        if team.of_file {
            return self.config.teams.get(&team.name).map(|team| team.members.clone()).unwrap_or_default();
        }
        let in_it = self.grants().teams_of.iter().filter(|(_, teams)| teams.contains(&team.id));
        let mut members: Vec<String> =
            in_it.map(|(handle, _)| self.user_known_as(handle).unwrap_or(handle).to_owned()).collect();
        members.sort();
        members.dedup();
        members
    }

    /// What they may do in each workspace of the project, as far as that comes from the organization and the project.
    pub fn rights_in_workspaces_of(
        &self,
        who: &str,
        organization: OrganizationId,
        project: ProjectId,
    ) -> WorkspaceRights {
        let through_organization = self.organization_rights(who, organization).in_workspaces();
        let of_team = |team: &KnownTeam| Some(self.grants().in_projects.get(&team.id)?.get(&project)?.1);
        let teams = self.teams_of(who, organization);
        teams.iter().filter_map(of_team).fold(through_organization, WorkspaceRights::union)
    }
}

/// What the token of a run may do in its workspace, and in those that share their state with it. Who may read a state may read how
/// it came about.
const CONSUMER: WorkspaceRights =
    WorkspaceRights::READ_RUNS.union(WorkspaceRights::READ_OUTPUTS).union(WorkspaceRights::READ_STATE);

/// What another system may do that is asked about a run of the workspace: read the plan, as JSON too.
const ASKED: WorkspaceRights = WorkspaceRights::READ_RUNS.union(WorkspaceRights::READ_PLAN_JSON);

/// What the token of an organization may do in its workspaces: manage them, and neither run them nor touch their states.
const ORGANIZATION: WorkspaceRights = WorkspaceRights::READ_RUNS
    .union(WorkspaceRights::READ_VARIABLES)
    .union(WorkspaceRights::WRITE_VARIABLES)
    .union(WorkspaceRights::MANAGE_RUN_TASKS)
    .union(WorkspaceRights::MANAGE)
    .union(WorkspaceRights::DELETE)
    .union(WorkspaceRights::MOVE);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_says_who_it_is() {
        let (run, workspace, organization) =
            (RunId::generate(), WorkspaceId::generate(), OrganizationId::OF_FILE);
        let all = [
            Who::User("ada"),
            Who::User("ada@example.com"),
            Who::Team(team_of_file("ops")),
            Who::Organization(OrganizationId::OF_FILE),
            Who::Run(ActingRun { run, workspace, organization, name: "net" }),
            Who::Task(
                TaskResultId::from_entropy([3; 16]),
                ActingRun { run, workspace, organization, name: "net" },
            ),
        ];
        for who in all {
            assert_eq!(Who::of(&who.name()), who);
        }
        assert_eq!(Who::of("team:nonsense"), Who::User("team:nonsense"));
    }
}

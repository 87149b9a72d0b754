//! The stored grants, loaded into memory.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use config::OWNERS;
use lifecycle::access::{ORGANIZATION_ACCESS, ProjectPermissionSet};
use lifecycle::id::{OrganizationId, PolicySetId, ProjectId, TeamId, TokenId, WorkspaceId};
use lifecycle::{OrganizationPermissionSet, WorkspacePermissionSet};
use store::{
    ACCOUNTS, Access, Credential, Digest, Distrust, ExecutionMode, HeldConfiguredToken, HeldToken, Link,
    Membership, Object, Organization, Person, PolicySet, Project, Records, Revoked, SignIn, StoredRelations,
    Team, TeamAccess, TeamProjectAccess, Token,
};

/// Derives a stable ID from the name of a config file team.
pub fn config_team_id(name: &str) -> TeamId {
    let digest = Digest::of(format!("team/{name}").as_bytes());
    TeamId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

/// A team from the config file or the API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownTeam {
    /// The team's ID.
    pub id: TeamId,
    /// The team's organization.
    pub organization: OrganizationId,
    /// The name, unique within the organization.
    pub name: String,
    /// Whether the config file defines the team.
    pub in_config_file: bool,
    /// The team's organization permissions.
    pub permissions: OrganizationPermissionSet,
    /// Whether only its members see it.
    pub secret: bool,
    /// Whether members may manage the team's tokens.
    pub members_manage_tokens: bool,
    /// The team's ID at the single sign-on provider.
    pub sso: Option<String>,
}

impl KnownTeam {
    /// Returns the permissions needed to create a team token, which include the team's own. A config file team requires
    /// an owner, because a token would bypass its configured membership.
    pub fn token_permissions(&self) -> OrganizationPermissionSet {
        let manages = if self.in_config_file {
            OrganizationPermissionSet::OWN
        } else {
            OrganizationPermissionSet::MANAGE_TEAMS
        };
        self.permissions | manages
    }
}

/// The stored tokens and grants. A change of one token shares the grants with the previous value.
#[derive(Debug, Default)]
pub(crate) struct StoredGrants {
    pub(crate) grants: Arc<Grants>,
    /// Tokens, keyed by the digest of their secret.
    pub(crate) tokens: HashMap<Digest, Arc<Object<Token>>>,
    /// The keys of `tokens`, by token ID.
    pub(crate) digests: HashMap<TokenId, Digest>,
}

impl StoredGrants {
    pub(crate) fn new(grants: Arc<Grants>, tokens: HashMap<Digest, Arc<Object<Token>>>) -> Self {
        let digests = tokens.iter().map(|(digest, token)| (token.id, *digest)).collect();
        Self { grants, tokens, digests }
    }

    pub(crate) async fn read(store: &Records) -> Result<Self, store::Error> {
        let grants = Arc::new(Grants::read(store).await?);
        let tokens = store.readable_objects::<Token>().await?.into_iter();
        Ok(Self::new(grants, tokens.map(|token| (token.data.digest, Arc::new(token))).collect()))
    }
}

/// Stored organizations, teams, access, state sharing and policy scopes.
#[derive(Debug, Default)]
pub(crate) struct Grants {
    pub(crate) organizations: BTreeMap<OrganizationId, Object<Organization>>,
    /// The names of the projects in the config file's organization.
    pub(crate) project_names: HashMap<ProjectId, String>,
    /// The default execution modes of the projects that have one.
    pub(crate) project_modes: HashMap<ProjectId, ExecutionMode>,
    pub(crate) teams: HashMap<TeamId, KnownTeam>,
    pub(crate) teams_of: HashMap<String, Vec<TeamId>>,
    /// Single sign-on groups, keyed by email address.
    pub(crate) sign_ins: HashMap<String, SignIn>,
    /// The last holder of each user name.
    pub(crate) people: HashMap<String, Person>,
    pub(crate) revoked: HashSet<Credential>,
    /// The tokens that wait for an owner after a restore.
    pub(crate) held: HashSet<Credential>,
    /// When each principal's consent was last withdrawn.
    pub(crate) distrusted: HashMap<String, jiff::Timestamp>,
    pub(crate) members: HashMap<String, HashSet<OrganizationId>>,
    pub(crate) in_workspaces: HashMap<TeamId, HashMap<WorkspaceId, WorkspacePermissionSet>>,
    pub(crate) in_projects:
        HashMap<TeamId, HashMap<ProjectId, (ProjectPermissionSet, WorkspacePermissionSet)>>,
    /// Workspaces whose state every run of their organization may read.
    pub(crate) shared_with_all: HashSet<WorkspaceId>,
    /// Workspaces whose state every run of their project may read; and the project of every workspace, if there are any such.
    pub(crate) shared_in_project: HashSet<WorkspaceId>,
    pub(crate) projects: HashMap<WorkspaceId, ProjectId>,
    /// Workspaces, and those whose runs may read their state.
    pub(crate) shared_with: HashMap<WorkspaceId, HashSet<WorkspaceId>>,
    /// Removed workspaces of the config file, with their former `remote_state_consumers`.
    pub(crate) removed: HashMap<WorkspaceId, Vec<String>>,
    pub(crate) policy_sets: Vec<Object<PolicySet>>,
    /// Undecodable policy sets. Their scope is unknown, so they fail every policy check in their organization.
    pub(crate) damaged_policy_sets: Vec<(PolicySetId, Option<OrganizationId>)>,
    /// The included and excluded workspace and project IDs of each policy set.
    pub(crate) policy_set_targets: HashMap<String, HashSet<String>>,
    pub(crate) policy_set_exclusions: HashMap<String, HashSet<String>>,
}

impl Grants {
    async fn read(store: &Records) -> Result<Self, store::Error> {
        let mut granted = Self::default();
        for organization in store.readable_objects::<Organization>().await? {
            granted.organizations.insert(organization.id, organization);
        }
        for project in store.readable_objects::<Project>().await? {
            if project.organization == OrganizationId::CONFIG_FILE {
                granted.project_names.insert(project.id, project.name().to_owned());
            }
            granted.project_modes.extend(project.data.default_execution_mode.map(|mode| (project.id, mode)));
        }
        for team in store.readable_objects::<Team>().await? {
            let name = team.name().to_owned();
            let permissions = organization_permissions_of(&name, &team.data);
            let known = KnownTeam {
                id: team.id,
                organization: team.organization,
                name,
                in_config_file: false,
                permissions,
                secret: team.data.secret,
                members_manage_tokens: team.data.allow_member_token_management,
                sso: team.data.sso_team_id.clone(),
            };
            granted.teams.insert(team.id, known);
        }
        for (team, user) in store.all_links(Link::Member).await? {
            if let Ok(team) = team.parse() {
                granted.teams_of.entry(user).or_default().push(team);
            }
        }
        for sign_in in store.readable_objects::<SignIn>().await? {
            granted.sign_ins.insert(sign_in.name().to_owned(), sign_in.data);
        }
        granted.people =
            store.people().await?.into_iter().map(|person| (person.name.clone(), person)).collect();
        granted.revoked =
            store.tracked(ACCOUNTS).await?.into_iter().map(|Revoked(credential)| credential).collect();
        granted.held =
            store.tracked(ACCOUNTS).await?.into_iter().map(|HeldToken(id)| Credential::Stored(id)).collect();
        let configured = store.tracked(ACCOUNTS).await?.into_iter();
        granted.held.extend(configured.map(|HeldConfiguredToken(digest)| Credential::Configured(digest)));
        granted.distrusted =
            store.tracked(ACCOUNTS).await?.into_iter().map(|Distrust { of, at }| (of, at)).collect();
        for membership in store.readable_objects::<Membership>().await? {
            let handle = membership.name().to_owned();
            granted.members.entry(handle).or_default().insert(membership.organization);
        }
        for access in store.readable_objects::<TeamAccess>().await? {
            if let Ok(workspace) = access.parent.parse() {
                let of_team = granted.in_workspaces.entry(access.data.team).or_default();
                of_team.insert(workspace, access_permissions(access.data.access));
            }
        }
        for access in store.readable_objects::<TeamProjectAccess>().await? {
            if let Ok(project) = access.parent.parse() {
                let of_team = granted.in_projects.entry(access.data.team).or_default();
                let in_project = ProjectPermissionSet::from_bits_truncate(access.data.project);
                of_team.insert(project, (in_project, access_permissions(access.data.workspaces)));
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
        let relations = store.tracked_of::<StoredRelations>(None).await?.into_iter();
        let removed = relations.filter(|(_, relations)| relations.is_removed);
        granted.removed =
            removed.filter_map(|(id, relations)| Some((id.parse().ok()?, relations.consumers))).collect();
        granted.policy_sets = store.readable_objects().await?;
        granted.damaged_policy_sets = store.damaged_objects::<PolicySet>().await?;
        for (link, links) in [
            (Link::PolicySet, &mut granted.policy_set_targets),
            (Link::PolicySetExclusion, &mut granted.policy_set_exclusions),
        ] {
            for (set, to) in store.all_links(link).await? {
                links.entry(set).or_default().insert(to);
            }
        }
        Ok(granted)
    }
}

/// Returns a team's organization permissions.
pub fn organization_permissions_of(name: &str, team: &Team) -> OrganizationPermissionSet {
    let given =
        ORGANIZATION_ACCESS.iter().filter(|(key, _)| team.organization_access.iter().any(|one| one == key));
    match name {
        OWNERS => OrganizationPermissionSet::OWNER,
        _ => given.fold(OrganizationPermissionSet::MEMBER, |permissions, (_, right)| permissions | *right),
    }
}

/// Expands an access level or custom access into permissions.
pub fn access_permissions(access: Access) -> WorkspacePermissionSet {
    match access {
        Access::Level(level) => level.permissions(),
        Access::Custom(bits) => WorkspacePermissionSet::from_bits_truncate(bits),
    }
}

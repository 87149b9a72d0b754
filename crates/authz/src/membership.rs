//! Looks up organizations, teams and their members.

use std::collections::BTreeSet;

use config::OWNERS;
use jiff::Timestamp;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::Action;
use lifecycle::id::{OrganizationId, TeamId};
use store::{Object, Organization, Workspace};

use crate::Authorizer;
use crate::grants::{KnownTeam, config_team_id};
use crate::principals::Principal;

impl Authorizer {
    /// Looks up an organization by name.
    pub fn organization_named(&self, name: &str) -> Option<OrganizationId> {
        if self.config.organization == name {
            return Some(OrganizationId::CONFIG_FILE);
        }
        self.grants()
            .organizations
            .values()
            .find(|organization| organization.name() == name)
            .map(|one| one.id)
    }

    /// Returns the organization's name, or an empty string if it was deleted.
    pub fn organization_name(&self, id: OrganizationId) -> &str {
        match self.grants().organizations.get(&id) {
            _ if id == OrganizationId::CONFIG_FILE => &self.config.organization,
            Some(organization) => organization.name(),
            None => "",
        }
    }

    /// Returns the record of an API-managed organization.
    pub fn organization(&self, id: OrganizationId) -> Option<&Object<Organization>> {
        self.grants().organizations.get(&id)
    }

    /// The team with this id.
    pub fn team(&self, id: TeamId) -> Option<KnownTeam> {
        let of_file = || {
            let team = self.config.teams.values().find(|team| config_team_id(&team.name) == id)?;
            Some(self.config_team(&team.name))
        };
        self.grants().teams.get(&id).cloned().or_else(of_file)
    }

    /// A team of the config file.
    fn config_team(&self, name: &str) -> KnownTeam {
        let is_owners = name == OWNERS;
        KnownTeam {
            id: config_team_id(name),
            organization: OrganizationId::CONFIG_FILE,
            name: name.to_owned(),
            in_config_file: true,
            permissions: if is_owners {
                OrganizationPermissionSet::OWNER
            } else if self.config.teams.get(name).is_some_and(|team| team.auditor) {
                OrganizationPermissionSet::MEMBER | OrganizationPermissionSet::AUDIT
            } else {
                OrganizationPermissionSet::MEMBER
            },
            secret: false,
            members_manage_tokens: false,
            sso: None,
        }
    }

    /// Returns an organization's teams, sorted by name.
    pub fn teams_in(&self, organization: OrganizationId) -> Vec<KnownTeam> {
        let of_file = self.config.teams.keys().filter(|_| organization == OrganizationId::CONFIG_FILE);
        let created = self.grants().teams.values().filter(|team| team.organization == organization).cloned();
        let mut teams: Vec<_> = of_file.map(|name| self.config_team(name)).chain(created).collect();
        teams.sort_by_key(|team| team.name.to_lowercase());
        teams
    }

    /// Returns the principal's teams in the organization.
    pub fn teams_of(&self, caller: Principal<'_>, organization: OrganizationId) -> Vec<KnownTeam> {
        let teams: Vec<KnownTeam> = match caller {
            Principal::Team(team) => self.team(team).into_iter().collect(),
            Principal::User(user) if !self.has_access(user) => Vec::new(),
            Principal::User(user) => {
                let of_file =
                    self.config.teams(user).chain(self.oidc_teams(user)).map(|name| self.config_team(name));
                let created =
                    self.handles(user).filter_map(|handle| self.grants().teams_of.get(handle)).flatten();
                let created = created.filter_map(|team| self.grants().teams.get(team).cloned());
                of_file.chain(created).collect()
            }
            Principal::Bot(_)
            | Principal::Organization(_)
            | Principal::AgentPool(_)
            | Principal::Run(_)
            | Principal::Task(..) => Vec::new(),
        };
        teams.into_iter().filter(|team| team.organization == organization).collect()
    }

    /// Whether the user has access, and is in one of these teams of the config file.
    pub fn is_in_any(&self, user: &str, teams: &[String]) -> bool {
        let mut own = self.config.teams(user).chain(self.oidc_teams(user));
        self.has_access(user) && own.any(|own| teams.iter().any(|team| team == own))
    }

    /// Whether a team of the config file makes the user an auditor.
    pub(crate) fn is_auditor(&self, user: &str) -> bool {
        let mut own = self.config.teams(user).chain(self.oidc_teams(user));
        own.any(|name| self.config.teams.get(name).is_some_and(|team| team.auditor))
    }

    /// The teams of the config file that the user is in only through their groups.
    pub fn oidc_teams<'a>(&'a self, user: &'a str) -> impl Iterator<Item = &'a str> {
        let groups = self.config.server.oidc.as_ref().and_then(|oidc| {
            let sign_in = self.grants().sign_ins.get(self.config.users.get(user)?.sign_in_address()?)?;
            (sign_in.issuer == oidc.issuer && Timestamp::now() < sign_in.expires_at)
                .then_some(&sign_in.groups)
        });
        groups.into_iter().flat_map(|groups| self.teams_through(user, groups))
    }

    /// The teams of the config file that these groups add the user to.
    pub fn teams_through<'a>(&'a self, user: &'a str, groups: &'a [String]) -> impl Iterator<Item = &'a str> {
        self.config
            .teams
            .values()
            .filter(|team| team.oidc_groups.iter().any(|group| groups.contains(group)))
            .filter(move |team| team.members.iter().all(|member| member != user))
            .map(|team| team.name.as_str())
    }

    /// Returns a user's handles: their name and email address.
    pub(crate) fn handles<'a>(&'a self, user: &'a str) -> impl Iterator<Item = &'a str> {
        let address = self.config.users.get(user).and_then(|user| user.email.as_deref());
        std::iter::once(user).chain(address)
    }

    /// Resolves a name or email address to a user name.
    pub fn resolve_user(&self, handle: &str) -> Option<&str> {
        let by_name = self.config.users.get(handle);
        by_name.or_else(|| self.config.user_by_email(handle)).map(|user| user.name.as_str())
    }

    /// Returns all handles of the user that `handle` identifies.
    pub fn handles_of(&self, handle: &str) -> Vec<String> {
        let known = self.resolve_user(handle).unwrap_or(handle);
        self.handles(known).map(str::to_owned).collect()
    }

    /// Returns the handles of the organization's members, including invitees without an account.
    pub fn members(&self, organization: OrganizationId) -> Vec<String> {
        let of_file =
            self.config.users.keys().filter(|_| organization == OrganizationId::CONFIG_FILE).cloned();
        let invited = self.grants().members.iter().filter(|(_, of)| of.contains(&organization));
        let in_teams = self.grants().teams_of.iter().filter(|(_, teams)| {
            teams
                .iter()
                .any(|team| self.grants().teams.get(team).is_some_and(|one| one.organization == organization))
        });
        let created = invited.map(|(handle, _)| handle).chain(in_teams.map(|(handle, _)| handle));
        // List each member once, by user name if possible.
        let named = created.map(|handle| self.resolve_user(handle).unwrap_or(handle).to_owned());
        let all: BTreeSet<String> = of_file.chain(named).collect();
        all.into_iter().collect()
    }

    /// The members of the workspace's organization who may take this action in it.
    pub fn permitted_users(&self, workspace: &Workspace, action: Action) -> Vec<String> {
        let mut users = self.members(workspace.organization);
        users.retain(|user| self.workspace_permissions(Principal::User(user), workspace).allows(action));
        users
    }

    /// Returns the handles of the team's members.
    pub fn members_of(&self, team: &KnownTeam) -> Vec<String> {
        if team.in_config_file {
            let listed = self.config.teams.get(&team.name).into_iter().flat_map(|team| &team.members);
            let mapped =
                self.config.users.keys().filter(|user| self.oidc_teams(user).any(|name| name == team.name));
            return listed.chain(mapped).cloned().collect();
        }
        let in_it = self.grants().teams_of.iter().filter(|(_, teams)| teams.contains(&team.id));
        let mut members: Vec<String> =
            in_it.map(|(handle, _)| self.resolve_user(handle).unwrap_or(handle).to_owned()).collect();
        members.sort();
        members.dedup();
        members
    }
}

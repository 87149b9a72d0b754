//! Teams and organization memberships. Config file teams are read-only.
//!
//! To change a team's organization permissions or members, the caller must hold all of those permissions. As in
//! Terraform Enterprise, the caller need not hold the team's workspace access.

use authz::{KnownTeam, Principal, organization_permissions_of};
use engine::Refusal;
use lifecycle::id::{MembershipId, OrganizationId, TeamId};
use lifecycle::{OrganizationPermissionSet, WorkspacePermissionSet};
use store::{Digest, Link, Membership, Object, Relink, Team};

use crate::{Admin, check_name, map_name_conflict};

/// Validates a team name, which may contain inner spaces.
fn check_team_name(name: &str) -> Result<(), Refusal> {
    if name.trim() == name { check_name(&name.replace(' ', "-"), 90) } else { check_name(name, 90) }
}

impl Admin {
    /// Returns the team if the caller can see it and holds `needs` in its organization.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if it is missing or hidden, or [`Refusal::Forbidden`] if a permission is missing.
    pub fn team_for(
        &self,
        caller: Principal<'_>,
        id: TeamId,
        needs: OrganizationPermissionSet,
    ) -> Result<KnownTeam, Refusal> {
        let authorizer = self.engine.authorizer();
        let team = authorizer.team(id).filter(|team| authorizer.sees_team(caller, team));
        let team = team.ok_or_else(|| Refusal::not_found(id.described()))?;
        self.authorize_in_organization(caller, team.organization, needs)?;
        Ok(team)
    }

    /// Checks that the caller holds all the organization permissions in `given`.
    fn check_holds_permissions(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        given: OrganizationPermissionSet,
    ) -> Result<(), Refusal> {
        let authorizer = self.engine.authorizer();
        if authorizer.organization_permissions(caller, organization).contains(given) {
            return Ok(());
        }
        let place = format!("organization {}", authorizer.organization_name(organization));
        Err(Refusal::Forbidden {
            scope: place,
            requires: "every permission of the team: users can grant only permissions that they hold"
                .to_owned(),
        })
    }

    fn check_team_api_managed(&self, team: &KnownTeam) -> Result<(), Refusal> {
        if !team.in_config_file {
            return Ok(());
        }
        let config = self.engine.config();
        let place = config.teams.get(&team.name).map(|team| team.defined_at.to_string());
        let place = place.unwrap_or_else(|| config.file.display().to_string());
        let detail = format!("the team {} is in the config file: change it there, at {place}", team.name);
        Err(Refusal::Invalid { pointer: "", detail })
    }

    /// Creates a team.
    ///
    /// # Errors
    /// [`Refusal`] if its permissions exceed the caller's, or its name is invalid or taken.
    pub async fn create_team(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        name: String,
        data: Team,
    ) -> Result<Object<Team>, Refusal> {
        check_team_name(&name)?;
        self.team_name_is_free(organization, &name)?;
        self.check_holds_permissions(caller, organization, organization_permissions_of(&name, &data))?;
        self.create_object(Object::new(organization, organization, Some(name), data, self.engine.now())).await
    }

    /// Rejects the name of a config file team.
    fn team_name_is_free(&self, organization: OrganizationId, name: &str) -> Result<(), Refusal> {
        let of_file =
            organization == OrganizationId::CONFIG_FILE && self.engine.config().teams.contains_key(name);
        if of_file { Err(map_name_conflict(store::Error::Exists(name.to_owned()), "team")) } else { Ok(()) }
    }

    /// Updates a team.
    ///
    /// # Errors
    /// Fails like [`create_team`](Self::create_team), and for a config file team.
    pub async fn change_team(
        &self,
        caller: Principal<'_>,
        team: &KnownTeam,
        name: String,
        data: Team,
    ) -> Result<(), Refusal> {
        self.check_team_api_managed(team)?;
        let is_owners = team.name == config::OWNERS;
        if is_owners && name != team.name {
            let detail = "the owners team can't be renamed".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/name", detail });
        }
        check_team_name(&name)?;
        if name != team.name {
            self.team_name_is_free(team.organization, &name)?;
        }
        self.check_holds_permissions(
            caller,
            team.organization,
            team.permissions | organization_permissions_of(&name, &data),
        )?;
        let change = move |object: &mut Object<Team>| {
            (object.name, object.data) = (Some(name), data);
            Ok(())
        };
        self.update_object::<Team>(team.id, change).await.map(drop)
    }

    /// Deletes a team, with its access grants and tokens.
    ///
    /// # Errors
    /// [`Refusal`] for the owners team or a config file team.
    pub async fn delete_team(&self, caller: Principal<'_>, team: &KnownTeam) -> Result<(), Refusal> {
        self.check_team_api_managed(team)?;
        if team.name == config::OWNERS {
            return Err(Refusal::Conflict("the owners team can't be deleted".to_owned()));
        }
        self.check_holds_permissions(caller, team.organization, team.permissions)?;
        self.delete_object::<Team>(team.id).await
    }

    /// Updates a team's members. Each handle is a user name or an invited email address.
    ///
    /// # Errors
    /// [`Refusal`] for an unknown user or a config file team.
    pub async fn change_members(
        &self,
        caller: Principal<'_>,
        team: &KnownTeam,
        handles: Vec<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        self.check_may_change_members(caller, team, if how == Relink::Remove { &handles } else { &[] })?;
        let authorizer = self.engine.authorizer();
        if how != Relink::Remove {
            let members = authorizer.members(team.organization);
            let is_known =
                |handle: &&String| authorizer.resolve_user(handle).is_some() || members.contains(handle);
            if let Some(unknown) = handles.iter().find(|handle| !is_known(handle)) {
                let detail = format!("there is no user {unknown:.64?}: users are in the config file");
                return Err(Refusal::Invalid { pointer: "/data", detail });
            }
        }
        let user = |handle: &String| authorizer.resolve_user(handle).unwrap_or(handle).to_owned();
        store::audit_fact("members", Vec::from_iter(handles.iter().map(user)));
        // Remove a user under both their name and their email address.
        let both = |handle: String| authorizer.handles_of(&handle);
        let handles =
            if how == Relink::Remove { handles.into_iter().flat_map(both).collect() } else { handles };
        self.relink(Link::Member, team.id, handles, how).await
    }

    /// Checks that the caller may change the team's members, and that it can do without those who are `leaving`.
    ///
    /// # Errors
    /// [`Refusal`] for a config file team, one with permissions that the caller lacks, or the last owner.
    pub fn check_may_change_members(
        &self,
        caller: Principal<'_>,
        team: &KnownTeam,
        leaving: &[String],
    ) -> Result<(), Refusal> {
        self.check_team_api_managed(team)?;
        self.check_holds_permissions(caller, team.organization, team.permissions)?;
        let members = self.engine.authorizer().members_of(team);
        if team.name == config::OWNERS
            && !leaving.is_empty()
            && members.iter().all(|one| leaving.contains(one))
        {
            return Err(Refusal::Conflict(
                "the organization needs an owner; add another one first".to_owned(),
            ));
        }
        Ok(())
    }

    /// Invites a user by email address or name. The membership takes effect once the config file has a matching user.
    ///
    /// # Errors
    /// [`Refusal`] for an existing member or an invalid address.
    pub async fn invite(&self, organization: OrganizationId, handle: &str) -> Result<(), Refusal> {
        let handle = handle.trim().to_lowercase();
        let authorizer = self.engine.authorizer();
        let name = authorizer.resolve_user(&handle).unwrap_or(&handle).to_owned();
        let invalid = |detail: &str| {
            Err(Refusal::Invalid { pointer: "/data/attributes/email", detail: detail.to_owned() })
        };
        if authorizer.members(organization).contains(&name) {
            return invalid("Email has already been taken: the user belongs to the organization");
        }
        if name == handle && !handle.contains('@') {
            return invalid("this is neither an email address nor a user name");
        }
        let new = Object::new(organization, organization, Some(handle), Membership {}, self.engine.now());
        self.create_object(new).await.map(drop)
    }

    /// Removes a member from the organization and its teams.
    ///
    /// # Errors
    /// [`Refusal`] for the last owner, or for a config file user in the config file's organization.
    pub async fn remove_member(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        handle: &str,
    ) -> Result<(), Refusal> {
        let authorizer = self.engine.authorizer();
        if organization == OrganizationId::CONFIG_FILE && self.engine.config().users.contains_key(handle) {
            let file = self.engine.config().file.display().to_string();
            let detail =
                format!("the user {handle} is defined in the config file; remove them there, at {file}");
            return Err(Refusal::Invalid { pointer: "", detail });
        }
        let leaving = vec![handle.to_owned()];
        let mut teams = authorizer.teams_in(organization);
        teams.retain(|team| {
            !team.in_config_file && authorizer.members_of(team).iter().any(|member| member == handle)
        });
        teams.iter().try_for_each(|team| self.check_may_change_members(caller, team, &leaving))?;
        store::audit_fact("members", leaving.clone());
        store::audit_fact("organization", authorizer.organization_name(organization));
        for team in &teams {
            self.change_members(caller, team, leaving.clone(), Relink::Remove).await?;
        }
        let handles = authorizer.handles_of(handle);
        self.store().remove_memberships(organization, handles).await?;
        Ok(self.port().authz().reload().await?)
    }

    /// Checks that the caller holds every workspace permission that they are granting.
    ///
    /// # Errors
    /// [`Refusal::Forbidden`] if `given` exceeds `own`.
    pub fn check_grantable(
        &self,
        own: WorkspacePermissionSet,
        given: WorkspacePermissionSet,
        place: &str,
    ) -> Result<(), Refusal> {
        // Whoever may download the state may also view it.
        let view =
            own.contains(WorkspacePermissionSet::READ_STATE).then_some(WorkspacePermissionSet::VIEW_STATE);
        if own.union(view.unwrap_or_default()).contains(given) {
            return Ok(());
        }
        let takes =
            "every permission that the team would get: users can grant only permissions that they hold"
                .to_owned();
        Err(Refusal::Forbidden { scope: place.to_owned(), requires: takes })
    }
}

/// Derives a stable membership ID from the organization and the member.
pub fn membership_id(organization: OrganizationId, member: &str) -> MembershipId {
    let digest = Digest::of(format!("membership/{organization}/{member}").as_bytes());
    MembershipId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

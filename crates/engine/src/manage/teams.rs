//! Teams, who is in them, and who belongs to an organization. Teams of the config file are changed there.
//!
//! Nobody gives what they don't have in the organization: who changes what a team may do there, or who is in it, has all of that. What a
//! team has in workspaces is theirs to hand on, as with Terraform Enterprise: who manages teams decides who is in them.

use lifecycle::id::{MembershipId, OrganizationId, TeamId};
use lifecycle::{OrganizationRights, WorkspaceRights};
use store::{Digest, Link, Membership, Object, Relink, Team};

use super::{check_name, taken};
use crate::directory::organization_rights_of;
use crate::{Engine, KnownTeam, Refusal};

/// The name of a team may have blanks in it.
fn check_team_name(name: &str) -> Result<(), Refusal> {
    if name.trim() == name { check_name(&name.replace(' ', "-"), 90) } else { check_name(name, 90) }
}

impl Engine {
    /// The team, if they may see it and do this in its organization.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if it is not there for them, [`Refusal::Forbidden`] if it is.
    pub fn team_for(&self, who: &str, id: TeamId, needs: OrganizationRights) -> Result<KnownTeam, Refusal> {
        let directory = self.directory();
        let team = directory.team(id).filter(|team| directory.sees_team(who, team));
        let team = team.ok_or_else(|| Refusal::not_found(id.described()))?;
        self.authorize_in_organization(who, team.organization, needs)?;
        Ok(team)
    }

    /// Refuses who has less in the organization than this.
    fn has_all(
        &self,
        who: &str,
        organization: OrganizationId,
        given: OrganizationRights,
    ) -> Result<(), Refusal> {
        let directory = self.directory();
        if directory.organization_rights(who, organization).contains(given) {
            return Ok(());
        }
        let place = format!("organization {}", directory.organization_name(organization));
        Err(Refusal::Forbidden {
            place,
            takes: "every permission of the team: users can grant only permissions that they hold".to_owned(),
        })
    }

    fn team_not_in_file(&self, team: &KnownTeam) -> Result<(), Refusal> {
        if !team.of_file {
            return Ok(());
        }
        let config = self.config();
        let place = config.teams.get(&team.name).map(|team| team.defined_at.to_string());
        let place = place.unwrap_or_else(|| config.file.display().to_string());
        let detail = format!("the team {} is in the config file: change it there, at {place}", team.name);
        Err(Refusal::Invalid { pointer: "", detail })
    }

    /// Makes a team.
    ///
    /// # Errors
    /// [`Refusal`]: more rights than whoever asks has, or a name that is taken or none.
    pub async fn create_team(
        &self,
        who: &str,
        organization: OrganizationId,
        name: String,
        data: Team,
    ) -> Result<Object<Team>, Refusal> {
        check_team_name(&name)?;
        self.team_name_is_free(organization, &name)?;
        self.has_all(who, organization, organization_rights_of(&name, &data))?;
        self.keep(Object::new(organization, organization, Some(name), data, self.now())).await
    }

    /// Those of the config file have their names too.
    fn team_name_is_free(&self, organization: OrganizationId, name: &str) -> Result<(), Refusal> {
        let of_file = organization == OrganizationId::OF_FILE && self.config().teams.contains_key(name);
        if of_file { Err(taken(store::Error::Exists(name.to_owned()), "team")) } else { Ok(()) }
    }

    /// Changes a team.
    ///
    /// # Errors
    /// As [`create_team`](Self::create_team); a team of the config file.
    pub async fn change_team(
        &self,
        who: &str,
        team: &KnownTeam,
        name: String,
        data: Team,
    ) -> Result<(), Refusal> {
        self.team_not_in_file(team)?;
        let is_owners = team.name == config::OWNERS;
        if is_owners && name != team.name {
            let detail = "the owners team can't be renamed".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/name", detail });
        }
        check_team_name(&name)?;
        if name != team.name {
            self.team_name_is_free(team.organization, &name)?;
        }
        self.has_all(who, team.organization, team.rights | organization_rights_of(&name, &data))?;
        let change = move |object: &mut Object<Team>| {
            (object.name, object.data) = (Some(name), data);
            Ok(())
        };
        self.alter::<Team>(team.id, change).await.map(drop)
    }

    /// Removes a team with what it may do and its tokens.
    ///
    /// # Errors
    /// [`Refusal`]: the owners, or a team of the config file.
    pub async fn delete_team(&self, who: &str, team: &KnownTeam) -> Result<(), Refusal> {
        self.team_not_in_file(team)?;
        if team.name == config::OWNERS {
            return Err(Refusal::Conflict("the owners team can't be deleted".to_owned()));
        }
        self.has_all(who, team.organization, team.rights)?;
        self.discard::<Team>(team.id).await
    }

    /// Changes who is in a team, by handles: names of users, or addresses of people who were invited.
    ///
    /// # Errors
    /// [`Refusal`]: nobody of that name, or a team of the config file.
    pub async fn change_members(
        &self,
        who: &str,
        team: &KnownTeam,
        handles: Vec<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        self.team_not_in_file(team)?;
        self.has_all(who, team.organization, team.rights)?;
        let directory = self.directory();
        if how == Relink::Remove {
            let left =
                directory.members_of(team).into_iter().filter(|member| !handles.contains(member)).count();
            if team.name == config::OWNERS && left == 0 {
                return Err(Refusal::Conflict(
                    "the organization needs an owner; add another one first".to_owned(),
                ));
            }
        } else {
            let members = directory.members(team.organization);
            let is_known =
                |handle: &&String| directory.user_known_as(handle).is_some() || members.contains(handle);
            if let Some(unknown) = handles.iter().find(|handle| !is_known(handle)) {
                let detail = format!("there is no user {unknown:.64?}: users are in the config file");
                return Err(Refusal::Invalid { pointer: "/data", detail });
            }
        }
        // whoever has a name and an address is taken out by both
        let both = |handle: String| directory.handles_of(&handle);
        let handles =
            if how == Relink::Remove { handles.into_iter().flat_map(both).collect() } else { handles };
        self.relink(Link::Member, team.id, handles, how).await
    }

    /// Invites somebody, by their address or their name. They belong to the organization as soon as the config file has a user
    /// with that address.
    ///
    /// # Errors
    /// [`Refusal`]: who is a member already, or no address.
    pub async fn invite(&self, organization: OrganizationId, handle: &str) -> Result<(), Refusal> {
        let handle = handle.trim().to_lowercase();
        let directory = self.directory();
        let name = directory.user_known_as(&handle).unwrap_or(&handle).to_owned();
        let invalid = |detail: &str| {
            Err(Refusal::Invalid { pointer: "/data/attributes/email", detail: detail.to_owned() })
        };
        if directory.members(organization).contains(&name) {
            return invalid("Email has already been taken: the user belongs to the organization");
        }
        if name == handle && !handle.contains('@') {
            return invalid("this is neither an email address nor a user name");
        }
        let new = Object::new(organization, organization, Some(handle), Membership {}, self.now());
        self.keep(new).await.map(drop)
    }

    /// Takes somebody out of the organization and its teams.
    ///
    /// # Errors
    /// [`Refusal`]: the users of the config file belong to its organization; the last owner stays.
    pub async fn remove_member(
        &self,
        who: &str,
        organization: OrganizationId,
        handle: &str,
    ) -> Result<(), Refusal> {
        let directory = self.directory();
        if organization == OrganizationId::OF_FILE && self.config().users.contains_key(handle) {
            let file = self.config().file.display().to_string();
            let detail =
                format!("the user {handle} is defined in the config file; remove them there, at {file}");
            return Err(Refusal::Invalid { pointer: "", detail });
        }
        for team in directory.teams_in(organization) {
            if !team.of_file && directory.members_of(&team).iter().any(|member| member == handle) {
                self.change_members(who, &team, vec![handle.to_owned()], Relink::Remove).await?;
            }
        }
        let handles = directory.handles_of(handle);
        self.context.store.remove_memberships(organization, handles).await?;
        Ok(self.context.read_directory().await?)
    }

    /// Refuses who has less in a workspace than they want to give a team there.
    ///
    /// # Errors
    /// [`Refusal::Forbidden`].
    pub fn may_give(&self, own: WorkspaceRights, given: WorkspaceRights, place: &str) -> Result<(), Refusal> {
        if own.contains(given) {
            return Ok(());
        }
        let takes =
            "every permission that the team would get: users can grant only permissions that they hold"
                .to_owned();
        Err(Refusal::Forbidden { place: place.to_owned(), takes })
    }
}

/// The id of somebody's membership: the organization and the person make it.
pub fn membership_id(organization: OrganizationId, member: &str) -> MembershipId {
    let digest = Digest::of(format!("membership/{organization}/{member}").as_bytes());
    MembershipId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

//! Teams, team members and organization memberships.

use admin::membership_id;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{OrganizationId, TeamId, UserId};
use store::{Object, Relink, Team};
use wire::{
    Body, Included, Invitation, MembershipAttributes, One, Patch, RelatedTo, TeamAttributes, TeamSettings,
    UserAttributes,
};

use super::organizations::invalid_attribute;
use crate::document::{team, user};
use crate::jsonapi::{ApiError, Include, Parameter, Result, identity, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnAccount, OnMembership, OnOrganization, OnTeam, OnUser,
    Operation, Page, Token, delete, get, patch, post,
};
use crate::reader::Reader;

const TEAM_FILTERS: [Parameter; 2] = [
    Parameter::new("q", "Filters by name substring."),
    Parameter::new("filter[names]", "Names, separated by commas."),
];
const MEMBER_FILTERS: [Parameter; 3] = [
    Parameter::new("q", "Filters by name or email address substring."),
    Parameter::new("filter[status]", "The membership status: active or invited."),
    Parameter::new("filter[email]", "Email addresses, separated by commas."),
];
const TEAM_INCLUDES: [&str; 2] = ["users", "organization_memberships"];
const MEMBER_INCLUDES: [&str; 2] = ["user", "teams"];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const TEAMS: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_TEAMS;
    const PEOPLE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_MEMBERSHIP;
    const ALL: &str = "/api/v2/organizations/{organization}/teams";
    const ONE: &str = "/api/v2/teams/{team}";
    const USERS: &str = "/api/v2/teams/{team}/relationships/users";
    const MEMBERS: &str = "/api/v2/teams/{team}/relationships/organization-memberships";
    const MEMBERSHIPS: &str = "/api/v2/organizations/{organization}/organization-memberships";
    const MEMBERSHIP: &str = "/api/v2/organization-memberships/{organization_membership}";
    vec![
        get(ALL, SEE)
            .summary("Lists the teams visible to the caller.")
            .includes(&TEAM_INCLUDES)
            .parameters(&TEAM_FILTERS)
            .to(list),
        post(ALL, TEAMS).summary("Creates a team.").to(create),
        get(ONE, SEE).summary("Reads a team.").includes(&TEAM_INCLUDES).to(read),
        patch(ONE, TEAMS).summary("Updates a team.").refuses().to(change),
        delete(ONE, TEAMS).summary("Deletes a team and its access.").conflicts().refuses().to(remove),
        post(USERS, TEAMS).summary("Adds users to a team, by name.").refuses().to(add_users),
        delete(USERS, TEAMS).summary("Removes users from a team.").conflicts().refuses().to(remove_users),
        get(MEMBERS, SEE)
            .summary("Lists the members of a team.")
            .includes(&MEMBER_INCLUDES)
            .to(list_team_members),
        post(MEMBERS, TEAMS).summary("Adds members of the organization to a team.").refuses().to(add_members),
        delete(MEMBERS, TEAMS)
            .summary("Removes members from a team.")
            .conflicts()
            .refuses()
            .to(remove_members),
        get(MEMBERSHIPS, SEE)
            .summary("Lists the members of the organization.")
            .includes(&MEMBER_INCLUDES)
            .parameters(&MEMBER_FILTERS)
            .to(list_members),
        post(MEMBERSHIPS, PEOPLE).summary("Invites a user to the organization.").to(invite),
        get("/api/v2/organization-memberships", Token)
            .summary("Lists the caller's memberships.")
            .includes(&MEMBER_INCLUDES)
            .to(own_memberships),
        get(MEMBERSHIP, SEE).summary("Reads a membership.").includes(&MEMBER_INCLUDES).to(read_membership),
        delete(MEMBERSHIP, PEOPLE)
            .summary("Removes a user from the organization and its teams.")
            .conflicts()
            .refuses()
            .to(remove_membership),
        get("/api/v2/users/{user}", Token).summary("Reads a user.").to(read_user),
    ]
}

impl Reader {
    fn teams(&self, ids: &[TeamId], include: &Include) -> (Vec<wire::Team>, Included) {
        // Use a fresh snapshot, because this request may have changed the teams.
        let authorizer = self.api.engine().authorizer();
        let (mut documents, mut included) = (Vec::new(), Included::default());
        for known in ids.iter().filter_map(|id| authorizer.team(*id)) {
            documents.push(team::resource(&authorizer, self.user.principal(), &known));
            for member in authorizer.members_of(&known) {
                if include.has("users") && authorizer.config.users.contains_key(&member) {
                    included.add(&user::resource(&member));
                }
                if include.has("organization_memberships") {
                    included.add(&team::membership(
                        &authorizer,
                        self.user.principal(),
                        known.organization,
                        &member,
                    ));
                }
            }
        }
        (documents, included)
    }

    fn team(&self, id: TeamId, include: &Include) -> Result<One<TeamAttributes>> {
        let (documents, included) = self.teams(&[id], include);
        let document = documents.into_iter().next().ok_or_else(|| ApiError::not_found(id.described()))?;
        Ok(One::from(document).including(included))
    }

    fn memberships(
        &self,
        of: &[(OrganizationId, String)],
        include: &Include,
    ) -> (Vec<wire::Membership>, Included) {
        let authorizer = self.api.engine().authorizer();
        let (mut documents, mut included) = (Vec::new(), Included::default());
        for (organization, member) in of {
            documents.push(team::membership(&authorizer, self.user.principal(), *organization, member));
            if include.has("user") {
                let is_known = authorizer.config.users.contains_key(member);
                let user = if is_known { user::resource(member) } else { user::invited(member) };
                included.add(&user);
            }
            if include.has("teams") {
                let teams = authorizer.teams_in(*organization).into_iter();
                let theirs = teams.filter(|team| {
                    authorizer.sees_team(self.user.principal(), team)
                        && authorizer.members_of(team).contains(member)
                });
                let ids: Vec<TeamId> = theirs.map(|team| team.id).collect();
                self.teams(&ids, &Include::default()).0.iter().for_each(|team| included.add(team));
            }
        }
        (documents, included)
    }

    fn membership(
        &self,
        organization: OrganizationId,
        member: &str,
        include: &Include,
    ) -> Result<One<MembershipAttributes>> {
        let (documents, included) = self.memberships(&[(organization, member.to_owned())], include);
        let document = documents.into_iter().next().ok_or_else(|| ApiError::not_found("membership"))?;
        Ok(One::from(document).including(included))
    }
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<TeamAttributes>> {
    let authorizer = on.reader.api.engine().authorizer();
    let text = request.query.get("q").map(str::to_lowercase);
    let names = request.query.list("filter[names]");
    let is_found = |team: &authz::KnownTeam| {
        authorizer.sees_team(on.reader.user.principal(), team)
            && text.as_ref().is_none_or(|text| team.name.to_lowercase().contains(text))
            && names.as_ref().is_none_or(|names| names.contains(&team.name.as_str()))
    };
    let found = authorizer.teams_in(on.id).into_iter().filter(is_found).map(|team| team.id).collect();
    let cut = paginate(request.page, found);
    let (documents, included) = on.reader.teams(&cut.items, &request.include);
    Ok(request.paged(cut.total, documents).including(included))
}

/// Applies `settings` to a team, and returns whether its organization access changed.
fn apply(settings: TeamSettings, name: &mut String, data: &mut Team) -> Result<bool> {
    let TeamSettings {
        name: new_name,
        sso_team_id,
        visibility,
        allow_member_token_management,
        organization_access,
    } = settings;
    *name = new_name.apply(Some(std::mem::take(name))).unwrap_or_default();
    data.sso_team_id = sso_team_id.apply(data.sso_team_id.take());
    data.allow_member_token_management =
        allow_member_token_management.apply(Some(data.allow_member_token_management)).unwrap_or_default();
    data.secret = match visibility {
        Patch::Keep => data.secret,
        Patch::Clear => true,
        Patch::Set(word) if word == "secret" => true,
        Patch::Set(word) if word == "organization" => false,
        Patch::Set(word) => {
            return Err(invalid_attribute(
                "visibility",
                &format!("{word:.40?} is neither secret nor organization"),
            ));
        }
    };
    let before = data.organization_access.clone();
    match organization_access {
        Patch::Keep => {}
        Patch::Clear => data.organization_access.clear(),
        Patch::Set(given) => {
            data.organization_access = team::organization_access(&before, given).map_err(|key| {
                let why = format!("there is no permission {:?}", format!("{key:.60}"));
                invalid_attribute(&format!("organization-access/{key}"), &why)
            })?;
        }
    }
    let mut now = data.organization_access.clone();
    let mut before = before;
    now.sort();
    before.sort();
    Ok(now != before)
}

fn check_can_grant_access(on: &Reader, organization: OrganizationId, gives: bool) -> Result<()> {
    if gives {
        let needs = OrganizationPermissionSet::MANAGE_ORGANIZATION_ACCESS;
        on.api.admin().authorize_in_organization(on.user.principal(), organization, needs)?;
    }
    Ok(())
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<TeamSettings>>,
) -> Result<Created<One<TeamAttributes>>> {
    // HCP Terraform's defaults.
    let data = Team { secret: true, allow_member_token_management: true, ..Team::default() };
    let (mut name, mut data) = (String::new(), data);
    let gives = apply(request.body.data.attributes, &mut name, &mut data)?;
    check_can_grant_access(&on.reader, on.id, gives)?;
    let created = on.reader.api.admin().create_team(on.reader.user.principal(), on.id, name, data).await?;
    Ok(Created(on.reader.team(created.id, &request.include)?))
}

async fn read(on: OnTeam, request: AuthorizedRequest) -> Result<One<TeamAttributes>> {
    on.reader.team(on.team.id, &request.include)
}

async fn change(on: OnTeam, request: AuthorizedRequest<Body<TeamSettings>>) -> Result<One<TeamAttributes>> {
    let engine = on.reader.api.engine();
    let mut data = match on.team.in_config_file {
        true => Team::default(),
        false => {
            let kept: Object<Team> = engine.store().object(on.team.id).await?;
            kept.data
        }
    };
    let mut name = on.team.name.clone();
    let gives = apply(request.body.data.attributes, &mut name, &mut data)?;
    check_can_grant_access(&on.reader, on.team.organization, gives)?;
    on.reader.api.admin().change_team(on.reader.user.principal(), &on.team, name, data).await?;
    on.reader.team(on.team.id, &request.include)
}

async fn remove(on: OnTeam, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_team(on.reader.user.principal(), &on.team).await?;
    Ok(NoContent)
}

async fn change_members(on: &OnTeam, handles: Vec<String>, how: Relink) -> Result<NoContent> {
    on.reader.api.admin().change_members(on.reader.user.principal(), &on.team, handles, how).await?;
    Ok(NoContent)
}

/// Returns the user names in the body. On this endpoint `id` holds a user name, but user IDs are also accepted.
fn user_names(on: &OnTeam, related: &RelatedTo) -> Vec<String> {
    let config = &on.reader.user.authorizer.config;
    let name = |id: String| match id.parse::<UserId>() {
        Ok(id) => {
            config.users.keys().find(|name| user::id(name) == id).cloned().unwrap_or_else(|| id.to_string())
        }
        Err(_) => id,
    };
    related.ids().into_iter().map(name).collect()
}

async fn add_users(on: OnTeam, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    change_members(&on, user_names(&on, &request.body), Relink::Add).await
}

async fn remove_users(on: OnTeam, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    change_members(&on, user_names(&on, &request.body), Relink::Remove).await
}

/// Resolves membership IDs to user names or invited email addresses.
fn members(on: &OnTeam, related: &RelatedTo) -> Result<Vec<String>> {
    let members = on.reader.user.authorizer.members(on.team.organization);
    let member = |id: String| {
        let found =
            members.iter().find(|member| membership_id(on.team.organization, member).to_string() == id);
        found.cloned().ok_or_else(|| ApiError::not_found(format_args!("organization membership {id:.64}")))
    };
    related.ids().into_iter().map(member).collect()
}

async fn list_team_members(on: OnTeam, request: AuthorizedRequest) -> Result<Page<MembershipAttributes>> {
    let members = on.reader.api.engine().authorizer().members_of(&on.team);
    let all = members.into_iter().map(|member| (on.team.organization, member)).collect();
    let cut = paginate(request.page, all);
    let (documents, included) = on.reader.memberships(&cut.items, &request.include);
    Ok(request.paged(cut.total, documents).including(included))
}

async fn add_members(on: OnTeam, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    change_members(&on, members(&on, &request.body)?, Relink::Add).await
}

async fn remove_members(on: OnTeam, request: AuthorizedRequest<RelatedTo>) -> Result<NoContent> {
    change_members(&on, members(&on, &request.body)?, Relink::Remove).await
}

async fn list_members(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<MembershipAttributes>> {
    let authorizer = on.reader.api.engine().authorizer();
    let text = request.query.get("q").map(str::to_lowercase);
    let status = request.query.get("filter[status]").map(str::to_owned);
    let emails = request.query.list("filter[email]");
    let is_found = |member: &String| {
        let handles = authorizer.handles_of(member);
        let known = if authorizer.config.users.contains_key(member) { "active" } else { "invited" };
        text.as_ref().is_none_or(|text| handles.iter().any(|handle| handle.to_lowercase().contains(text)))
            && status.as_ref().is_none_or(|status| status == known)
            && emails
                .as_ref()
                .is_none_or(|emails| emails.iter().any(|email| handles.contains(&email.to_lowercase())))
    };
    let found =
        authorizer.members(on.id).into_iter().filter(is_found).map(|member| (on.id, member)).collect();
    let cut = paginate(request.page, found);
    let (documents, included) = on.reader.memberships(&cut.items, &request.include);
    Ok(request.paged(cut.total, documents).including(included))
}

async fn invite(
    on: OnOrganization,
    request: AuthorizedRequest<Body<Invitation>>,
) -> Result<Created<One<MembershipAttributes>>> {
    let data = request.body.data;
    let teams = data.relationships.get("teams").map(RelatedTo::ids).unwrap_or_default();
    let engine = on.reader.api.engine();
    let needs = OrganizationPermissionSet::MANAGE_TEAMS;
    let team =
        |id: &String| Ok(on.reader.api.admin().team_for(on.reader.user.principal(), identity(id)?, needs)?);
    let teams = teams.iter().map(team).collect::<Result<Vec<_>>>()?;
    let admin = on.reader.api.admin();
    let caller = on.reader.user.principal();
    for team in &teams {
        admin.check_may_change_members(caller, team, &[])?;
        if team.organization != on.id {
            return Err(ApiError::not_found(team.id.described()));
        }
    }
    admin.invite(on.id, &data.attributes.email).await?;
    let handle = data.attributes.email.trim().to_lowercase();
    for team in &teams {
        admin.change_members(caller, team, vec![handle.clone()], Relink::Add).await?;
    }
    let authorizer = engine.authorizer();
    let member = authorizer.resolve_user(&handle).unwrap_or(&handle);
    Ok(Created(on.reader.membership(on.id, member, &request.include)?))
}

async fn own_memberships(on: OnAccount, request: AuthorizedRequest) -> Result<Page<MembershipAttributes>> {
    let name = &on.reader.user.name;
    let authorizer = &on.reader.user.authorizer;
    let is_member = |id: &OrganizationId| authorizer.members(*id).contains(name);
    let own = authorizer
        .organizations(on.reader.user.principal())
        .into_iter()
        .filter(is_member)
        .map(|id| (id, name.clone()))
        .collect();
    let cut = paginate(request.page, own);
    let (documents, included) = on.reader.memberships(&cut.items, &request.include);
    Ok(request.paged(cut.total, documents).including(included))
}

async fn read_membership(on: OnMembership, request: AuthorizedRequest) -> Result<One<MembershipAttributes>> {
    on.reader.membership(on.organization, &on.member, &request.include)
}

async fn remove_membership(on: OnMembership, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().remove_member(on.reader.user.principal(), on.organization, &on.member).await?;
    Ok(NoContent)
}

async fn read_user(on: OnUser, _: AuthorizedRequest) -> Result<One<UserAttributes>> {
    Ok(user::resource(&on.name).into())
}

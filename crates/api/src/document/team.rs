//! Teams, memberships and tokens.

use std::collections::BTreeMap;

use admin::membership_id;
use authz::{Authorizer, KnownTeam, Principal};
use lifecycle::OrganizationPermissionSet as Rights;
use lifecycle::access::ORGANIZATION_ACCESS;
use lifecycle::id::OrganizationId;
use store::{Object, Token};
use wire::{
    Identifier, Membership, MembershipAttributes, MembershipRelationships, OrganizationAttributes,
    Relationship, Team, TeamAttributes, TeamRelationships, TokenAttributes, TokenRelationships,
};

use super::user;

/// Builds the team resource for `reader`.
pub(crate) fn resource(authorizer: &Authorizer, reader: Principal<'_>, team: &KnownTeam) -> Team {
    let members = authorizer.members_of(team);
    let own = authorizer.organization_permissions(reader, team.organization);
    // Managing a team requires every permission that the team has.
    let manages = !team.in_config_file && own.contains(Rights::MANAGE_TEAMS | team.permissions);
    let permissions = [
        ("can-update-membership", manages),
        ("can-destroy", manages && team.name != config::OWNERS),
        ("can-update-organization-access", manages && own.contains(Rights::MANAGE_ORGANIZATION_ACCESS)),
        ("can-update-api-token", authorizer.may_manage_tokens_of(reader, Principal::Team(team.id))),
        ("can-update-visibility", manages),
    ];
    let access = ORGANIZATION_ACCESS
        .iter()
        .map(|(key, permission)| ((*key).into(), team.permissions.contains(*permission)));
    let attributes = TeamAttributes {
        name: team.name.clone(),
        sso_team_id: team.sso.clone(),
        users_count: members.len(),
        visibility: if team.secret { "secret" } else { "organization" }.into(),
        allow_member_token_management: team.members_manage_tokens,
        organization_access: access.collect(),
        permissions: permissions.map(|(name, may)| (name.into(), may)).into(),
    };
    let users = members.iter().filter(|member| authorizer.config.users.contains_key(*member));
    let memberships = members.iter().map(|member| membership_id(team.organization, member));
    let relationships = TeamRelationships {
        organization: Relationship::one::<OrganizationAttributes>(
            authorizer.organization_name(team.organization),
        ),
        users: Relationship::many(users.map(|name| user::identifier(name)).collect()),
        organization_memberships: Relationship::many(
            memberships.map(Identifier::of::<MembershipAttributes>).collect(),
        ),
    };
    Team::new(team.id, attributes).related(relationships).link("self", format!("/api/v2/teams/{}", team.id))
}

/// Builds a membership resource. `member` is a user name or an invited email address.
pub(crate) fn membership(
    authorizer: &Authorizer,
    reader: Principal<'_>,
    organization: OrganizationId,
    member: &str,
) -> Membership {
    let known = authorizer.config.users.get(member);
    let id = membership_id(organization, member);
    let teams = authorizer.teams_in(organization).into_iter().filter(|team| {
        authorizer.sees_team(reader, team) && authorizer.members_of(team).iter().any(|one| one == member)
    });
    let attributes = MembershipAttributes {
        status: if known.is_some() { "active" } else { "invited" }.into(),
        email: match known {
            Some(user) => user.email.clone(),
            None => Some(member.to_owned()),
        },
    };
    let relationships = MembershipRelationships {
        organization: Relationship::one::<OrganizationAttributes>(authorizer.organization_name(organization)),
        // Clients read this relationship for invited users too.
        user: Relationship::optional(Some(user::identifier(member))),
        teams: Relationship::many(teams.map(|team| Identifier::of::<TeamAttributes>(team.id)).collect()),
    };
    Membership::new(id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/organization-memberships/{id}"))
}

/// Builds a token resource. `secret` is set only in the creation response.
pub(crate) fn token(
    token: &Object<Token>,
    last_used_at: Option<jiff::Timestamp>,
    secret: Option<String>,
) -> wire::Token {
    let attributes = TokenAttributes {
        created_at: token.created_at,
        last_used_at,
        description: Some(token.data.description.clone()).filter(|text| !text.is_empty()),
        token: secret,
        expired_at: token.data.expires_at,
    };
    let team = match Principal::parse(&token.data.who) {
        Principal::Team(team) => Relationship::one::<TeamAttributes>(team),
        Principal::User(_)
        | Principal::Bot(_)
        | Principal::Organization(_)
        | Principal::AgentPool(_)
        | Principal::Run(_)
        | Principal::Task(..) => Relationship::default(),
    };
    let created_by = Relationship::optional(Some(user::identifier(&token.data.created_by)));
    wire::Token::new(token.id, attributes)
        .related(TokenRelationships { created_by, team })
        .link("self", format!("/api/v2/authentication-tokens/{}", token.id))
}

/// Applies the `given` changes to the enabled `organization-access` keys. Fails with the first unknown key.
pub(crate) fn organization_access(
    before: &[String],
    given: BTreeMap<String, Option<bool>>,
) -> Result<Vec<String>, String> {
    let mut on: Vec<String> = before.to_vec();
    for (key, value) in given {
        let Some(value) = value else { continue };
        on.retain(|known| *known != key);
        if !value {
            continue;
        }
        if !ORGANIZATION_ACCESS.iter().any(|(known, _)| *known == key) {
            return Err(key);
        }
        on.push(key);
    }
    Ok(on)
}

//! User, team and organization tokens.

use admin::TokenRequest;
use authz::Principal;
use lifecycle::OrganizationPermissionSet;
use wire::{Body, NewToken, One, TokenAttributes};

use crate::document::team;
use crate::jsonapi::{ApiError, Parameter, Query, Result, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOrganization, OnOwnAccount, OnTeamTokens, OnToken, OnUserTokens,
    Operation, Own, Page, delete, get, post,
};
use crate::reader::Reader;

const SORT: &str = "sort";
const SEARCH: [Parameter; 2] = [
    Parameter::new("q", "Filters by team name substring."),
    Parameter::new(SORT, "The sort key: expired-at. A leading - reverses the order."),
];

const KIND: Parameter = Parameter::new("token", "Unsupported: audit trail token requests return 400.");

pub(super) fn operations() -> Vec<Operation> {
    const OWN: OrganizationPermissionSet = OrganizationPermissionSet::OWN;
    const TEAMS: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_TEAMS;
    const OF_USER: &str = "/api/v2/users/{user}/authentication-tokens";
    const ONE: &str = "/api/v2/authentication-tokens/{authentication_token}";
    const OF_TEAM: &str = "/api/v2/teams/{team}/authentication-tokens";
    const OF_TEAM_ALONE: &str = "/api/v2/teams/{team}/authentication-token";
    const OF_ORGANIZATION: &str = "/api/v2/organizations/{organization}/authentication-token";
    vec![
        get(OF_USER, Own)
            .summary("Lists a user's tokens that were created through the API. Owners may name anyone.")
            .to(of_user),
        post(OF_USER, Own).summary("Creates a token for the caller.").to(create_for_user),
        get(ONE, Own).summary("Reads a token, without its secret.").to(read),
        delete(ONE, Own).summary("Revokes a token. Those that were made with it stay valid.").to(remove),
        get(OF_TEAM, TEAMS).summary("Lists the tokens of a team.").to(of_team),
        post(OF_TEAM, TEAMS).summary("Creates another token for a team.").to(create_for_team),
        get(OF_TEAM_ALONE, TEAMS)
            .summary("Reads the newest token of a team, without its secret.")
            .to(newest_of_team),
        post(OF_TEAM_ALONE, TEAMS)
            .summary("Creates a token for a team, and revokes its others.")
            .to(replace_for_team),
        delete(OF_TEAM_ALONE, TEAMS).summary("Revokes all tokens of a team.").to(remove_of_team),
        get("/api/v2/organizations/{organization}/team-tokens", TEAMS)
            .summary("Lists the tokens of all teams.")
            .parameters(&SEARCH)
            .to(of_all_teams),
        get(OF_ORGANIZATION, OWN)
            .summary("Reads the organization's token, without its secret.")
            .parameters(&[KIND])
            .to(of_organization),
        post(OF_ORGANIZATION, OWN)
            .summary("Creates the organization's token, and revokes the previous one.")
            .parameters(&[KIND])
            .to(create_for_organization),
        delete(OF_ORGANIZATION, OWN)
            .summary("Revokes the organization's token.")
            .parameters(&[KIND])
            .to(remove_of_organization),
    ]
}

pub(super) async fn issue(
    reader: &Reader,
    owner: Principal<'_>,
    body: Option<Body<NewToken>>,
    alone: bool,
) -> Result<Created<One<TokenAttributes>>> {
    let new = body.map(|body| body.data.attributes).unwrap_or_default();
    let request = TokenRequest {
        made_with: reader.user.token().ok_or_else(ApiError::unauthorized)?.lineage(),
        description: new.description.unwrap_or_default(),
        expires_at: new.expired_at,
        replace_existing: alone,
    };
    let (token, secret) = reader.api.admin().create_token(reader.user.principal(), owner, request).await?;
    Ok(Created(team::token(&token, None, Some(secret)).into()))
}

pub(super) fn all(reader: &Reader, owner: Principal<'_>) -> Vec<wire::Token> {
    let tokens = reader.api.engine().authorizer().tokens_of(owner);
    tokens.iter().map(|token| document(reader, token)).collect()
}

fn document(reader: &Reader, token: &store::Object<store::Token>) -> wire::Token {
    team::token(token, reader.api.engine().token_uses().last(token.data.digest), None)
}

fn newest(reader: &Reader, owner: Principal<'_>) -> Result<One<TokenAttributes>> {
    let newest = all(reader, owner).pop();
    Ok(newest.ok_or_else(|| ApiError::not_found("authentication token"))?.into())
}

async fn revoke_all(reader: &Reader, owner: Principal<'_>) -> Result<NoContent> {
    let engine = reader.api.engine();
    let tokens = engine.authorizer().tokens_of(owner);
    if tokens.is_empty() {
        return Err(ApiError::not_found("authentication token"));
    }
    for token in tokens {
        reader.api.admin().delete_object::<store::Token>(token.id).await?;
    }
    Ok(NoContent)
}

async fn of_user(on: OnUserTokens<false>, request: AuthorizedRequest) -> Result<Page<TokenAttributes>> {
    let cut = paginate(request.page, all(&on.reader, Principal::User(&on.name)));
    Ok(request.paged(cut.total, cut.items))
}

async fn create_for_user(
    on: OnOwnAccount,
    request: AuthorizedRequest<Option<Body<NewToken>>>,
) -> Result<Created<One<TokenAttributes>>> {
    issue(&on.reader, on.reader.user.principal(), request.body, false).await
}

async fn read(on: OnToken, _: AuthorizedRequest) -> Result<One<TokenAttributes>> {
    Ok(document(&on.reader, &on.token).into())
}

async fn remove(on: OnToken, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<store::Token>(on.token.id).await?;
    Ok(NoContent)
}

async fn of_team(on: OnTeamTokens, request: AuthorizedRequest) -> Result<Page<TokenAttributes>> {
    let cut = paginate(request.page, all(&on.reader, Principal::Team(on.team.id)));
    Ok(request.paged(cut.total, cut.items))
}

async fn create_for_team(
    on: OnTeamTokens,
    request: AuthorizedRequest<Option<Body<NewToken>>>,
) -> Result<Created<One<TokenAttributes>>> {
    issue(&on.reader, Principal::Team(on.team.id), request.body, false).await
}

async fn newest_of_team(on: OnTeamTokens, _: AuthorizedRequest) -> Result<One<TokenAttributes>> {
    newest(&on.reader, Principal::Team(on.team.id))
}

async fn replace_for_team(
    on: OnTeamTokens,
    request: AuthorizedRequest<Option<Body<NewToken>>>,
) -> Result<Created<One<TokenAttributes>>> {
    issue(&on.reader, Principal::Team(on.team.id), request.body, true).await
}

async fn remove_of_team(on: OnTeamTokens, _: AuthorizedRequest) -> Result<NoContent> {
    revoke_all(&on.reader, Principal::Team(on.team.id)).await
}

async fn of_all_teams(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<TokenAttributes>> {
    let text = request.query.get("q").map(str::to_lowercase);
    let teams = on.reader.user.authorizer.teams_in(on.id).into_iter();
    let teams = teams.filter(|team| text.as_ref().is_none_or(|text| team.name.to_lowercase().contains(text)));
    let mut tokens: Vec<_> = teams.flat_map(|team| all(&on.reader, Principal::Team(team.id))).collect();
    // Tokens without an expiry sort last.
    let end = |token: &wire::Token| token.attributes.expired_at.unwrap_or(jiff::Timestamp::MAX);
    match request.query.get(SORT) {
        Some("expired-at") => tokens.sort_by_key(end),
        Some("-expired-at") => tokens.sort_by_key(|token| std::cmp::Reverse(end(token))),
        _ => {}
    }
    let cut = paginate(request.page, tokens);
    Ok(request.paged(cut.total, cut.items))
}

/// Returns the organization as the token's owner. Rejects requests for an audit trail token, which must not read,
/// replace or revoke the full-access token.
fn organization(on: &OnOrganization, query: &Query) -> Result<Principal<'static>> {
    match query.get(KIND.name) {
        None => Ok(Principal::Organization(on.id)),
        Some(_) => Err(ApiError::bad_parameter(
            KIND.name,
            "an organization has one kind of token: audit trail tokens are not supported",
        )),
    }
}

async fn of_organization(on: OnOrganization, request: AuthorizedRequest) -> Result<One<TokenAttributes>> {
    newest(&on.reader, organization(&on, &request.query)?)
}

async fn create_for_organization(
    on: OnOrganization,
    request: AuthorizedRequest<Option<Body<NewToken>>>,
) -> Result<Created<One<TokenAttributes>>> {
    issue(&on.reader, organization(&on, &request.query)?, request.body, true).await
}

async fn remove_of_organization(on: OnOrganization, request: AuthorizedRequest) -> Result<NoContent> {
    revoke_all(&on.reader, organization(&on, &request.query)?).await
}

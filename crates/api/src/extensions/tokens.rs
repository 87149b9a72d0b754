//! Lists and revokes the tokens and sessions of anyone whom the caller manages, and creates those of bots.

use std::collections::HashMap;
use std::sync::Arc;

use admin::TokenRequest;
use authz::{Authorizer, Bot, KnownToken, Principal};
use lifecycle::readiness::CONFIRMED_WAITING;
use store::{AgentPool, Credential, Object, Project, Run, Token, Workspace};
use wire::{BotToken, NewBotToken, RevokedTokens, TokenRevocation, TokenStatus, UserRun};

use crate::jsonapi::{ApiError, Result};
use crate::operation::{
    Action, AuthorizedRequest, InOrganization, OnAccount, OnDaemon, OnKnownToken, OnUserTokens, Plain,
};
use crate::reader::Reader;

pub(super) async fn list(on: OnAccount, _: AuthorizedRequest) -> Result<Plain<Vec<TokenStatus>>> {
    Ok(Plain(revocable(&on.reader, None).await?))
}

pub(super) async fn of_user(on: OnUserTokens<true>, _: AuthorizedRequest) -> Result<Plain<Vec<TokenStatus>>> {
    Ok(Plain(revocable(&on.reader, Some(&on.name)).await?))
}

pub(super) async fn create_for_bot(
    InOrganization { reader, id, .. }: InOrganization,
    request: AuthorizedRequest<NewBotToken>,
) -> Result<Plain<BotToken>> {
    let NewBotToken { name, projects, workspaces, expires_at } = request.body;
    let made_with = reader.user.token().ok_or_else(ApiError::unauthorized)?.lineage();
    let new = TokenRequest { description: name, expires_at, replace_existing: false, made_with };
    let (made, token) =
        reader.api.admin().create_bot_token(reader.user.principal(), id, &projects, &workspaces, new).await?;
    let made = [KnownToken::Stored(Arc::new(made))];
    let status =
        documents(&reader, &reader.api.engine().authorizer(), &made).await?.pop().unwrap_or_default();
    Ok(Plain(BotToken { token, status }))
}

pub(super) async fn revoke(
    OnKnownToken { reader, token, .. }: OnKnownToken,
    request: AuthorizedRequest<TokenRevocation>,
) -> Result<Plain<RevokedTokens>> {
    refuse_token_of_suspended(&reader)?;
    let engine = reader.api.engine();
    let may_be_stolen = !request.body.only;
    let mut others = engine.revoke_token(&token, may_be_stolen).await?;
    others.retain(|other| Credential::Stored(other.id) != token.credential());
    let runs = if may_be_stolen {
        let holders = others.iter().map(|other| other.data.who.clone()).chain([token.holder().name()]);
        runs(&reader, engine.unfinished_runs_of(&Vec::from_iter(holders)).await?)
    } else {
        Vec::new()
    };
    Ok(Plain(RevokedTokens { revoked: revoked(&reader, Some(token), others).await?, runs }))
}

pub(super) async fn resume(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<Vec<TokenStatus>>> {
    let engine = on.reader.api.engine();
    let resumed = engine.resume_tokens().await?;
    Ok(Plain(documents(&on.reader, &engine.authorizer(), &resumed).await?))
}

/// A suspended user's shared tokens keep working, but must not undo the suspension or lock others out.
pub(super) fn refuse_token_of_suspended(reader: &Reader) -> Result<()> {
    match reader.user.token().and_then(|token| reader.user.authorizer.suspended_maker_of(&token)) {
        Some(user) => Err(ApiError::conflict(format!(
            "this token was made by {user}, who is suspended, so it cannot change anyone's access; use another token"
        ))),
        None => Ok(()),
    }
}

/// Describes those of the runs that the caller may read.
pub(super) fn runs(reader: &Reader, all: Vec<(Run, Workspace)>) -> Vec<UserRun> {
    let document = |(run, workspace): (Run, Workspace)| UserRun {
        organization: reader.user.authorizer.organization_name(workspace.organization).to_owned(),
        workspace: workspace.name,
        run: run.id.to_string(),
        state: if run.state.is_apply_queued() { CONFIRMED_WAITING } else { run.state.name() }.to_owned(),
        is_discardable: lifecycle::wire::is_discardable(run.state),
    };
    all.into_iter()
        .filter(|(_, workspace)| reader.user.access(workspace).allows(Action::Read))
        .map(document)
        .collect()
}

/// The tokens that the caller may revoke: all, or those that one user holds or has made.
pub(super) async fn revocable(reader: &Reader, user: Option<&str>) -> Result<Vec<TokenStatus>> {
    let authorizer = reader.api.engine().authorizer();
    let mut tokens = authorizer.all_tokens();
    tokens.retain(|token| {
        user.is_none_or(|user| authorizer.is_known_to(user, token))
            && authorizer.may_revoke(reader.user.principal(), token)
    });
    documents(reader, &authorizer, &tokens).await
}

/// Describes tokens that the request has revoked.
pub(super) async fn revoked(
    reader: &Reader,
    first: Option<KnownToken>,
    others: Vec<Object<Token>>,
) -> Result<Vec<TokenStatus>> {
    let tokens =
        Vec::from_iter(first.into_iter().chain(others.into_iter().map(Arc::new).map(KnownToken::Stored)));
    let mut all = documents(reader, &reader.api.engine().authorizer(), &tokens).await?;
    all.iter_mut().for_each(|token| "revoked".clone_into(&mut token.status));
    Ok(all)
}

async fn documents(
    reader: &Reader,
    authorizer: &Authorizer,
    tokens: &[KnownToken],
) -> Result<Vec<TokenStatus>> {
    if tokens.is_empty() {
        return Ok(Vec::new());
    }
    let engine = reader.api.engine();
    let has_pools = tokens.iter().any(|token| matches!(token.holder(), Principal::AgentPool(_)));
    let pools =
        if has_pools { reader.api.store().readable_objects::<AgentPool>().await? } else { Vec::new() };
    let scopes = scopes(reader, tokens).await?;
    let mut descendants: HashMap<Credential, Vec<String>> = HashMap::new();
    for token in authorizer.all_tokens() {
        let KnownToken::Stored(token) = token else { continue };
        for ancestor in &token.data.made_with {
            descendants.entry(ancestor.clone()).or_default().push(token.id.to_string());
        }
    }
    let current = reader.user.token().map(|token| token.digest());
    let document = |token: &KnownToken| {
        let stored = if let KnownToken::Stored(token) = token { Some(token) } else { None };
        let description = stored.map(|token| token.data.description.clone()).unwrap_or_default();
        let expires_at = stored.and_then(|token| token.data.expires_at);
        let (kind, holder) = match token.holder() {
            Principal::Bot(bot) => ("bot", Some(bot.maker.to_owned())),
            Principal::Team(id) => ("team", authorizer.team(id).map(|team| team.name)),
            Principal::Organization(id) => {
                ("organization", Some(authorizer.organization_name(id).to_owned()))
            }
            Principal::AgentPool(id) => {
                ("agent-pool", pools.iter().find(|pool| pool.id == id).map(|pool| pool.name().to_owned()))
            }
            _ if matches!(token, KnownToken::Configured { .. }) => ("config-file", None),
            _ if description == wire::SESSION_DESCRIPTION => ("session", None),
            _ => ("user", None),
        };
        let status = match token.holder() {
            _ if authorizer.is_revoked(&token.credential()) => "revoked",
            _ if expires_at.is_some_and(|at| at <= engine.now()) => "expired",
            Principal::User(user) | Principal::Bot(Bot { maker: user, .. })
                if !authorizer.has_access(user) =>
            {
                "suspended"
            }
            _ if authorizer.is_held(&token.credential()) => "held",
            _ => stored.and_then(|token| authorizer.pause_of(token, engine.now())).unwrap_or("valid"),
        };
        TokenStatus {
            id: token.credential().to_string(),
            kind: kind.to_owned(),
            holder: holder.unwrap_or_else(|| token.holder().name()),
            reads: scopes.get(&token.credential()).cloned(),
            description,
            created_by: stored.map(|token| token.data.created_by.clone()),
            created_at: stored.map(|token| token.created_at),
            expires_at,
            last_used_at: engine.token_uses().last(token.digest()),
            status: status.to_owned(),
            descendants: descendants.get(&token.credential()).cloned().unwrap_or_default(),
            is_current: current == Some(token.digest()),
        }
    };
    Ok(tokens.iter().map(document).collect())
}

/// What each bot among these tokens reads, in words.
async fn scopes(reader: &Reader, tokens: &[KnownToken]) -> Result<HashMap<Credential, String>> {
    let bots = Vec::from_iter(tokens.iter().filter_map(|token| match token.holder() {
        Principal::Bot(bot) => Some((token.credential(), bot)),
        _ => None,
    }));
    if bots.is_empty() {
        return Ok(HashMap::new());
    }
    let ids = Vec::from_iter(bots.iter().flat_map(|(_, bot)| bot.workspaces()));
    let workspaces = reader.api.store().workspaces_with(&ids).await?;
    let projects = reader.api.store().readable_objects::<Project>().await?;
    let words = |bot: Bot<'_>| {
        let own = bot.projects();
        let projects = projects.iter().filter(|one| own.contains(&one.id)).map(|one| one.name().to_owned());
        let workspaces =
            bot.workspaces().into_iter().filter_map(|id| Some(workspaces.get(&id)?.name.clone()));
        wire::selection(&Vec::from_iter(workspaces), &Vec::from_iter(projects))
    };
    Ok(bots.into_iter().map(|(token, bot)| (token, words(bot))).collect())
}

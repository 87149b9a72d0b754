//! Lists and revokes the tokens and sessions of anyone whom the caller manages.

use std::collections::HashMap;
use std::sync::Arc;

use authz::{Authorizer, KnownToken, Principal};
use store::{AgentPool, Credential, Object, Run, Token, Workspace};
use wire::{RevokedTokens, TokenRevocation, TokenStatus, UserRun};

use crate::jsonapi::{ApiError, Result};
use crate::operation::{Action, AuthorizedRequest, OnAccount, OnDaemon, OnKnownToken, OnUserTokens, Plain};
use crate::reader::Reader;

pub(super) async fn list(on: OnAccount, _: AuthorizedRequest) -> Result<Plain<Vec<TokenStatus>>> {
    Ok(Plain(revocable(&on.reader, None).await?))
}

pub(super) async fn of_user(on: OnUserTokens<true>, _: AuthorizedRequest) -> Result<Plain<Vec<TokenStatus>>> {
    Ok(Plain(revocable(&on.reader, Some(&on.name)).await?))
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
        state: run.state.name().to_owned(),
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
            Principal::User(user) if !authorizer.has_access(user) => "suspended",
            _ if authorizer.is_held(&token.credential()) => "held",
            _ => stored.and_then(|token| authorizer.pause_of(token, engine.now())).unwrap_or("valid"),
        };
        TokenStatus {
            id: token.credential().to_string(),
            kind: kind.to_owned(),
            holder: holder.unwrap_or_else(|| token.holder().name()),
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

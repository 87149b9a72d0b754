//! Lists, suspends and resumes users.

use authz::{Authorizer, Principal};
use engine::{Dependents, Engine};
use lifecycle::id::OrganizationId;
use store::{Object, PersonStatus, Token};
use wire::{ShortRule, UnlinkedUser, UserAccess, UserLock, UserStatus};

use super::tokens;
use crate::jsonapi::Result;
use crate::operation::{Action, AuthorizedRequest, NoContent, OnDaemon, OnNamedUser, Plain};

pub(super) async fn list(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<Vec<UserStatus>>> {
    let (engine, authorizer) = (on.reader.api.engine(), &on.reader.user.authorizer);
    let mut all = Vec::from_iter(authorizer.config.users.keys().map(|name| status(engine, authorizer, name)));
    all.sort_by_key(|user| user.name.to_lowercase());
    Ok(Plain(all))
}

pub(super) async fn show(on: OnNamedUser, _: AuthorizedRequest) -> Result<Plain<UserAccess>> {
    access(&on, Vec::new()).await
}

pub(super) async fn suspend(on: OnNamedUser, _: AuthorizedRequest) -> Result<Plain<UserAccess>> {
    tokens::refuse_token_of_suspended(&on.reader)?;
    let revoked = Box::pin(on.reader.api.engine().suspend_user(on.reader.user.principal(), &on.name)).await?;
    access(&on, revoked).await
}

pub(super) async fn resume(on: OnNamedUser, _: AuthorizedRequest) -> Result<Plain<UserAccess>> {
    tokens::refuse_token_of_suspended(&on.reader)?;
    Box::pin(on.reader.api.engine().resume_user(&on.name)).await?;
    access(&on, Vec::new()).await
}

pub(super) async fn unlink(on: OnDaemon, request: AuthorizedRequest<UnlinkedUser>) -> Result<NoContent> {
    Box::pin(on.reader.api.admin().unlink_user(on.reader.user.principal(), &request.body.name)).await?;
    Ok(NoContent)
}

fn status(engine: &Engine, authorizer: &Authorizer, name: &str) -> UserStatus {
    let user = authorizer.config.users.get(name);
    let teams = authorizer.as_if_active(name).teams_of(Principal::User(name), OrganizationId::CONFIG_FILE);
    let suspension = authorizer.person(name).and_then(|person| match &person.status {
        PersonStatus::Suspended { by, at } => Some((by.clone(), *at)),
        _ => None,
    });
    let (suspended_by, suspended_at) = suspension.unzip();
    UserStatus {
        name: name.to_owned(),
        email: user.and_then(|user| user.sign_in_address()).map(str::to_owned),
        defined_at: user.and_then(|user| user.defined_at.as_ref()).map(ToString::to_string),
        teams: teams.into_iter().map(|team| team.name).collect(),
        suspended_by,
        suspended_at,
        last_used_at: engine.token_uses().last_of_user(name),
    }
}

async fn access(
    OnNamedUser { reader, name, .. }: &OnNamedUser,
    revoked: Vec<Object<Token>>,
) -> Result<Plain<UserAccess>> {
    let engine = reader.api.engine();
    let authorizer = engine.authorizer();
    let Dependents { mut locked, runs, rules } = engine.dependents_of(name).await?;
    // An organization's token owns only that organization.
    locked.retain(|workspace| reader.user.access(workspace).allows(Action::Read));
    let locks = locked.into_iter().map(|workspace| UserLock {
        organization: authorizer.organization_name(workspace.organization).to_owned(),
        workspace: workspace.name,
        reason: workspace.lock.map(|lock| lock.reason).unwrap_or_default(),
    });
    let rule = |engine::ShortRule { name, count, approvers, workspaces }| ShortRule {
        name,
        count,
        approvers: approvers.into_iter().collect(),
        workspaces,
    };
    Ok(Plain(UserAccess {
        user: status(engine, &authorizer, name),
        locks: locks.collect(),
        runs: tokens::runs(reader, runs),
        rules: rules.into_iter().map(rule).collect(),
        tokens: tokens::revocable(reader, Some(name)).await?,
        revoked: tokens::revoked(reader, None, revoked).await?,
    }))
}

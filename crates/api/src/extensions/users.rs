//! Lists, suspends and resumes users.

use authz::{Authorizer, KnownToken, Principal};
use engine::{Dependents, Engine};
use lifecycle::id::OrganizationId;
use store::{Object, PersonStatus, Token};
use wire::{ShortRule, UnlinkedUser, UserAccess, UserLock, UserStatus};

use super::tokens;
use crate::jsonapi::Result;
use crate::operation::{Action, AuthorizedRequest, NoContent, OnDaemon, OnNamedUser, Plain};

pub(super) async fn list(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<Vec<UserStatus>>> {
    let (engine, authorizer) = (on.reader.api.engine(), &on.reader.user.authorizer);
    let tokens = authorizer.all_tokens();
    let mut all =
        Vec::from_iter(authorizer.config.users.keys().map(|name| status(engine, authorizer, &tokens, name)));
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

fn status(engine: &Engine, authorizer: &Authorizer, tokens: &[KnownToken], name: &str) -> UserStatus {
    let mut shown = UserStatus::default();
    name.clone_into(&mut shown.name);
    if let Some(user) = authorizer.config.users.get(name) {
        shown.email = user.sign_in_address().map(str::to_owned);
        shown.defined_at = user.defined_at.as_ref().map(ToString::to_string);
    }
    let teams = authorizer.as_if_active(name).teams_of(Principal::User(name), OrganizationId::CONFIG_FILE);
    shown.teams = teams.into_iter().map(|team| team.name).collect();
    if let Some(person) = authorizer.person(name)
        && let PersonStatus::Suspended { by, at } = &person.status
    {
        (shown.suspended_by, shown.suspended_at) = (Some(by.clone()), Some(*at));
    }
    let own = tokens.iter().filter(|token| token.holder() == Principal::User(name));
    shown.last_used_at = own.filter_map(|token| engine.token_uses().last(token.digest())).max();
    shown
}

async fn access(
    OnNamedUser { reader, name, .. }: &OnNamedUser,
    revoked: Vec<Object<Token>>,
) -> Result<Plain<UserAccess>> {
    let (engine, mut shown) = (reader.api.engine(), UserAccess::default());
    let authorizer = engine.authorizer();
    shown.user = status(engine, &authorizer, &authorizer.all_tokens(), name);
    shown.tokens = tokens::revocable(reader, Some(name)).await?;
    shown.revoked = tokens::revoked(reader, None, revoked).await?;
    let Dependents { locked, runs, rules } = engine.dependents_of(name).await?;
    // An organization's token owns only that organization.
    for workspace in locked.into_iter().filter(|workspace| reader.user.access(workspace).allows(Action::Read))
    {
        let mut lock = UserLock::default();
        authorizer.organization_name(workspace.organization).clone_into(&mut lock.organization);
        (lock.workspace, lock.reason) =
            (workspace.name, workspace.lock.map(|lock| lock.reason).unwrap_or_default());
        shown.locks.push(lock);
    }
    shown.runs = tokens::runs(reader, runs);
    for engine::ShortRule { name, count, approvers, workspaces } in rules {
        let mut rule = ShortRule::default();
        (rule.name, rule.count, rule.workspaces) = (name, count, workspaces);
        rule.approvers = approvers.into_iter().collect();
        shown.rules.push(rule);
    }
    Ok(Plain(shown))
}

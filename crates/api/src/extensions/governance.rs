//! What governs a workspace, and who may act in it.

use std::collections::HashMap;

use authz::Principal;
use config::{ApprovalConfig, ChangeAction};
use lifecycle::access::{Action, needed_to_unlock};
use store::{Object, PolicySet};
use wire::{ApprovalRule, Governance, PermittedUsers};

use super::controls::freeze;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn show(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<Governance>> {
    let engine = reader.api.engine();
    let store = reader.api.store();
    reader.api.watcher().refresh_unit_order().await;
    let visible = store.workspaces().await?.into_iter().filter(|one| {
        one.organization == workspace.organization
            && (one.removed_at.is_none() || one.id == workspace.id)
            && reader.user.access(one).allows(Action::Read)
    });
    let names: HashMap<_, _> = visible.map(|one| (one.id, one.name)).collect();
    let mut upstream = Vec::new();
    let mut downstream = Vec::new();
    for (id, parents) in engine.dependencies_among(&names.keys().copied().collect()).await? {
        if id == workspace.id {
            upstream = parents.iter().filter_map(|parent| names.get(parent)).cloned().collect();
        } else if parents.contains(&workspace.id) {
            downstream.extend(names.get(&id).cloned());
        }
    }
    upstream.sort();
    downstream.sort();

    let authorizer = &reader.user.authorizer;
    let target = authorizer.target(&workspace);
    let mut freezes = Vec::new();
    for mut freeze in engine.freezes().into_iter().map(freeze) {
        freeze.workspaces.retain(|pattern| target.matches(pattern));
        freeze.projects.retain(|name| target.projects.contains(name));
        freezes.extend((!freeze.workspaces.is_empty() || !freeze.projects.is_empty()).then_some(freeze));
    }
    let mut policy_sets: Vec<_> = authorizer.policy_sets_of(&workspace).map(|set| set.name.clone()).collect();
    for id in authorizer.policy_sets_of_api(&workspace) {
        // A damaged set applies too.
        let set: Option<Object<PolicySet>> = store.object(id).await.ok();
        policy_sets.push(set.map_or_else(|| id.to_string(), |set| set.name().to_owned()));
    }
    let approval_rules = engine.approval_rules(&workspace).into_iter().map(rule).collect();
    Ok(Plain(Governance { upstream, downstream, approval_rules, freezes, policy_sets }))
}

fn rule(ApprovalConfig { name, teams, count, filter, override_teams, .. }: ApprovalConfig) -> ApprovalRule {
    let word = |action: &ChangeAction| match action {
        ChangeAction::Create => "create",
        ChangeAction::Update => "update",
        ChangeAction::Delete => "delete",
    };
    let actions = filter.actions.iter().map(word).map(str::to_owned).collect();
    ApprovalRule { name, count, teams, actions, addresses: filter.addresses, override_teams }
}

pub(super) async fn permitted_users(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<PermittedUsers>> {
    let authorizer = &reader.user.authorizer;
    let mut permitted = PermittedUsers::default();
    let holder = workspace.lock.as_ref().map(|lock| lock.by.as_str());
    for user in authorizer.members(workspace.organization) {
        let access = authorizer.workspace_permissions(Principal::User(&user), &workspace);
        let unlocks = holder.map_or(Action::ForceUnlock, |holder| needed_to_unlock(holder, &user));
        let PermittedUsers { queue, apply, stop, unlock } = &mut permitted;
        for (users, action) in
            [(queue, Action::QueueRun), (apply, Action::Apply), (stop, Action::Discard), (unlock, unlocks)]
        {
            users.extend(access.allows(action).then(|| user.clone()));
        }
    }
    Ok(Plain(permitted))
}

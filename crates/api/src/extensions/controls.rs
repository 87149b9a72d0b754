//! Confirmations, approvals and freezes.

use engine::ListedFreeze;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::Action;
use lifecycle::controls::Freeze;
use lifecycle::readiness::Readiness;
use store::{Run, Workspace};
use wire::{Comment, EndedFreeze, NewConfirmation, NewFreeze, RuleStatus, RunApprovals};

use crate::jsonapi::Result;
use crate::operation::{Accepted, AuthorizedRequest, InOrganization, OnDaemon, OnRun, Plain};

pub(super) async fn confirm(on: OnRun, request: AuthorizedRequest<NewConfirmation>) -> Result<Accepted> {
    let NewConfirmation { comment, override_freeze, .. } = request.body;
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    Box::pin(engine.confirm(user, on.run.id, comment, override_freeze)).await?;
    Ok(Accepted)
}

pub(super) async fn withdraw(on: OnRun, request: AuthorizedRequest<Comment>) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    Box::pin(engine.withdraw_confirmation(user, on.run.id, request.body.comment)).await?;
    Ok(Accepted)
}

pub(super) async fn approvals(on: OnRun, _: AuthorizedRequest) -> Result<Plain<RunApprovals>> {
    Ok(Plain(document(&on.run, &on.workspace, &on.reader.readiness(&on.run, &on.workspace).await?)))
}

pub(super) async fn awaited(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<RunApprovals>>> {
    let (api, user) = (&on.reader.api, &on.reader.user);
    let mut runs = api.store().non_final_runs().await?;
    runs.retain(|run| lifecycle::wire::actions(run.state, false).is_confirmable);
    runs.sort_by_key(|run| run.seq);
    let workspaces =
        api.store().workspaces_with(&Vec::from_iter(runs.iter().map(|run| run.workspace))).await?;
    let mut pairs: Vec<_> =
        runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
    pairs.retain(|(_, workspace)| {
        workspace.organization == on.id && user.access(workspace).allows(Action::Apply)
    });
    let readiness = api.engine().readiness(user.principal(), &pairs).await?;
    let awaited = pairs
        .iter()
        .zip(&readiness)
        .filter(|((run, _), readiness)| readiness.awaits(&user.name, run.approvals()));
    Ok(Plain(awaited.map(|((run, workspace), readiness)| document(run, workspace, readiness)).collect()))
}

fn document(run: &Run, workspace: &Workspace, readiness: &Readiness) -> RunApprovals {
    let mut document = RunApprovals::default();
    (document.run, document.workspace) = (run.id.to_string(), workspace.name.clone());
    document.message.clone_from(&run.options.message);
    document.plan = run.plan.as_ref().map(store::PlanSummary::in_one_line).unwrap_or_default();
    document.change = run.options.change.map(|id| id.to_string());
    document.confirmed_by = run.approvals().confirmations.iter().map(|one| one.by.clone()).collect();
    for tally in readiness.approvals.iter().cloned() {
        let mut rule = RuleStatus::default();
        (rule.name, rule.required) = (tally.rule, tally.required);
        (rule.approved_by, rule.can_approve) = (tally.approved, tally.remaining);
        document.rules.push(rule);
    }
    document
}

pub(super) async fn freezes(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<Vec<wire::Freeze>>> {
    let mut all = Vec::from_iter(on.reader.api.engine().freezes().into_iter().map(freeze));
    // Every page of the web UI asks, and usually there are none.
    if !all.is_empty() {
        let is_visible = on.reader.visible_patterns(OrganizationPermissionSet::OWN).await?;
        all.iter_mut().for_each(|freeze| freeze.workspaces.retain(&is_visible));
        all.retain(|freeze| !freeze.workspaces.is_empty());
    }
    Ok(Plain(all))
}

pub(super) async fn start_freeze(
    on: OnDaemon,
    request: AuthorizedRequest<NewFreeze>,
) -> Result<Plain<wire::Freeze>> {
    let (NewFreeze { workspaces, reason, until, .. }, started_by) =
        (request.body, Some(on.reader.user.name.clone()));
    let new = Freeze { name: String::new(), reason, workspaces, started_by, until };
    let started = Box::pin(on.reader.api.engine().start_freeze(new)).await?;
    Ok(Plain(freeze(ListedFreeze { freeze: started, is_active: true, from: None, minutes: None })))
}

pub(super) async fn end_freeze(on: OnDaemon, request: AuthorizedRequest<EndedFreeze>) -> Result<Accepted> {
    Box::pin(on.reader.api.engine().end_freeze(&request.body.name)).await?;
    Ok(Accepted)
}

fn freeze(ListedFreeze { freeze, is_active, from, minutes }: ListedFreeze) -> wire::Freeze {
    let mut document = wire::Freeze::default();
    (document.name, document.workspaces, document.reason) = (freeze.name, freeze.workspaces, freeze.reason);
    (document.is_active, document.started_by) = (is_active, freeze.started_by);
    (document.from, document.until, document.minutes) = (from, freeze.until, minutes);
    document
}

//! Confirmations, approvals and freezes.

use std::collections::{BTreeSet, HashMap};

use engine::{ListedFreeze, Selected};
use lifecycle::access::Action;
use lifecycle::controls::Freeze;
use lifecycle::id::ChangeId;
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::{OrganizationPermissionSet, State, Work};
use store::{Run, Workspace};
use wire::{Comment, EndedFreeze, NewConfirmation, NewFreeze, One, RuleStatus, RunApprovals, RunAttributes};

use crate::jsonapi::{ApiError, Fault, Parameter, Result, User};
use crate::operation::{Accepted, AuthorizedRequest, Created, InOrganization, OnDaemon, OnRun, Plain};
use crate::reader::Reader;

pub(super) async fn confirm(on: OnRun, request: AuthorizedRequest<NewConfirmation>) -> Result<Accepted> {
    let NewConfirmation { comment, override_freeze, shown } = request.body;
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    match (shown, override_freeze) {
        (None, reason) => Box::pin(engine.confirm(user, on.run.id, comment, reason)).await?,
        (Some(shown), None) => {
            let selected = Selected {
                run: on.run.id,
                token: &shown.token,
                applies: Some(shown.applies),
                is_explicit: true,
            };
            Box::pin(engine.confirm_selected(user, selected, comment)).await?
        }
        (Some(_), Some(_)) => {
            let detail = "it cannot be combined with override-freeze; use actions/override";
            return Err(ApiError::invalid(vec![Fault::at("/shown", detail)]));
        }
    };
    Ok(Accepted)
}

pub(super) async fn replan(
    on: OnRun,
    request: AuthorizedRequest<Comment>,
) -> Result<Created<One<RunAttributes>>> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let new = Box::pin(engine.replan(user, on.run.id, request.body.comment)).await?;
    Ok(Created(on.reader.run_document(&new, &on.workspace, &request.include).await?))
}

pub(super) async fn withdraw(on: OnRun, request: AuthorizedRequest<Comment>) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    Box::pin(engine.withdraw_confirmation(user, on.run.id, request.body.comment)).await?;
    Ok(Accepted)
}

pub(super) async fn approvals(on: OnRun, _: AuthorizedRequest) -> Result<Plain<RunApprovals>> {
    let readiness = on.reader.readiness(&on.run, &on.workspace).await?;
    Ok(Plain(document(&on.reader.user, &on.run, &on.workspace, &readiness)))
}

pub(super) const AWAITED_PARAMETERS: [Parameter; 2] = [
    Parameter::new("first", "How many plans to skip."),
    Parameter::new(
        "count",
        "The number of plans; the default is all. With it, the changes that have more than 50 waiting plans come last.",
    ),
];

/// A change with more waiting plans would hide all later plans from the first page.
const WIDE_CHANGE: usize = 50;
/// How many plans are examined at once for a page.
const BATCH: usize = 64;

/// A part of a list.
#[derive(Clone, Copy, Default)]
struct Window {
    first: usize,
    count: Option<usize>,
}

pub(super) async fn awaited(
    on: InOrganization,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<RunApprovals>>> {
    let window =
        Window { first: request.query.number("first")?.unwrap_or(0), count: request.query.number("count")? };
    let user = &on.reader.user;
    let is_owner = user.permissions(on.id).contains(OrganizationPermissionSet::OWN);
    let is_candidate = |run: &Run, workspace: &Workspace| {
        workspace.organization == on.id && is_confirmable(run) && user.access(workspace).allows(Action::Apply)
    };
    let is_awaited =
        |readiness: &Readiness| readiness.awaits(&user.name) || is_owner && readiness.is_deadlocked();
    Ok(Plain(unfinished_runs(&on.reader, is_candidate, is_awaited, window).await?))
}

pub(super) const APPLIES_PARAMETERS: [Parameter; 1] =
    [Parameter::new("name", "The freeze's name. Without it, the applies that any freeze blocks.")];

pub(super) async fn frozen_applies(
    on: OnDaemon,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<RunApprovals>>> {
    let name = request.query.get("name");
    let starts = |readiness: &Readiness| {
        let freezes = readiness.blockers.iter().filter_map(|blocker| match blocker {
            Blocker::Freeze(freeze) => Some(name.is_none_or(|name| name == freeze.name)),
            _ => None,
        });
        readiness.is_confirmed
            && readiness.ending.is_none()
            && freezes.reduce(|all, one| all && one) == Some(true)
    };
    let is_candidate = |run: &Run, workspace: &Workspace| {
        run.state.has_waiting_plan() && on.reader.user.access(workspace).allows(Action::Read)
    };
    Ok(Plain(unfinished_runs(&on.reader, is_candidate, starts, Window::default()).await?))
}

pub(super) const STARTED_PARAMETERS: [Parameter; 1] =
    [Parameter::new("name", "The freeze's name. Without it, the applies in the workspaces of any freeze.")];

pub(super) async fn started_applies(
    on: OnDaemon,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<RunApprovals>>> {
    let name = request.query.get("name");
    let is_covered = |readiness: &Readiness| {
        readiness.controls.freezes.iter().any(|freeze| name.is_none_or(|name| name == freeze.name))
    };
    let is_candidate = |run: &Run, workspace: &Workspace| {
        matches!(run.state, State::Applying(Work::Executing(_)))
            && on.reader.user.access(workspace).allows(Action::Read)
    };
    Ok(Plain(unfinished_runs(&on.reader, is_candidate, is_covered, Window::default()).await?))
}

/// Lists the unfinished runs that pass both tests, oldest first.
async fn unfinished_runs(
    Reader { api, user }: &Reader,
    is_candidate: impl Fn(&Run, &Workspace) -> bool,
    is_wanted: impl Fn(&Readiness) -> bool,
    Window { first, count }: Window,
) -> Result<Vec<RunApprovals>> {
    let mut runs = api.store().non_final_runs().await?;
    runs.retain(|run| run.plan.is_some());
    runs.sort_by_key(|run| run.seq);
    let workspaces =
        api.store().workspaces_with(&Vec::from_iter(runs.iter().map(|run| run.workspace))).await?;
    let mut pairs: Vec<_> =
        runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
    pairs.retain(|(run, workspace)| is_candidate(run, workspace));
    let (mut batch_size, mut end) = (usize::MAX, usize::MAX);
    if let Some(count) = count {
        (batch_size, end) = (BATCH, first.saturating_add(count));
        put_wide_changes_last(&mut pairs, |(run, _)| run.options.change);
    }
    let mut found = Vec::new();
    for batch in pairs.chunks(batch_size) {
        let readiness = api.engine().readiness(user.principal(), batch).await?;
        let wanted = batch.iter().zip(&readiness).filter(|(_, readiness)| is_wanted(readiness));
        found.extend(wanted.map(|((run, workspace), readiness)| document(user, run, workspace, readiness)));
        if found.len() >= end {
            break;
        }
    }
    Ok(found.into_iter().take(end).skip(first).collect())
}

fn put_wide_changes_last<T>(plans: &mut [T], change: impl Fn(&T) -> Option<ChangeId>) {
    let mut sizes = HashMap::<_, usize>::new();
    plans.iter().filter_map(&change).for_each(|id| *sizes.entry(id).or_default() += 1);
    plans.sort_by_key(|plan| change(plan).is_some_and(|id| sizes[&id] > WIDE_CHANGE));
}

fn is_confirmable(run: &Run) -> bool {
    lifecycle::wire::actions(run.state, false).is_confirmable
}

pub(super) fn document(user: &User, run: &Run, workspace: &Workspace, readiness: &Readiness) -> RunApprovals {
    let authors = BTreeSet::from_iter(readiness.approvals.iter().flat_map(|tally| &tally.authors));
    let may_confirm = is_confirmable(run) && user.access(workspace).allows(Action::Apply);
    let rules = readiness.approvals.iter().cloned().map(|tally| RuleStatus {
        name: tally.rule,
        required: tally.required,
        approved_by: tally.approved,
        can_approve: tally.remaining,
        overridden_by: tally.overridden_by,
    });
    RunApprovals {
        run: run.id.to_string(),
        workspace: workspace.name.clone(),
        message: run.options.message.clone(),
        plan: run.plan_facts().map(lifecycle::PlanFacts::in_one_line).unwrap_or_default(),
        change: run.options.change.map(|id| id.to_string()),
        confirmed_by: run.approvals().confirmations.iter().map(|one| one.by.clone()).collect(),
        rules: rules.collect(),
        authors: authors.into_iter().cloned().collect(),
        awaits_caller: may_confirm && readiness.awaits(&user.name),
        deadlock: readiness.approvals.iter().find(|tally| tally.is_impossible()).map(ToString::to_string),
        newer_commit: readiness.newer_commit.clone(),
    }
}

pub(super) async fn freezes(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<Vec<wire::Freeze>>> {
    let mut all = Vec::from_iter(on.reader.api.engine().freezes().into_iter().map(freeze));
    // Every page of the web UI asks, and usually there are none.
    if !all.is_empty() {
        let is_visible = on.reader.visible_patterns(OrganizationPermissionSet::OWN).await?;
        let projects = all.iter().flat_map(|freeze| freeze.projects.clone()).collect();
        let projects = on.reader.visible_projects(projects).await?;
        for freeze in &mut all {
            freeze.workspaces.retain(&is_visible);
            freeze.projects.retain(|name| projects.contains(name));
        }
        all.retain(|freeze| !(freeze.workspaces.is_empty() && freeze.projects.is_empty()));
    }
    Ok(Plain(all))
}

pub(super) async fn start_freeze(
    on: OnDaemon,
    request: AuthorizedRequest<NewFreeze>,
) -> Result<Plain<wire::Freeze>> {
    let NewFreeze { workspaces, projects, reason, until } = request.body;
    let started_by = Some(on.reader.user.name.clone());
    let new = Freeze { name: String::new(), reason, workspaces, projects, started_by, until };
    let started = Box::pin(on.reader.api.engine().start_freeze(new)).await?;
    Ok(Plain(freeze(ListedFreeze { freeze: started, is_active: true, from: None, minutes: None })))
}

pub(super) async fn end_freeze(on: OnDaemon, request: AuthorizedRequest<EndedFreeze>) -> Result<Accepted> {
    Box::pin(on.reader.api.engine().end_freeze(&request.body.name)).await?;
    Ok(Accepted)
}

pub(super) fn freeze(ListedFreeze { freeze, is_active, from, minutes }: ListedFreeze) -> wire::Freeze {
    let Freeze { name, reason, workspaces, projects, started_by, until } = freeze;
    wire::Freeze { name, workspaces, projects, reason, is_active, started_by, from, until, minutes }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_plans_come_before_a_wide_change() {
        let [wide, small] = [1, 2].map(|number| Some(ChangeId::from_entropy([number; 16])));
        let changes = [vec![wide; WIDE_CHANGE + 1], vec![small; WIDE_CHANGE], vec![None; WIDE_CHANGE + 1]];
        let mut plans = Vec::from_iter(changes.concat().into_iter().enumerate());
        let mut expected = plans.clone();
        expected.rotate_left(WIDE_CHANGE + 1);
        put_wide_changes_last(&mut plans, |(_, change)| *change);
        assert_eq!(plans, expected);
    }
}

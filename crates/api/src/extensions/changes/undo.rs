//! Undoes a selection: stops what it has not applied yet, and plans the earlier code wherever it has.

use std::collections::{HashMap, HashSet};

use engine::Refusal;
use lifecycle::id::{ChangeId, WorkspaceId};
use lifecycle::queue::is_applying;
use store::{Run, Workspace};
use wire::{Remedies, SelectedRun, Undo, UndoRequest, UndoStep};

use super::decide::{self, Verb};
use super::members::{self, Members};
use crate::jsonapi::{ApiError, Fault, Result};
use crate::operation::{Action, AuthorizedRequest, InChange, Plain};
use crate::selection::Selection;

pub(super) const ROUTE: &str = "/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/undo";

/// The part of an undo in one workspace.
struct Part {
    /// The first run that the selection has there.
    run: Run,
    /// Those that may still be applied, by themselves or by a later run.
    unapplied: Vec<Run>,
    step: UndoStep,
}

pub(super) async fn remedies(on: InChange, _: AuthorizedRequest) -> Result<Plain<Remedies>> {
    let Members { runs, workspaces, .. } = members::of(&on).await?;
    let may = |run: &Run, action| {
        on.reader
            .api
            .engine()
            .authorize_on(on.reader.user.principal(), run, &workspaces[&run.workspace], action)
            .is_ok()
    };
    let has_applied_code =
        |run: &&Run| run.has_launched_apply() && !run.facts.destroy && !run.options.plan.refresh_only;
    Ok(Plain(Remedies {
        can_retry: runs.iter().any(|run| run.was_unsuccessful() && may(run, Action::QueueRun)),
        can_cancel: runs.iter().any(|run| !run.state.is_final() && may(run, Action::Cancel)),
        can_undo: runs.iter().filter(has_applied_code).any(|run| may(run, Action::QueueRun)),
    }))
}

pub(super) async fn preview(on: InChange, _: AuthorizedRequest) -> Result<Plain<Undo>> {
    Ok(Plain(document(None, Box::pin(parts(&on, None)).await?)))
}

pub(super) async fn queue(on: InChange, request: AuthorizedRequest<UndoRequest>) -> Result<Plain<Undo>> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let mut parts = Box::pin(parts(&on, request.body.workspaces.as_deref())).await?;
    stop(&on, &mut parts).await?;
    // A request that was interrupted, or is sent twice, continues the same undo.
    let mut change = None;
    for part in parts.iter_mut().filter(|part| part.step.restores.is_some()) {
        if let Some(unfinished) = engine.unfinished_undo(&part.run).await? {
            (change, part.step.queued) =
                (change.or(unfinished.options.change), Some(unfinished.id.to_string()));
        }
    }
    let change = change.unwrap_or_else(ChangeId::generate);
    let organization = on.reader.user.authorizer.organization_name(on.organization);
    let target = ROUTE.replace("{organization}", organization).replace("{change}", &on.id.to_string());
    for Part { run, step, .. } in
        parts.iter_mut().filter(|part| part.step.restores.is_some() && part.step.queued.is_none())
    {
        let event = decide::audit_event(&on, ROUTE, target.clone(), Some(run.id));
        match store::audited(event, Box::pin(engine.undo(user, run.id, change))).await.0 {
            Ok(queued) => step.queued = Some(queued.id.to_string()),
            Err(refusal) => step.error = Some(decide::message(&on, refusal)),
        }
    }
    let has_runs = parts.iter().any(|part| part.step.queued.is_some());
    Ok(Plain(document(has_runs.then_some(change), parts)))
}

fn document(change: Option<ChangeId>, parts: Vec<Part>) -> Undo {
    Undo {
        change: change.map(|change| change.to_string()),
        steps: parts.into_iter().map(|part| part.step).collect(),
    }
}

/// Otherwise the change could go on to reach further workspaces, or hold the queue ahead of its undo.
async fn stop(on: &InChange, parts: &mut [Part]) -> Result<()> {
    let select = |run: &Run| SelectedRun { id: run.id.to_string(), token: String::new(), explicit: false };
    let selected = Vec::from_iter(parts.iter().flat_map(|part| part.unapplied.iter().map(select)));
    let mut results =
        decide::all(on, &selected, Verb::Stop, &Some("The change is undone".to_owned())).await?.into_iter();
    for part in parts {
        let errors =
            Vec::from_iter(results.by_ref().take(part.unapplied.len()).filter_map(|result| result.error));
        if let Some(error) = errors.first() {
            (part.step.stops, part.step.error) =
                (false, Some(format!("the change could not be stopped here: {error}")));
        }
    }
    Ok(())
}

/// Downstream workspaces come first.
async fn parts(on: &InChange, names: Option<&[String]>) -> Result<Vec<Part>> {
    let (engine, store) = (on.reader.api.engine(), on.reader.api.store());
    let Members { runs: current, mut workspaces, .. } = members::of(on).await?;
    if let Some(names) = names {
        let known = HashSet::<_>::from_iter(workspaces.values().map(|workspace| &workspace.name));
        if let Some(name) = names.iter().find(|name| !known.contains(name)) {
            return Err(ApiError::invalid(vec![Fault::at(
                "/workspaces",
                format!("{} has no run in {name:.100}", on.id),
            )]));
        }
        let names = HashSet::<_>::from_iter(names);
        workspaces.retain(|_, workspace| names.contains(&workspace.name));
    }
    // A retry hides the apply that failed before it.
    let all = match on.id {
        Selection::Change(id) => {
            store.all_runs_of_change(id, &on.reader.user.visible(on.organization)).await?
        }
        _ => current.clone(),
    };
    let mut first = first_runs(all, &workspaces);
    if first.is_empty() {
        return Err(Refusal::Conflict(format!("{} has no run that could have been applied", on.id)).into());
    }
    let undecided =
        store.undecided_runs(&Vec::from_iter(current.iter().filter(|run| !run.has_launched_apply()))).await?;
    let is_unapplied = |run: &Run| {
        undecided.contains(&run.id)
            || !run.state.is_final() && !run.facts.plan_only && !is_applying(run.state)
    };
    // Runs of several changes, or a single one, are no rollout to stop.
    let is_unapplied = |run: &Run| matches!(on.id, Selection::Change(_)) && is_unapplied(run);
    let mut unapplied = HashMap::<_, Vec<_>>::new();
    current
        .into_iter()
        .filter(is_unapplied)
        .for_each(|run| unapplied.entry(run.workspace).or_default().push(run));
    let mut parts = Vec::new();
    for (id, _) in engine.dependents_among(&first.keys().copied().collect()).await? {
        let Some(run) = first.remove(&id) else { continue };
        let workspace = &workspaces[&id];
        let unapplied = unapplied.remove(&id).unwrap_or_default();
        let restoration = Box::pin(engine.restoration(on.reader.user.principal(), &run, workspace)).await?;
        let found = restoration.as_ref().ok();
        let step = UndoStep {
            workspace: workspace.name.clone(),
            run: run.id.to_string(),
            restores: found.map(|found| found.run.to_string()),
            commit: found.and_then(|found| found.commit.clone()),
            also_undoes: found.map(|found| found.others.clone()).unwrap_or_default(),
            left_out: restoration.err(),
            stops: !unapplied.is_empty(),
            queued: None,
            error: None,
        };
        parts.push(Part { run, unapplied, step });
    }
    Ok(parts)
}

fn first_runs(mut runs: Vec<Run>, workspaces: &HashMap<WorkspaceId, Workspace>) -> HashMap<WorkspaceId, Run> {
    runs.retain(|run| !run.facts.plan_only && workspaces.contains_key(&run.workspace));
    runs.sort_by_key(|run| std::cmp::Reverse(run.seq));
    runs.into_iter().map(|run| (run.workspace, run)).collect()
}

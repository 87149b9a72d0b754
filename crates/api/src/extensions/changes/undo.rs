//! Undoes a selection: stops what it has not applied yet, and plans the earlier code wherever it has.

use std::collections::{HashMap, HashSet};

use engine::{Refusal, UndoPart};
use lifecycle::Event;
use lifecycle::id::{ChangeId, WorkspaceId};
use store::{Run, Workspace};
use wire::{Undo, UndoRequest, UndoStep};

use super::decide;
use super::members::{self, Members};
use crate::jsonapi::{ApiError, Fault, Result};
use crate::operation::{AuthorizedRequest, InChange, Plain};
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

pub(super) async fn preview(on: InChange, _: AuthorizedRequest) -> Result<Plain<Undo>> {
    Ok(Plain(document(None, Box::pin(parts(&on, None)).await?)))
}

pub(super) async fn queue(on: InChange, request: AuthorizedRequest<UndoRequest>) -> Result<Plain<Undo>> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let mut parts = Box::pin(parts(&on, request.body.workspaces.as_deref())).await?;
    // A request that is sent twice continues the same undo.
    let mut change = None;
    for part in parts.iter_mut().filter(|part| part.step.restores.is_some()) {
        if let Some(unfinished) = engine.unfinished_undo(&part.run).await? {
            change = change.or(unfinished.options.change);
            part.step.queued = Some(unfinished.id.to_string());
            part.step.queued_by = Some(unfinished.created_by).filter(|by| *by != user.name());
        }
    }
    let change = change.unwrap_or_else(ChangeId::generate);
    let organization = on.reader.user.authorizer.organization_name(on.organization);
    let target = ROUTE.replace("{organization}", organization).replace("{change}", &on.id.to_string());
    let audit = |run, stop: Option<Event>| match stop {
        Some(event) => decide::audit_action(&on, run, event.name()),
        None => decide::audit_event(&on, ROUTE, target.clone(), Some(run)),
    };
    let asked = Vec::from_iter(parts.iter().map(|Part { run, unapplied, step }| UndoPart {
        undoes: (step.restores.is_some() && step.queued.is_none()).then_some(run.id),
        stops: unapplied.iter().map(|other| other.id).collect(),
    }));
    let results = Box::pin(engine.undo(user, change, &asked, &audit)).await?;
    for (Part { step, .. }, result) in parts.iter_mut().zip(results) {
        if let Some(refusal) = result.unstopped {
            step.stops = false;
            step.error = Some(format!("the change could not be stopped here: {refusal}"));
        }
        match result.queued {
            Some(Ok(run)) => step.queued = Some(run.to_string()),
            Some(Err(refusal)) => step.error = Some(refusal.to_string()),
            None => {}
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
    let is_unapplied =
        |run: &Run| undecided.contains(&run.id) || !run.state.is_final() && !run.facts.plan_only;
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
        let mut unapplied = unapplied.remove(&id).unwrap_or_default();
        let restoration = Box::pin(engine.restoration(on.reader.user.principal(), &run, workspace)).await?;
        let found = restoration.as_ref().ok();
        // An apply that has started is left to finish, and its undo starts the pause.
        unapplied.retain(|other| !(found.is_some() && other.has_launched_apply()));
        let step = UndoStep {
            workspace: workspace.name.clone(),
            run: run.id.to_string(),
            restores: found.map(|found| found.run.to_string()),
            commit: found.and_then(|found| found.commit.clone()),
            also_undoes: found.map(|found| found.others.clone()).unwrap_or_default(),
            left_out: restoration.err(),
            stops: unapplied.iter().any(|other| !other.has_launched_apply() || other.state.is_final()),
            queued: None,
            queued_by: None,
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

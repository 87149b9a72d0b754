//! Runs that follow from another workspace: those of run triggers, and the replacements of outdated plans.

use lifecycle::id::WorkspaceId;
use lifecycle::pause::{PauseReason, Scope};
use lifecycle::rollout::Initiator;
use lifecycle::{RunCause, State, inputs};
use store::{
    Actor, JournalEntry, Object, ObjectFilter, Operation, Origin, PageRequest, Run, RunFilter, RunTrigger,
    Visibility, Workspace,
};

use engine::Submission;
use engine::WatcherPort;
use engine::{Refusal, RunRequest};

/// Queues the runs that this entry triggers.
pub(super) async fn fire(
    context: &WatcherPort,
    entry: &JournalEntry,
    run: &Run,
    workspace: &Workspace,
) -> Result<(), store::Error> {
    let (targets, request) = match entry.to {
        // Triggered runs would create again what a teardown has just destroyed.
        State::Applied if !run.facts.destroy && run.options.state_edit.is_none() => {
            // Not every reader of the triggered run may know this workspace. Its cause names it for those who may.
            let message = "Triggered by an upstream apply".to_owned();
            let mut targets = targets(context, workspace).await?;
            if run.plan.as_ref().is_some_and(|plan| plan.facts.may_change_outputs()) {
                let registry = context.repositories().registry().await?;
                let mut readers = registry.readers.descendants(workspace.id);
                readers.retain(|id| registry.readers.parents(*id).contains(&workspace.id));
                targets.extend(context.store().workspaces_with(&readers).await?.into_values());
            }
            let asks = !targets.is_empty() && is_followed_by_destroy(context, run).await?;
            (targets, RunRequest { auto_apply: asks.then_some(false), ..RunRequest::following(run, message) })
        }
        State::Discarded(_) | State::Canceled(_) if entry.by == Actor::System => {
            let Some(cause) = cause_to_replace(context, run).await? else { return Ok(()) };
            (vec![workspace.clone()], RunRequest::replacing(run, &cause))
        }
        _ => return Ok(()),
    };
    let undos = match run.options.change.filter(|_| run.options.undoes.is_some() && !targets.is_empty()) {
        Some(change) => {
            context.store().change_with_runs(change, &Visibility::All).await?.map(|(_, runs)| runs)
        }
        None => None,
    };
    for target in targets {
        let adapted = match &undos {
            Some(runs) => {
                let reasons = context.store().pause_reasons_of(target.id).await?;
                let refused =
                    reasons.iter().rfind(|one| one.scope == Scope::Downstream && one.origin.is_none());
                Some(after_undo(request.clone(), &target, refused, runs))
            }
            None => None,
        };
        queue_or_warn(context, run, &target, adapted.as_ref().unwrap_or(&request)).await?;
    }
    Ok(())
}

/// Adapts a run that an undo triggers, so that the undo's review never has the code that it takes back. `runs` are the undo's,
/// and `refused` is the target's newest stop or undo.
fn after_undo(
    mut request: RunRequest,
    target: &Workspace,
    refused: Option<&PauseReason>,
    runs: &[Run],
) -> RunRequest {
    let own = runs.iter().filter(|run| run.workspace == target.id && run.options.undoes.is_some());
    match (own.max_by_key(|run| run.seq), refused) {
        (Some(undo), Some(refused))
            if refused.change == undo.options.change
                && matches!(undo.state, State::Applied | State::NoChanges) =>
        {
            request.with_code_of_undo(undo)
        }
        (None, None) => request,
        _ => {
            request.options.change = None;
            request
        }
    }
}

/// Queues the run that follows from `by`. A workspace that refuses it is skipped, with a warning.
pub(super) async fn queue_or_warn(
    context: &WatcherPort,
    by: &Run,
    target: &Workspace,
    request: &RunRequest,
) -> Result<(), store::Error> {
    match queue(context, by, target, request).await {
        Ok(()) => {}
        Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
        Err(why) => {
            tracing::warn!(by = %by.id, workspace = %target.name, %why, "a run that was triggered can't be queued");
        }
    }
    Ok(())
}

/// Whether a destroy was queued behind this apply. Its teardown may already have destroyed the workspaces that the apply triggers.
async fn is_followed_by_destroy(context: &WatcherPort, run: &Run) -> Result<bool, store::Error> {
    let operations = Some(vec![Operation::Destroy]);
    let filter = RunFilter { workspace: Some(run.workspace), operations, ..RunFilter::default() };
    let newest = context.store().newest_runs(&filter, PageRequest::first(20)).await?.items;
    let is_withdrawn = |other: &Run| matches!(other.state, State::Discarded(_) | State::Canceled(_));
    Ok(newest.iter().any(|other| other.seq > run.seq && !is_withdrawn(other)))
}

/// Why this run needs a replacement, if the daemon had queued it and no later one does its work.
async fn cause_to_replace(context: &WatcherPort, run: &Run) -> Result<Option<String>, store::Error> {
    let operation =
        if run.options.deleted_in.is_some() { Operation::Destroy } else { Operation::PlanAndApply };
    let is_plain = |run: &Run| run.is_repeatable() && run.operation() == operation;
    let recorded = &run.approvals().repeated_because;
    if run.inputs().is_empty() && recorded.is_none()
        || !is_plain(run)
        || run.cancel.is_some()
        || run.has_launched_apply()
    {
        return Ok(None);
    }
    let standings =
        context.store().baselines(&Vec::from_iter(run.inputs().iter().map(|input| input.workspace))).await?;
    let version = |id| Some(standings.get(&id)?.baseline.rollout.outputs_changed_at);
    let of_input = inputs::first_changed(run.inputs(), version)
        .map(|input| format!("the outputs of {} have changed", input.name));
    let Some(cause) = of_input.or_else(|| recorded.clone()) else { return Ok(None) };
    let operations = Some(vec![operation]);
    let filter = RunFilter { workspace: Some(run.workspace), operations, ..RunFilter::default() };
    let newest = context.store().newest_runs(&filter, PageRequest::first(20)).await?.items;
    let does_its_work = |other: &Run| {
        other.seq > run.seq
            && is_plain(other)
            && !matches!(other.state, State::Discarded(_) | State::Canceled(_))
    };
    Ok((!newest.iter().any(does_its_work)).then_some(cause))
}

/// Returns the workspaces triggered by an apply in `workspace`, from both the API and the config file.
async fn targets(context: &WatcherPort, workspace: &Workspace) -> Result<Vec<Workspace>, store::Error> {
    let filter = ObjectFilter { names: Some(vec![workspace.id.to_string()]), ..ObjectFilter::default() };
    let triggers: Vec<Object<RunTrigger>> = context.store().all_matching(&filter).await?;
    let mut targets = Vec::new();
    for target in triggers.iter().filter_map(|trigger| trigger.parent.parse::<WorkspaceId>().ok()) {
        match context.store().workspace(target).await {
            Err(store::Error::NotFound(_)) => {}
            found => targets.push(found?),
        }
    }
    if workspace.origin == Origin::ConfigFile {
        let config = context.config();
        let triggered = config.workspaces.values().filter(|one| one.run_triggers.contains(&workspace.name));
        for target in triggered {
            targets.extend(context.store().workspace_named(workspace.organization, &target.name).await?);
        }
    }
    Ok(targets)
}

async fn queue(
    context: &WatcherPort,
    by: &Run,
    target: &Workspace,
    request: &RunRequest,
) -> Result<(), Refusal> {
    let id = engine::follow_up_id(by.id, target.id);
    if context.store().has_run(id).await? {
        return Ok(());
    }
    if request.destroy {
        return context.repeat_destroy(target, Submission::by_daemon(id, RunCause::Command), request).await;
    }
    if context.settings().of(target).await?.is_none() || has_waiting_run(context, by, target).await? {
        return Ok(());
    }
    // The workspace's admin authorized this by configuring the trigger and `auto-apply-run-trigger`.
    let cause = if request.options.undoes.is_some() { RunCause::Undo } else { RunCause::Trigger };
    context.queue_current(target, Submission::by_daemon(id, cause), request).await.map(drop)
}

/// A pending run of a push, of the same command, or of another workspace's trigger will see this apply's result, so no further run is needed.
async fn has_waiting_run(
    context: &WatcherPort,
    applied: &Run,
    target: &Workspace,
) -> Result<bool, store::Error> {
    let queue = context.store().queue(target.id).await?;
    let ids: Vec<_> = queue.iter().filter(|entry| entry.is_ordered).map(|entry| entry.run).collect();
    let runs = context.store().runs_with(&ids).await?;
    Ok(runs.values().any(|run| {
        run.state == State::Pending
            && (run.is_push()
                || run.options.triggered_by.is_some_and(|by| by.workspace != applied.workspace)
                || !run.is_partial()
                    && Some(run.ordered().initiator) == applied.options.change.map(Initiator::Command))
    }))
}

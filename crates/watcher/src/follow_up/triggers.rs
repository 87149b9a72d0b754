//! Run triggers: an apply that changed something queues runs of other workspaces.

use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::rollout::Initiator;
use lifecycle::{RunCause, State};
use store::{
    Digest, JournalEntry, Object, ObjectFilter, Origin, Run, RunOptions, RunTrigger, TriggeredBy, Workspace,
};

use engine::Submission;
use engine::WatcherPort;
use engine::{Refusal, RunRequest};

/// The `source` attribute of triggered runs.
const SOURCE: &str = "tfe-run-trigger";

/// Queues the runs that this entry triggers. Skips, with a warning, workspaces that refuse the run.
pub(super) async fn fire(
    context: &WatcherPort,
    entry: &JournalEntry,
    run: &Run,
    workspace: &Workspace,
) -> Result<(), store::Error> {
    if entry.to != State::Applied {
        return Ok(());
    }
    for target in targets(context, workspace).await? {
        match queue(context, run, workspace, &target).await {
            Ok(()) => {}
            Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
            Err(why) => {
                tracing::warn!(target: "engine::follow_up::triggers", by = %run.id, workspace = %target.name, %why, "a run that was triggered can't be queued");
            }
        }
    }
    Ok(())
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

async fn queue(context: &WatcherPort, by: &Run, from: &Workspace, target: &Workspace) -> Result<(), Refusal> {
    // Deriving the run ID makes this idempotent.
    let digest = Digest::of(format!("triggered/{}/{}", by.id, target.id).as_bytes());
    let id = RunId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]));
    if context.run_exists(id).await? {
        return Ok(());
    }
    if !context.has_settings(target).await? || has_waiting_run(context, by, target).await? {
        return Ok(());
    }
    let message = format!("Triggered by the apply of {} in {}", by.id, from.name);
    let request = RunRequest {
        options: RunOptions {
            message,
            triggered_by: Some(TriggeredBy { run: by.id, workspace: from.id }),
            change: by.options.change,
            ..RunOptions::default()
        },
        source: SOURCE.to_owned(),
        ..RunRequest::default()
    };
    // The workspace's admin authorized this by configuring the trigger and `auto-apply-run-trigger`.
    context.queue_current(target, Submission::by_daemon(id, RunCause::Trigger), &request).await.map(drop)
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

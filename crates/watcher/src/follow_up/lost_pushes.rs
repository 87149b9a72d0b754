//! Plans a workspace's branch again if its run has ended without a result, as when a hotfix displaced it.
//!
//! This is checked whenever a run ends, so neither a restart nor an upgrade starts a run.

use engine::repositories::OnPush;
use engine::{RunRequest, WatcherPort};
use lifecycle::branch::Status;
use lifecycle::pause::{PauseReason, Scope};
use store::{Operation, PageRequest, Run, RunFilter, Workspace};
use watcher_rules::Cursor;

use super::triggers::queue_or_warn;

/// How many runs are searched for that of the branch.
const MAX_SEARCHED: u32 = 50;

pub(super) async fn queue_again(context: &WatcherPort, workspace: &Workspace) -> Result<(), store::Error> {
    let store = context.store();
    let registry = context.repositories().registry().await?;
    let runs_on_push = registry.watch_of(workspace.id).is_some_and(|(_, watch)| watch.push != OnPush::Never);
    let is_refusal = |reason: &PauseReason| reason.scope == Scope::Downstream && reason.origin.is_none();
    if !runs_on_push || store.pause_reasons_of(workspace.id).await?.iter().any(is_refusal) {
        return Ok(());
    }
    let Some((_, _, baseline, Some(cursor))) = store.baselines_with::<Cursor>(&[workspace.id]).await?.pop()
    else {
        return Ok(());
    };
    let Some(Status::Behind(revision)) = cursor.status(baseline.applied_code().as_ref()) else {
        return Ok(());
    };
    if store.queue(workspace.id).await?.iter().any(|entry| !entry.bypasses_queue) {
        return Ok(());
    }
    let operations =
        Some(Vec::from_iter(Operation::ALL.into_iter().filter(|one| *one != Operation::PlanOnly)));
    let filter = RunFilter { workspace: Some(workspace.id), operations, ..RunFilter::default() };
    let newest = store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    // The end of a pause lets later plans through, but does not bring back the one that was stopped.
    let lost = lost_run(&newest, &revision).filter(|run| baseline.rollout.stopped != Some(run.id));
    let Some(lost) = lost else { return Ok(()) };
    let request = RunRequest::replacing(lost, &format!("commit {revision:.10} is not applied yet"));
    queue_or_warn(context, lost, workspace, &request).await
}

/// The daemon's run of this revision, unless some run has had a result with that code, or has destroyed
/// everything since. `runs` are newest first.
fn lost_run<'r>(runs: &'r [Run], revision: &str) -> Option<&'r Run> {
    for run in runs {
        let is_of_branch =
            run.pinned_key() == Some(revision) && run.stands_for_source() && !run.facts.destroy;
        let has_result = !run.was_dropped() && !run.entry().bypasses_queue;
        if has_result && (is_of_branch || run.facts.destroy && run.has_launched_apply()) {
            return None;
        }
        if is_of_branch && run.facts.cause.is_automatic() {
            return Some(run);
        }
    }
    None
}

//! Whether the caller can retry, cancel or undo runs.

use lifecycle::access::Action;
use store::{Run, Workspace};
use wire::Remedies;

use crate::jsonapi::Result;
use crate::reader::Reader;

/// `is_undone` is whether the runs' change has been undone.
pub(super) fn of(reader: &Reader, runs: &[(&Run, &Workspace)], is_undone: bool) -> Remedies {
    let any = |action, has: fn(&Run) -> bool| {
        runs.iter().any(|(run, workspace)| {
            has(run)
                && reader.api.engine().authorize_on(reader.user.principal(), run, workspace, action).is_ok()
        })
    };
    Remedies {
        can_retry: !is_undone && any(Action::QueueRun, Run::was_unsuccessful),
        can_cancel: any(Action::Cancel, |run| !run.state.is_final()),
        can_undo: any(Action::QueueRun, |run| {
            run.has_launched_apply() && !run.facts.destroy && !run.options.plan.refresh_only
        }),
    }
}

/// A single run can also be repeated after it has succeeded.
pub(super) async fn of_run(reader: &Reader, run: &Run, workspace: &Workspace) -> Result<Remedies> {
    let is_undone = match run.options.change.filter(|_| run.state.is_final() && !run.facts.plan_only) {
        Some(change) => reader.api.store().undo_of_change(change).await?.is_some(),
        None => false,
    };
    let can_queue = reader.user.access(workspace).allows(Action::QueueRun)
        && (workspace.removed_at.is_none() || run.facts.may_follow_removal());
    let can_retry = run.state.is_final() && !is_undone && can_queue;
    Ok(Remedies { can_retry, ..of(reader, &[(run, workspace)], is_undone) })
}

//! Finds a run's blockers.

use super::blocker::Blocker;
use super::snapshot::{RunSnapshot, WorkspaceSnapshot};
use crate::queue::{self, Entry};
use crate::{State, Work};

pub(super) fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> Vec<Blocker> {
    let (entry, state) = (&run.entry, run.entry.state);
    let is_pending = state == State::Pending;
    let is_queued = matches!(state, State::Planning(Work::Queued) | State::Applying(Work::Queued));
    let mut all = Vec::new();
    // A stage that has started is left to finish.
    if is_pending || is_queued || state.waits_for_person() {
        all.extend(workspace.conflict.clone().map(Blocker::Conflict));
    }
    if state.has_waiting_plan() {
        all.extend(run.controls.holding(&run.approvals).cloned().map(Blocker::Freeze));
        let is_unknown = run.is_repository_unreachable || run.stamp.is_incomplete;
        all.extend((is_unknown && run.approvals.fetch_overridden_by.is_none()).then_some(Blocker::Fetch));
    }
    if is_pending && entry.is_ordered {
        let unmatched = &run.relations.unmatched;
        all.extend((!unmatched.is_empty()).then(|| Blocker::Unmatched(unmatched.clone())));
        let blocker = if run.facts.destroy { Blocker::Downstream } else { Blocker::Upstream };
        all.extend(run.relations.blockers.iter().cloned().map(|(name, cause)| blocker(name, cause)));
    }
    if state.is_apply_queued() {
        let downstream = run.relations.blockers.iter().cloned();
        all.extend(downstream.map(|(name, cause)| Blocker::DownstreamUndo(name, cause)));
    }
    if entry.awaits_agent().is_some() || state.execution().is_some() {
        all.extend(run.agent.as_ref().and_then(|agent| agent.note.clone()).map(Blocker::Launcher));
    }
    all.extend(run.stall.clone().map(Blocker::Recovery));
    match state {
        State::Pending if !entry.bypasses_queue => {
            // Going first would not help a run that waits for another workspace itself.
            let held = run.relations.held_ahead.filter(|_| run.relations.blockers.is_empty());
            let is_frozen = !run.controls.freezes.is_empty();
            all.extend(in_queue(workspace, Some(entry)).into_iter().map(|blocker| match blocker {
                Blocker::Run { run, .. } if held == Some(run) => Blocker::HeldRun(run),
                Blocker::Run { run, state } if is_frozen && state.has_waiting_plan() => {
                    Blocker::FrozenRun(run)
                }
                other => other,
            }));
        }
        // A saved plan goes ahead of pending runs, but not of one that has started.
        State::PlannedAndSaved => all.extend(holder(workspace).into_iter().chain(lock(workspace))),
        State::NeedsConfirmation | State::PolicyChecked => all.extend(lock(workspace)),
        _ => {}
    }
    all.retain(|blocker| !(run.has_own_lock && matches!(blocker, Blocker::Lock(_))));
    if is_pending {
        all.extend(workspace.low_space.map(Blocker::Space));
        // A user's run behind this one must not be delayed.
        let has_user_run = workspace.queue.iter().any(|other| other.priority.is_interactive());
        if entry.is_ordered && workspace.is_recording_push && !has_user_run {
            all.push(Blocker::RecordingPush);
        }
    }
    // The run competes for an agent or a slot only if nothing else blocks it.
    if all.is_empty() {
        all.extend(capacity(run));
    }
    all
}

pub(super) fn of_new_run(workspace: &WorkspaceSnapshot) -> Vec<Blocker> {
    let conflict = workspace.conflict.clone().map(Blocker::Conflict);
    conflict
        .into_iter()
        .chain(in_queue(workspace, None))
        .chain(workspace.low_space.map(Blocker::Space))
        .collect()
}

/// The blockers of a pending run, or with `None`, of one at the end of the queue. A lock is reported after the run that
/// started before it, and before the pending runs that it blocks too.
fn in_queue(workspace: &WorkspaceSnapshot, own: Option<&Entry>) -> Vec<Blocker> {
    // The run has moved on since it was read.
    if own.is_some_and(|own| {
        !workspace.queue.iter().any(|entry| entry.run == own.run && entry.state == own.state)
    }) {
        return Vec::new();
    }
    if let Some(holder) = holder(workspace) {
        return std::iter::once(holder).chain(lock(workspace)).collect();
    }
    let first = workspace.queue.iter().find(|entry| !entry.bypasses_queue && !entry.state.is_final());
    let ahead = first.filter(|first| own.is_none_or(|own| own.run != first.run));
    lock(workspace).into_iter().chain(ahead.map(behind)).collect()
}

fn holder(workspace: &WorkspaceSnapshot) -> Option<Blocker> {
    let holder = queue::holder(&workspace.queue)?;
    workspace.queue.iter().find(|entry| entry.run == holder).map(behind)
}

const fn behind(entry: &Entry) -> Blocker {
    Blocker::Run { run: entry.run, state: entry.state }
}

fn lock(workspace: &WorkspaceSnapshot) -> Option<Blocker> {
    workspace.lock.clone().map(Blocker::Lock)
}

fn capacity(run: &RunSnapshot) -> Option<Blocker> {
    if let Some(stage) = run.entry.awaits_agent() {
        return run.agent.as_ref().map(|agent| Blocker::Agent {
            pool: agent.pool.clone(),
            stage,
            ahead: agent.ahead,
        });
    }
    let slots = run.slots.filter(|slots| slots.held >= slots.limit)?;
    let waits = match run.entry.state {
        State::Pending | State::Planning(Work::Queued) | State::Applying(Work::Queued) => true,
        // After a fetch or a plan, the next step needs a slot of another pool.
        State::Planning(Work::Executing(_)) | State::PolicyCheck(_) => slots.waits,
        _ => false,
    };
    waits.then_some(Blocker::Slot(slots))
}

//! The queue of a workspace: which of its runs may start.

use thiserror::Error;

use crate::id::RunId;
use crate::turns::Lane;
use crate::{Priority, Stage, State, Work};

/// The queue's view of an unfinished run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Entry {
    /// The run's ID.
    pub run: RunId,
    /// The run's state.
    pub state: State,
    /// Whether the run bypasses the queue ([`Facts::bypasses_queue`](crate::Facts::bypasses_queue)): a plan-only run,
    /// or an unconfirmed saved plan.
    pub bypasses_queue: bool,
    /// The fetch status of the run's configuration.
    pub fetch: Fetch,
    /// See [`Facts::on_agent`](crate::Facts::on_agent).
    pub on_agent: bool,
    /// See [`Facts::priority`](crate::Facts::priority).
    pub priority: Priority,
    /// Whether the run waits for upstream workspaces before it starts.
    pub is_ordered: bool,
    /// Whether it repairs the state. It then comes before the other runs of its queue.
    pub is_repair: bool,
    /// The runs that it shares a turn with.
    pub lane: Lane,
}

impl Entry {
    /// The stage that stays queued until an agent starts it, if there is one.
    pub fn awaits_agent(&self) -> Option<Stage> {
        match self.state {
            State::Planning(Work::Queued) if self.on_agent && self.fetch != Fetch::Due => Some(Stage::Plan),
            State::Applying(Work::Queued) if self.on_agent => Some(Stage::Apply),
            _ => None,
        }
    }
}

/// The fetch status of a run's configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fetch {
    /// The configuration is local, and needs no fetch.
    #[default]
    None,
    /// The configuration has not been fetched yet.
    Due,
    /// The configuration has been fetched.
    Done,
}

/// The run that holds the workspace: the first of the queue that is not final and has left Pending.
///
/// `entries` are in the order in which they were queued.
pub fn holder(entries: &[Entry]) -> Option<RunId> {
    entries
        .iter()
        .find(|e| !e.bypasses_queue && !e.state.is_final() && e.state != State::Pending)
        .map(|e| e.run)
}

/// Returns the runs that may leave Pending, ignoring slots: the head of the queue if the workspace is neither held
/// nor locked, and every run that bypasses the queue.
///
/// `entries` must be in queue order. Finished runs are skipped.
pub fn startable(entries: &[Entry], locked: bool) -> Vec<RunId> {
    let held = holder(entries).is_some();
    let first = entries.iter().find(|e| !e.bypasses_queue && !e.state.is_final());
    entries
        .iter()
        .filter(|e| e.state == State::Pending)
        .filter(|e| e.bypasses_queue || (!locked && !held && first.is_some_and(|first| first.run == e.run)))
        .map(|e| e.run)
        .collect()
}

/// Whether a saved plan may be applied now, which requires that the workspace is neither held nor locked. It goes ahead
/// of pending runs, since none has started.
pub fn can_apply_saved_plan(entries: &[Entry], locked: bool) -> bool {
    !locked && holder(entries).is_none()
}

/// Counts the runs ahead of `run` in its workspace. Zero if it holds the workspace or bypasses the queue.
pub fn runs_ahead(entries: &[Entry], run: RunId) -> usize {
    ahead(entries, run).count()
}

fn ahead(entries: &[Entry], run: RunId) -> impl Iterator<Item = &Entry> {
    let queued = entries.iter().any(|e| e.run == run && !e.bypasses_queue);
    entries
        .iter()
        .take_while(move |e| queued && e.run != run)
        .filter(|e| !e.bypasses_queue && !e.state.is_final())
}

/// The reason why a run cannot be force-executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ForceExecuteError {
    /// The run is not pending.
    #[error("only a pending run can be force-executed")]
    NotPending,
    /// The run is already first in the queue.
    #[error("no run is ahead of this one; it starts automatically")]
    AlreadyFirst,
    /// An earlier run is applying.
    #[error("{0} is being applied, and is not stopped for another run; this one starts when it has finished")]
    Applying(RunId),
}

/// Returns the runs to stop so that `run` goes next. They are listed newest first, so that none starts while the others
/// are being stopped. An apply that has been launched is never preempted.
///
/// # Errors
/// [`ForceExecuteError`] if `run` cannot be force-executed.
pub fn runs_to_preempt(entries: &[Entry], run: RunId) -> Result<Vec<RunId>, ForceExecuteError> {
    let is_pending = entries.iter().any(|e| e.run == run && e.state == State::Pending);
    if !is_pending {
        return Err(ForceExecuteError::NotPending);
    }
    if let Some(applying) = ahead(entries, run).find(|e| is_applying(e.state)) {
        return Err(ForceExecuteError::Applying(applying.run));
    }
    let mut ahead: Vec<_> = ahead(entries, run).map(|e| e.run).collect();
    ahead.reverse();
    if ahead.is_empty() { Err(ForceExecuteError::AlreadyFirst) } else { Ok(ahead) }
}

/// Whether Terraform has started on the run's apply, and the run has not finished.
pub const fn is_applying(state: State) -> bool {
    state.is_in_apply_phase() && !state.is_apply_queued()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Execution;

    fn entry(n: u8, state: State, beside: bool) -> Entry {
        Entry {
            run: RunId::from_entropy([n; 16]),
            state,
            bypasses_queue: beside,
            fetch: Fetch::None,
            on_agent: false,
            priority: Default::default(),
            is_ordered: false,
            is_repair: false,
            lane: Default::default(),
        }
    }

    #[test]
    fn runs_start_serially_in_queue_order() {
        let queue = [1, 2, 3].map(|n| entry(n, State::Pending, false));
        assert_eq!(startable(&queue, false), [queue[0].run]);
        assert_eq!(runs_ahead(&queue, queue[2].run), 2);
    }

    #[test]
    fn run_awaiting_confirmation_holds_workspace() {
        let queue = [entry(1, State::NeedsConfirmation, false), entry(2, State::Pending, false)];
        assert_eq!(startable(&queue, false), []);
        assert_eq!(holder(&queue), Some(queue[0].run));
    }

    #[test]
    fn finished_run_unblocks_next() {
        for state in State::all().into_iter().filter(|s| s.is_final()) {
            let queue = [entry(1, state, false), entry(2, State::Pending, false)];
            assert_eq!(startable(&queue, false), [queue[1].run], "{state:?}");
        }
    }

    #[test]
    fn lock_does_not_block_plan_only_runs() {
        let queue = [entry(1, State::Pending, false), entry(2, State::Pending, true)];
        assert_eq!(startable(&queue, true), [queue[1].run]);
    }

    #[test]
    fn plan_only_runs_bypass_queue() {
        let planning = State::Planning(Work::Executing(Execution::Running));
        let queue = [
            entry(1, planning, true),
            entry(2, planning, false),
            entry(3, State::Pending, true),
            entry(4, State::Pending, false),
        ];
        assert_eq!(startable(&queue, false), [queue[2].run]);
        assert_eq!(holder(&queue), Some(queue[1].run));
        assert_eq!(runs_ahead(&queue, queue[2].run), 0);
        assert_eq!(runs_ahead(&queue, queue[3].run), 1);
    }

    #[test]
    fn force_execute_preempts_all_but_applies() {
        let planning = State::Planning(Work::Executing(Execution::Running));
        let queue = |first| {
            [
                entry(1, first, false),
                entry(2, planning, true),
                entry(3, State::Pending, false),
                entry(4, State::Pending, false),
            ]
        };
        let waiting = queue(State::NeedsConfirmation);
        assert_eq!(runs_to_preempt(&waiting, waiting[3].run), Ok(vec![waiting[2].run, waiting[0].run]));
        assert_eq!(runs_to_preempt(&waiting, waiting[0].run), Err(ForceExecuteError::NotPending));
        assert_eq!(runs_to_preempt(&waiting[2..], waiting[2].run), Err(ForceExecuteError::AlreadyFirst));
        assert!(runs_to_preempt(&queue(State::Applying(Work::Queued)), waiting[3].run).is_ok());
        let applies =
            [State::Applying(Work::Executing(Execution::Running)), State::Tasks(crate::TaskStage::PostApply)];
        for state in applies {
            let applying = queue(state);
            assert_eq!(
                runs_to_preempt(&applying, applying[3].run),
                Err(ForceExecuteError::Applying(applying[0].run))
            );
        }
    }

    #[test]
    fn saved_plan_applies_only_in_idle_workspace() {
        let saved = entry(1, State::PlannedAndSaved, true);
        assert_eq!(holder(&[saved]), None);
        assert!(can_apply_saved_plan(&[saved, entry(2, State::Pending, false)], false));
        assert!(!can_apply_saved_plan(&[saved], true));
        assert!(!can_apply_saved_plan(&[saved, entry(2, State::NeedsConfirmation, false)], false));
    }
}

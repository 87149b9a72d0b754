//! The queue of a workspace: which of its runs may start.

use thiserror::Error;

use crate::id::RunId;
use crate::{Priority, Stage, State, TaskStage, Work};

/// A run of the workspace that is not over, as far as the queue cares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Entry {
    /// Which run.
    pub run: RunId,
    /// Where it is.
    pub state: State,
    /// Outside of the queue ([`Facts::is_beside_queue`](crate::Facts::is_beside_queue)): a plan-only run, or a saved plan that is
    /// not being applied.
    pub beside: bool,
    /// Whether its configuration is fetched from elsewhere, and was.
    pub fetch: Fetch,
    /// See [`Facts::on_agent`](crate::Facts::on_agent).
    pub on_agent: bool,
    /// See [`Facts::priority`](crate::Facts::priority).
    pub priority: Priority,
}

impl Entry {
    /// Whether it waits for upstream workspaces before it starts.
    pub const fn is_ordered(&self) -> bool {
        !self.beside && !self.priority.is_interactive()
    }

    /// The stage that stays queued until an agent starts it, if there is one.
    pub fn awaits_agent(&self) -> Option<Stage> {
        match self.state {
            State::Planning(Work::Queued) if self.on_agent && self.fetch != Fetch::Due => Some(Stage::Plan),
            State::Applying(Work::Queued) if self.on_agent => Some(Stage::Apply),
            _ => None,
        }
    }
}

/// How far a run is with fetching its configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fetch {
    /// It lies on this machine.
    #[default]
    None,
    /// It still has to be fetched.
    Due,
    /// It was.
    Done,
}

/// The run that holds the workspace: the first of the queue that is not final and has left Pending.
///
/// `entries` are in the order in which they were queued.
pub fn holder(entries: &[Entry]) -> Option<RunId> {
    entries.iter().find(|e| !e.beside && !e.state.is_final() && e.state != State::Pending).map(|e| e.run)
}

/// The runs that may leave Pending now, slots aside (T1): the first of the queue, if nothing holds the
/// workspace and nobody locked it, and every run beside the queue.
///
/// `entries` are in the order in which they were queued; those that are final are passed over.
pub fn startable(entries: &[Entry], locked: bool) -> Vec<RunId> {
    let held = holder(entries).is_some();
    let first = entries.iter().find(|e| !e.beside && !e.state.is_final());
    entries
        .iter()
        .filter(|e| e.state == State::Pending)
        .filter(|e| e.beside || (!locked && !held && first.is_some_and(|first| first.run == e.run)))
        .map(|e| e.run)
        .collect()
}

/// Whether a saved plan may be applied now: nothing holds the workspace, and nobody locked it. It goes ahead of the runs that
/// wait, as none of them has begun.
pub fn lets_saved_plan_in(entries: &[Entry], locked: bool) -> bool {
    !locked && holder(entries).is_none()
}

/// How many runs are ahead of this one in its workspace; 0 for one that holds it, and for runs beside the queue.
pub fn runs_ahead(entries: &[Entry], run: RunId) -> usize {
    ahead(entries, run).count()
}

fn ahead(entries: &[Entry], run: RunId) -> impl Iterator<Item = &Entry> {
    let queued = entries.iter().any(|e| e.run == run && !e.beside);
    entries.iter().take_while(move |e| queued && e.run != run).filter(|e| !e.beside && !e.state.is_final())
}

/// Why no run makes way for another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NoWay {
    /// It waits for nobody.
    #[error("only a pending run can be force-executed")]
    NotPending,
    /// What it waits for is no run.
    #[error("no run is ahead of this one; it is waiting for a lock or a free slot, and starts automatically")]
    NobodyAhead,
    /// Changes are made, or were agreed to.
    #[error("{0} is being applied, and is not stopped for another run; this one starts when it has finished")]
    Applying(RunId),
}

/// The runs that have to make way for a pending run to be the next, in the order in which they are to be ended: the last that was queued
/// is the first, so that none of them starts meanwhile. An apply makes way for nobody.
///
/// # Errors
/// [`NoWay`]: then no run has to be touched.
pub fn making_way(entries: &[Entry], run: RunId) -> Result<Vec<RunId>, NoWay> {
    let is_pending = entries.iter().any(|e| e.run == run && e.state == State::Pending);
    if !is_pending {
        return Err(NoWay::NotPending);
    }
    if let Some(applying) = ahead(entries, run).find(|e| is_applied(e.state)) {
        return Err(NoWay::Applying(applying.run));
    }
    let mut ahead: Vec<_> = ahead(entries, run).map(|e| e.run).collect();
    ahead.reverse();
    if ahead.is_empty() { Err(NoWay::NobodyAhead) } else { Ok(ahead) }
}

/// Whether the changes of a run in this state are made now, or were agreed to.
pub const fn is_applied(state: State) -> bool {
    matches!(state, State::Applying(_) | State::Tasks(TaskStage::PreApply | TaskStage::PostApply))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Execution;

    fn entry(n: u8, state: State, beside: bool) -> Entry {
        Entry {
            run: RunId::from_entropy([n; 16]),
            state,
            beside,
            fetch: Fetch::None,
            on_agent: false,
            priority: Default::default(),
        }
    }

    #[test]
    fn runs_start_one_at_a_time_in_the_order_in_which_they_were_queued() {
        let queue = [1, 2, 3].map(|n| entry(n, State::Pending, false));
        assert_eq!(startable(&queue, false), [queue[0].run]);
        assert_eq!(runs_ahead(&queue, queue[2].run), 2);
    }

    #[test]
    fn a_run_that_waits_for_a_person_still_holds_the_workspace() {
        let queue = [entry(1, State::NeedsConfirmation, false), entry(2, State::Pending, false)];
        assert_eq!(startable(&queue, false), []);
        assert_eq!(holder(&queue), Some(queue[0].run));
    }

    #[test]
    fn a_final_run_lets_the_next_one_start_at_once() {
        for state in State::all().into_iter().filter(|s| s.is_final()) {
            let queue = [entry(1, state, false), entry(2, State::Pending, false)];
            assert_eq!(startable(&queue, false), [queue[1].run], "{state:?}");
        }
    }

    #[test]
    fn a_lock_stops_the_queue_but_no_plan_only_run() {
        let queue = [entry(1, State::Pending, false), entry(2, State::Pending, true)];
        assert_eq!(startable(&queue, true), [queue[1].run]);
    }

    #[test]
    fn plan_only_runs_never_hold_the_workspace_and_never_wait_behind_it() {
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
    fn every_run_makes_way_for_a_pending_one_but_an_apply() {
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
        assert_eq!(making_way(&waiting, waiting[3].run), Ok(vec![waiting[2].run, waiting[0].run]));
        assert_eq!(making_way(&waiting, waiting[0].run), Err(NoWay::NotPending));
        assert_eq!(making_way(&waiting[2..], waiting[2].run), Err(NoWay::NobodyAhead));
        let applies = [State::Applying(Work::Queued), State::Tasks(TaskStage::PreApply)];
        for state in applies {
            let applying = queue(state);
            assert_eq!(making_way(&applying, applying[3].run), Err(NoWay::Applying(applying[0].run)));
        }
    }

    #[test]
    fn a_saved_plan_is_let_in_where_nothing_holds_the_workspace() {
        let saved = entry(1, State::PlannedAndSaved, true);
        assert_eq!(holder(&[saved]), None);
        assert!(lets_saved_plan_in(&[saved, entry(2, State::Pending, false)], false));
        assert!(!lets_saved_plan_in(&[saved], true));
        assert!(!lets_saved_plan_in(&[saved, entry(2, State::NeedsConfirmation, false)], false));
    }
}

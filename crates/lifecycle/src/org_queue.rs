//! Run positions in the organization's queue (docs/internals/client-quirks.md, "Organization queue").

use std::collections::{HashMap, HashSet};

use crate::id::{RunId, WorkspaceId};
use crate::queue::{Entry, startable};
use crate::turns::Urgency;
use crate::{Stage, State, Work};

/// An unfinished run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waiting {
    /// Its place in the order in which all runs were created.
    pub seq: i64,
    /// The run's workspace.
    pub workspace: WorkspaceId,
    /// Its entry in the queue of its workspace.
    pub entry: Entry,
}

/// Running runs, followed by waiting runs in scheduling order. A position counts all runs ahead, including running
/// ones, which clients subtract.
#[derive(Debug, Default)]
pub struct OrgQueue {
    by_workspace: HashMap<WorkspaceId, Vec<Entry>>,
    order: Vec<(RunId, WorkspaceId)>,
    positions: HashMap<RunId, usize>,
    working: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Running,
    /// With the number of runs ahead of it in its lane.
    Queued(usize, Urgency),
    /// Not competing for a slot, for example while awaiting confirmation.
    Idle,
    /// Behind another run of its workspace, or a lock.
    Blocked,
}

impl OrgQueue {
    /// Builds the queue from all unfinished `runs`, oldest first, and the `locked` workspaces.
    pub fn of(runs: &[Waiting], locked: &HashSet<WorkspaceId>) -> Self {
        let mut by_workspace: HashMap<WorkspaceId, Vec<Entry>> = HashMap::new();
        for run in runs {
            by_workspace.entry(run.workspace).or_default().push(run.entry);
        }
        let next: HashSet<RunId> = by_workspace
            .iter()
            .flat_map(|(workspace, entries)| startable(entries, locked.contains(workspace)))
            .collect();
        let mut ranked: Vec<_> = runs
            .iter()
            .map(|run| (rank(run.entry, &next), run.seq, run.entry.lane, (run.entry.run, run.workspace)))
            .collect();
        ranked.sort_unstable_by_key(|(rank, seq, ..)| (*rank, *seq));
        let mut turns: HashMap<_, usize> = HashMap::new();
        for (rank, _, lane, _) in &mut ranked {
            if let Rank::Queued(turn, _) = rank {
                *turn = *turns.entry(*lane).and_modify(|turn| *turn += 1).or_default();
            }
        }
        ranked.sort_by_key(|(rank, ..)| *rank);
        let working = ranked.iter().take_while(|(rank, ..)| *rank == Rank::Running).count();
        let order: Vec<_> =
            ranked.iter().filter(|(rank, ..)| *rank != Rank::Idle).map(|(.., run)| *run).collect();
        let positions = order.iter().enumerate().map(|(position, (run, _))| (*run, position)).collect();
        Self { by_workspace, order, positions, working }
    }

    /// Returns each run and its workspace, running runs first.
    pub fn order(&self) -> &[(RunId, WorkspaceId)] {
        &self.order
    }

    /// Returns the workspaces that have unfinished runs.
    pub fn workspaces(&self) -> impl Iterator<Item = WorkspaceId> {
        self.by_workspace.keys().copied()
    }

    /// Returns the run's position, or 0 if it is not queued.
    pub fn position(&self, run: RunId) -> usize {
        let ahead = self.positions.get(&run).copied().unwrap_or_default();
        // Terraform subtracts the running runs, and prints how many runs must finish. One of the running ones must, too.
        ahead + usize::from(self.working > 0 && ahead >= self.working)
    }

    /// Returns the number of running runs.
    pub fn working(&self) -> usize {
        self.working
    }

    /// Returns the number of waiting runs.
    pub fn waiting(&self) -> usize {
        self.order.len() - self.working
    }
}

fn rank(run: Entry, next: &HashSet<RunId>) -> Rank {
    let queued = |stage| Rank::Queued(0, Urgency::of(stage, run.bypasses_queue, run.priority));
    match run.state {
        state if state.execution().is_some() => Rank::Running,
        State::Applying(Work::Queued) => queued(Stage::Apply),
        State::Planning(Work::Queued) => queued(Stage::Plan),
        State::Pending if next.contains(&run.run) => queued(Stage::Plan),
        State::Pending => Rank::Blocked,
        _ => Rank::Idle,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Execution;
    use crate::queue::Fetch;

    fn run(n: u8, workspace: u8, state: State) -> Waiting {
        Waiting {
            seq: i64::from(n),
            workspace: WorkspaceId::from_entropy([workspace; 16]),
            entry: Entry {
                run: RunId::from_entropy([n; 16]),
                state,
                bypasses_queue: false,
                fetch: Fetch::None,
                on_agent: false,
                priority: Default::default(),
                is_ordered: false,
                is_repair: false,
                lane: Default::default(),
            },
        }
    }

    fn ids(queue: &OrgQueue) -> Vec<RunId> {
        queue.order().iter().map(|(run, _)| *run).collect()
    }

    fn plan_only(mut run: Waiting) -> Waiting {
        run.entry.bypasses_queue = true;
        run
    }

    #[test]
    fn orders_running_runs_first_then_by_urgency() {
        let working = State::Planning(Work::Executing(Execution::Running));
        let runs = [
            plan_only(run(1, 1, State::Pending)),
            run(2, 2, State::Pending),
            run(3, 3, working),
            run(4, 4, State::Applying(Work::Queued)),
            run(5, 5, State::NeedsConfirmation),
            run(6, 3, State::Pending),
            run(7, 6, State::Planning(Work::Queued)),
        ];
        let queue = OrgQueue::of(&runs, &HashSet::new());
        let expected = [3, 4, 2, 7, 1, 6].map(|n| RunId::from_entropy([n; 16]));
        assert_eq!(ids(&queue), expected);
        assert_eq!((queue.working(), queue.waiting()), (1, 5));
        assert_eq!(queue.position(expected[0]), 0);
        assert_eq!([1, 2].map(|index| queue.position(expected[index]) - queue.working()), [1, 2]);
        // A run awaiting confirmation has no position.
        assert_eq!(queue.position(RunId::from_entropy([5; 16])), 0);
    }

    #[test]
    fn runs_in_locked_workspaces_rank_last() {
        let runs = [run(1, 1, State::Pending), run(2, 2, State::Pending)];
        let locked = HashSet::from([runs[0].workspace]);
        assert_eq!(ids(&OrgQueue::of(&runs, &locked)), [runs[1].entry.run, runs[0].entry.run]);
        assert_eq!(ids(&OrgQueue::of(&runs, &HashSet::new())), [runs[0].entry.run, runs[1].entry.run]);
    }
}

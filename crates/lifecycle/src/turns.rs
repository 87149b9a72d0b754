//! The order in which waiting runs get slots, on the daemon and in agent pools.
//!
//! Each [`Lane`] has a queue of its own. A free slot goes to the lane that holds the fewest. Among those, lanes take turns in
//! rounds, and [`Urgency`] orders each round.

use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use crate::access::DAEMON;
use crate::id::{ChangeId, RunId};
use crate::{Priority, Stage};

/// A new lane joins the current round until this many lanes have been served in it, so that every round ends.
const OPEN_ROUND: usize = 32;

/// The runs that share a turn: those of a change, or a user's other runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Lane(u64);

impl Lane {
    /// Repeated plans of pull requests share the lane of schedules and drift checks, in which they come last.
    pub fn of(change: Option<ChangeId>, created_by: &str, priority: Priority) -> Self {
        let mut hasher = DefaultHasher::new();
        match (change, priority) {
            (_, Priority::Background) => DAEMON.hash(&mut hasher),
            (Some(change), _) => change.hash(&mut hasher),
            (None, _) => created_by.hash(&mut hasher),
        }
        Self(hasher.finish())
    }
}

/// How urgent an execution is; lower goes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Urgency {
    /// An approved apply, which holds its workspace.
    Apply,
    /// A user's plan that holds its workspace.
    Plan,
    /// A user's plan that blocks no other run.
    PlanOnly,
    /// An automatic plan that holds its workspace.
    AutomaticPlan,
    /// An automatic plan that blocks no other run.
    AutomaticPlanOnly,
    /// See [`Priority::Background`].
    Background,
}

impl Urgency {
    /// Ranks an execution. For the flag, see [`crate::queue::Entry::bypasses_queue`].
    pub const fn of(stage: Stage, beside: bool, priority: Priority) -> Self {
        match (stage, beside, priority) {
            (Stage::Apply, false, _) => Self::Apply,
            (_, false, Priority::Interactive) => Self::Plan,
            (_, true, Priority::Interactive) => Self::PlanOnly,
            (_, false, Priority::Automatic) => Self::AutomaticPlan,
            (_, true, Priority::Automatic) => Self::AutomaticPlanOnly,
            (_, _, Priority::Background) => Self::Background,
        }
    }
}

/// A run's position in its lane: its urgency, and then a unique number that grows with its arrival.
pub type Rank = (Urgency, i64);

/// The runs that hold or wait for the slots of one pool.
#[derive(Debug, Clone, Default)]
pub struct Turns {
    lanes: HashMap<Lane, Queue>,
    /// The rank is `None` for a run that holds a slot.
    runs: HashMap<RunId, (Lane, Option<Rank>)>,
    round: u64,
    served_in_round: usize,
}

#[derive(Debug, Clone)]
struct Queue {
    waiting: BTreeMap<Rank, RunId>,
    held: usize,
    /// The round of its next turn.
    round: u64,
}

impl Turns {
    /// Adds a waiting run, or changes its rank. A run that held a slot gives it up.
    pub fn wait(&mut self, run: RunId, lane: Lane, rank: Rank) {
        self.put(run, lane, Some(rank));
    }

    /// Records that the run has a slot. If it was waiting, that uses its lane's turn.
    pub fn hold(&mut self, run: RunId, lane: Lane) {
        let was_waiting = self.rank(run).is_some();
        self.put(run, lane, None);
        let Some(queue) = self.lanes.get_mut(&lane).filter(|_| was_waiting) else { return };
        if queue.round > self.round {
            (self.round, self.served_in_round) = (queue.round, 0);
        }
        (queue.round, self.served_in_round) = (self.round + 1, self.served_in_round + 1);
    }

    /// Forgets a run.
    pub fn remove(&mut self, run: RunId) {
        if let Some(old) = self.runs.remove(&run) {
            self.leave(old);
        }
    }

    fn put(&mut self, run: RunId, lane: Lane, rank: Option<Rank>) {
        let old = self.runs.insert(run, (lane, rank));
        if old == Some((lane, rank)) {
            return;
        }
        let round = self.round + u64::from(self.served_in_round >= OPEN_ROUND);
        let queue = self.lanes.entry(lane).or_insert(Queue { waiting: BTreeMap::new(), held: 0, round });
        match rank {
            Some(rank) => drop(queue.waiting.insert(rank, run)),
            None => queue.held += 1,
        }
        // Last, so that the lane keeps its round.
        if let Some(old) = old {
            self.leave(old);
        }
    }

    fn leave(&mut self, (lane, rank): (Lane, Option<Rank>)) {
        let Some(queue) = self.lanes.get_mut(&lane) else { return };
        match rank {
            Some(rank) => drop(queue.waiting.remove(&rank)),
            None => queue.held -= 1,
        }
        if queue.waiting.is_empty() && queue.held == 0 {
            self.lanes.remove(&lane);
        }
    }

    /// The run that gets the next slot. Each lane ends before the first urgency that is not `open`, and skips the runs that do
    /// not `fit` the slot.
    pub fn next(
        &self,
        open: impl Fn(Lane, Urgency) -> bool,
        fits: impl Fn(RunId) -> bool,
    ) -> Option<(RunId, Lane)> {
        let heads = self.lanes.iter().filter_map(|(lane, queue)| {
            let mut open = queue.waiting.iter().take_while(|((urgency, _), _)| open(*lane, *urgency));
            let (rank, run) = open.find(|(_, run)| fits(**run))?;
            Some(((queue.held, queue.round, *rank), (*run, *lane)))
        });
        heads.min_by_key(|(key, _)| *key).map(|(_, head)| head)
    }

    /// The rank of a waiting run.
    pub fn rank(&self, run: RunId) -> Option<Rank> {
        self.runs.get(&run)?.1
    }

    /// About how many runs get a slot before this waiting one, if no others arrive.
    pub fn ahead_of(&self, run: RunId) -> Option<usize> {
        let (lane, rank) = self.runs.get(&run).and_then(|(lane, rank)| Some((*lane, (*rank)?)))?;
        let own = self.lanes.get(&lane)?;
        let turns = own.waiting.range(..rank).count();
        let of_others = self.lanes.iter().filter(|(other, _)| **other != lane).filter_map(|(_, queue)| {
            let first = *queue.waiting.first_key_value()?.0;
            let goes_first = (queue.held, queue.round, first) < (own.held, own.round, rank);
            Some(queue.waiting.len().min(turns + usize::from(goes_first)))
        });
        Some(turns + of_others.sum::<usize>())
    }

    /// The same for a run that will join a lane after `earlier` further runs.
    pub fn ahead_of_arrival(&self, lane: Lane, earlier: usize) -> usize {
        let turns = earlier + self.lanes.get(&lane).map_or(0, |own| own.waiting.len());
        earlier + self.lanes.values().map(|queue| queue.waiting.len().min(turns + 1)).sum::<usize>()
    }

    /// For each lane, the urgencies of its first `count` waiting runs.
    pub fn first_waiting(&self, count: usize) -> HashMap<Lane, Vec<Urgency>> {
        let first = |queue: &Queue| queue.waiting.keys().take(count).map(|(urgency, _)| *urgency).collect();
        self.lanes.iter().map(|(lane, queue)| (*lane, first(queue))).collect()
    }

    /// The number of slots that a lane holds.
    pub fn held_by(&self, lane: Lane) -> usize {
        self.lanes.get(&lane).map_or(0, |queue| queue.held)
    }

    /// The number of waiting runs.
    pub fn waiting(&self) -> usize {
        self.lanes.values().map(|queue| queue.waiting.len()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(number: u16) -> RunId {
        let mut entropy = [0; 16];
        entropy[..3].copy_from_slice(&[number / 100, number / 10 % 10, number % 10].map(|digit| digit as u8));
        RunId::from_entropy(entropy)
    }

    fn add(turns: &mut Turns, lane: u64, numbers: std::ops::Range<u16>, urgency: Urgency) {
        numbers.for_each(|number| turns.wait(run(number), Lane(lane), (urgency, number.into())));
    }

    fn grant(turns: &mut Turns) -> (RunId, u64) {
        let (run, lane) = turns.next(|_, _| true, |_| true).unwrap();
        turns.hold(run, lane);
        (run, lane.0)
    }

    /// The lanes that one slot serves next.
    fn serve(turns: &mut Turns, count: usize) -> Vec<u64> {
        let next = |_| {
            let (run, lane) = grant(turns);
            turns.remove(run);
            lane
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn new_change_goes_before_the_rest_of_a_wide_one() {
        let mut turns = Turns::default();
        add(&mut turns, 1, 0..30, Urgency::Apply);
        serve(&mut turns, 3);
        add(&mut turns, 2, 100..102, Urgency::AutomaticPlanOnly);
        assert_eq!([100, 3, 101, 4].map(|number| turns.ahead_of(run(number))), [0, 1, 2, 3].map(Some));
        assert_eq!(serve(&mut turns, 5), [2, 1, 2, 1, 1]);
    }

    #[test]
    fn long_runs_take_only_their_share_of_slots() {
        let mut turns = Turns::default();
        add(&mut turns, 1, 0..30, Urgency::Apply);
        add(&mut turns, 2, 100..130, Urgency::AutomaticPlan);
        assert_eq!(grant(&mut turns).1, 1);
        assert_eq!(serve(&mut turns, 10), [2; 10]);
    }

    #[test]
    fn urgency_orders_a_round() {
        let mut turns = Turns::default();
        (0..100).for_each(|number| {
            add(&mut turns, number.into(), number..number + 1, Urgency::AutomaticPlanOnly)
        });
        serve(&mut turns, 10);
        add(&mut turns, 200, 200..201, Urgency::Plan);
        assert_eq!(serve(&mut turns, 1), [200]);
    }

    #[test]
    fn stream_of_urgent_changes_starves_no_lane() {
        let mut turns = Turns::default();
        add(&mut turns, 1, 0..10, Urgency::Background);
        let mut served = Vec::new();
        for number in 100..100 + 4 * OPEN_ROUND as u16 {
            add(&mut turns, number.into(), number..number + 1, Urgency::Apply);
            served.extend(serve(&mut turns, 1));
        }
        assert!(served.iter().filter(|lane| **lane == 1).count() >= 3, "{served:?}");
    }
}

//! Chooses the workspaces that the timer wakes, so that runs which only wait cost nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use lifecycle::attention::Attention;
use lifecycle::id::WorkspaceId;

/// A workspace is woken in this many rounds after a change, for steps that follow with a delay.
const ROUNDS_AFTER_CHANGE: u8 = 2;
/// How many further workspaces each round wakes, in rotation. This finds whatever has no other signal, such as a plan's age.
const ROTATION: usize = 6;
/// How many woken workspaces work at once, so that users' requests need not wait behind all of them.
const MAX_IN_FLIGHT: usize = 4;

/// See [`store::Records::queue_stamps`].
pub(super) type Stamp = [i64; 3];

#[derive(Debug)]
struct Known {
    stamp: Stamp,
    rounds_left: u8,
    attention: Attention,
}

/// The workspaces with unfinished runs, and those among them that are due.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    known: BTreeMap<WorkspaceId, Known>,
    last_in_rotation: Option<WorkspaceId>,
    due: VecDeque<WorkspaceId>,
    in_flight: HashSet<WorkspaceId>,
}

impl Rounds {
    /// Begins a round, and returns how many workspaces are due. `forced` are due in any case.
    pub(super) fn begin(
        &mut self,
        stamps: &HashMap<WorkspaceId, Stamp>,
        was_written: bool,
        forced: impl IntoIterator<Item = WorkspaceId>,
    ) -> usize {
        self.known.retain(|id, known| stamps.get(id) == Some(&known.stamp));
        for (id, &stamp) in stamps {
            // A report may be older than the change.
            let changed = Known { stamp, rounds_left: ROUNDS_AFTER_CHANGE, attention: Attention::Always };
            self.known.entry(*id).or_insert(changed);
        }
        let mut due = BTreeSet::from_iter(forced);
        let least = if was_written { Attention::OnWrite } else { Attention::Always };
        for (id, known) in &mut self.known {
            due.extend((known.rounds_left > 0 || known.attention >= least).then_some(*id));
            known.rounds_left = known.rounds_left.saturating_sub(1);
        }
        let (later, earlier): (Vec<_>, Vec<_>) =
            self.known.keys().partition(|id| Some(**id) > self.last_in_rotation);
        for id in later.into_iter().chain(earlier).take(ROTATION) {
            due.insert(id);
            self.last_in_rotation = Some(id);
        }
        // An actor that keeps failing never reports.
        self.in_flight.clear();
        self.add(due);
        self.due.len()
    }

    /// Makes these workspaces due, after those that already are.
    pub(super) fn add(&mut self, mut workspaces: BTreeSet<WorkspaceId>) {
        self.due.iter().for_each(|id| _ = workspaces.remove(id));
        self.due.extend(workspaces);
    }

    /// The next workspace to wake, unless enough are at work.
    pub(super) fn next(&mut self) -> Option<WorkspaceId> {
        let id = (self.in_flight.len() < MAX_IN_FLIGHT).then(|| self.due.pop_front())??;
        self.in_flight.insert(id);
        Some(id)
    }

    /// Records that a workspace has read its queue, or that its actor has ended.
    pub(super) fn report(&mut self, workspace: WorkspaceId, attention: Attention) {
        self.in_flight.remove(&workspace);
        self.known.entry(workspace).and_modify(|known| known.attention = attention);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u8) -> WorkspaceId {
        WorkspaceId::from_entropy([number; 16])
    }

    /// Workspace 0 always needs attention, and 1 after a write.
    fn round(
        rounds: &mut Rounds,
        stamps: &HashMap<WorkspaceId, Stamp>,
        was_written: bool,
    ) -> Vec<WorkspaceId> {
        rounds.begin(stamps, was_written, []);
        let needs = HashMap::from([(id(0), Attention::Always), (id(1), Attention::OnWrite)]);
        let woken = std::iter::from_fn(|| {
            let next = rounds.next()?;
            rounds.report(next, needs.get(&next).copied().unwrap_or(Attention::Resting));
            Some(next)
        });
        woken.collect()
    }

    #[test]
    fn resting_workspaces_are_woken_by_a_change_or_in_rotation() {
        let (mut rounds, mut stamps) =
            (Rounds::default(), HashMap::from_iter((0..48).map(|n| (id(n), [1; 3]))));
        (0..ROUNDS_AFTER_CHANGE).for_each(|_| assert_eq!(round(&mut rounds, &stamps, false).len(), 48));
        let idle = Vec::from_iter((0..48 / ROTATION).map(|_| round(&mut rounds, &stamps, false)));
        assert!(idle.iter().all(|woken| woken.len() <= ROTATION + 1 && woken.contains(&id(0))));
        assert_eq!(HashSet::<_>::from_iter(idle.concat()).len(), 48);

        stamps.insert(id(30), [2; 3]);
        let woken = round(&mut rounds, &stamps, true);
        assert!(woken.len() <= ROTATION + 3 && [0, 1, 30].iter().all(|n| woken.contains(&id(*n))));
    }

    #[test]
    fn silent_workspaces_hold_up_the_others_for_one_round() {
        let (mut rounds, stamps) = (Rounds::default(), HashMap::from_iter((0..8).map(|n| (id(n), [1; 3]))));
        let mut woken = HashSet::new();
        for expected in [MAX_IN_FLIGHT, 8] {
            rounds.begin(&stamps, false, []);
            woken.extend(std::iter::from_fn(|| rounds.next()));
            assert_eq!(woken.len(), expected);
        }
    }
}

//! Checks that changes take turns for the only slot.

use std::collections::BTreeMap;

use lifecycle::id::{ChangeId, RunId};
use lifecycle::{Priority, Stage, State};
use store::{JournalEntry, Run};

use super::facts::{Verdict, require};

/// The runs that wait for the slot and are the only unfinished one of their change.
#[derive(Default, Clone)]
pub struct Fairness(BTreeMap<RunId, Waiter>);

#[derive(Clone)]
struct Waiter {
    version: i64,
    /// The runs of other changes that were waiting too.
    rivals: BTreeMap<RunId, ChangeId>,
    /// The changes that have had a turn since.
    served: Vec<ChangeId>,
}

impl Fairness {
    /// `runs` are the unfinished ones, each with whether it waits for the slot. Returns how often a rival went first.
    pub fn observe(&mut self, runs: &[(Run, bool)], journal: &[JournalEntry]) -> Result<usize, String> {
        let is_blocked = |id, version| {
            runs.iter().any(|(run, waits)| (run.id, run.version, *waits) == (id, version, false))
        };
        self.0.retain(|id, waiter| !is_blocked(*id, waiter.version));
        let mut turns = 0;
        for entry in journal {
            self.0.remove(&entry.run);
            for (id, waiter) in &mut self.0 {
                if let Some(change) = waiter.rivals.remove(&entry.run).filter(|_| has_used_slot(entry)) {
                    waiter.serve(change).map_err(|violation| format!("{id} {violation}"))?;
                    turns += 1;
                }
            }
        }
        let waiting =
            || runs.iter().filter(|(run, waits)| *waits && run.facts.priority != Priority::Background);
        for (run, _) in waiting() {
            if runs.iter().filter(|(other, _)| other.options.change == run.options.change).count() == 1 {
                let rivals = waiting().filter_map(|(other, _)| Some((other.id, other.options.change?)));
                let new = Waiter { version: run.version, rivals: rivals.collect(), served: Vec::new() };
                self.0.entry(run.id).or_insert(new);
            }
        }
        Ok(turns)
    }
}

impl Waiter {
    fn serve(&mut self, change: ChangeId) -> Verdict {
        require(!self.served.contains(&change), "waited while another change had two turns")?;
        self.served.push(change);
        Ok(())
    }
}

/// Whether the first transition of a run that was waiting shows that it got the slot.
fn has_used_slot(entry: &JournalEntry) -> bool {
    match entry.to {
        State::Canceled(_) | State::Discarded(_) | State::PlanErrored(_) => false,
        to if to.stage() == Stage::Apply && entry.from.is_some_and(State::is_apply_queued) => true,
        // A pending run starts with a fetch, which has its own slots.
        to => matches!(entry.from, Some(State::Planning(_))) && !matches!(to, State::Planning(_)),
    }
}

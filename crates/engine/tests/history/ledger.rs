//! The oracle: the simulated infrastructure, and what users agreed to. It uses none of Signalbox's own rules.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use lifecycle::id::RunId;

pub type SharedLedger = Arc<Mutex<Ledger>>;

/// A piece of infrastructure.
#[derive(Debug)]
pub struct Object {
    /// The resource's name, prefixed with the source that declares it.
    pub name: String,
    pub run: RunId,
    pub machine: usize,
    /// Whether a state with it was written, and no simulated disaster has destroyed every copy.
    pub must_be_recoverable: bool,
    /// For how many ticks its agent could have uploaded that state.
    pub connected_ticks: u32,
}

/// A run's observed history. Times are values of [`Ledger::moment`].
#[derive(Debug, Default)]
pub struct RunFacts {
    pub is_confirmed_in_advance: bool,
    pub was_queued_with_auto_apply: bool,
    /// Auto-apply was turned off before its apply left the queue, and is still off.
    pub lost_auto_apply: bool,
    pub is_confirmed: bool,
    /// Whether a force-cancel or restore abandoned the run.
    pub is_abandoned: bool,
    pub planned_at: u64,
    /// The objects that its plan knew.
    pub known: BTreeSet<String>,
    pub was_applied: bool,
    pub result_arrived_at: Option<u64>,
}

/// A user accepted that these applies may have left objects other than the known ones.
#[derive(Debug)]
struct WriteOff {
    applies: BTreeSet<RunId>,
    known: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub struct Ledger {
    /// Increases whenever the system has become idle.
    pub moment: u64,
    /// How many resources each source declares.
    pub declared: usize,
    /// The existing objects, by ID.
    pub objects: BTreeMap<String, Object>,
    pub runs: BTreeMap<RunId, RunFacts>,
    /// The facts of the run being queued, which may execute before its ID is returned.
    pub next_run: RunFacts,
    /// When users pushed a state.
    pub pushed_at: Vec<u64>,
    /// A user has seen a lock, and has not removed it.
    pub is_locked: bool,
    /// How often an agent did not learn that it may launch an apply.
    pub lost_launch_replies: u32,
    pub violations: Vec<String>,
    created: u32,
    write_offs: Vec<WriteOff>,
}

impl Ledger {
    pub fn run(&mut self, run: RunId) -> &mut RunFacts {
        self.runs.entry(run).or_insert_with(|| std::mem::take(&mut self.next_run))
    }

    /// A user confirmed this plan after a warning, or it found that the state matches the configuration.
    pub fn write_off_unknown_objects(&mut self, run: RunId) {
        let applies = self
            .runs
            .iter()
            .filter(|(id, facts)| **id != run && facts.was_applied)
            .map(|(id, _)| *id)
            .collect();
        let known = self.run(run).known.clone();
        self.write_offs.push(WriteOff { applies, known });
    }

    fn is_written_off(&self, id: &str) -> bool {
        self.write_offs
            .iter()
            .any(|entry| entry.applies.contains(&self.objects[id].run) && !entry.known.contains(id))
    }

    fn require(&mut self, holds: bool, run: RunId, violation: &str) {
        if !holds {
            self.violations.push(format!("{run} {violation}"));
        }
    }

    pub fn begin_apply(&mut self, run: RunId, destroys_all: bool) {
        let was_applied = std::mem::replace(&mut self.run(run).was_applied, true);
        let facts = &self.runs[&run];
        let by_setting = facts.was_queued_with_auto_apply && !facts.lost_auto_apply && !destroys_all;
        let has_consent = facts.is_confirmed || facts.is_confirmed_in_advance || by_setting;
        let mut arrivals = self
            .runs
            .values()
            .filter_map(|other| other.result_arrived_at)
            .chain(self.pushed_at.iter().copied());
        let is_outdated = arrivals.any(|at| facts.planned_at < at && at < self.moment);
        self.require(!was_applied, run, "was applied twice");
        self.require(!self.is_locked, run, "was applied in a locked workspace");
        self.require(has_consent, run, "was applied without consent");
        self.require(!is_outdated, run, "was applied although another state had arrived since its plan");
    }

    pub fn result_arrived(&mut self, run: RunId) {
        let (moment, facts) = (self.moment, self.run(run));
        if facts.was_applied {
            facts.result_arrived_at.get_or_insert(moment);
        }
    }

    pub fn create(&mut self, run: RunId, machine: usize, name: &str) -> String {
        let exists = self.objects.iter().any(|(id, object)| object.name == name && !self.is_written_off(id));
        self.require(!exists || self.runs[&run].is_abandoned, run, &format!("created {name} twice"));
        self.created += 1;
        let id = format!("object-{}", self.created);
        let object =
            Object { name: name.to_owned(), run, machine, must_be_recoverable: false, connected_ticks: 0 };
        self.objects.insert(id.clone(), object);
        id
    }

    pub fn destroy(&mut self, run: RunId, source: &str, id: &str) {
        let Some(object) = self.objects.get(id) else { return };
        let is_allowed =
            object.name.starts_with(source) || self.runs[&run].is_confirmed || self.is_written_off(id);
        self.require(is_allowed, run, "destroyed another source's resource without a confirmation");
        self.objects.remove(id);
    }
}

//! The messages of blockers, and their agreement with the queue.

use lifecycle::queue::{Entry, startable};
use lifecycle::readiness::{self, Lock, RunSnapshot, WorkspaceSnapshot};
use lifecycle::slots::{Pool, SlotUsage};
use lifecycle::{Execution, State, Work};

use super::{FREE, FULL, PLANNING, entry, id, lock};

/// Returns the wait reason of the last run.
fn last_waits_for(queue: Vec<Entry>, lock: Option<Lock>, slots: SlotUsage) -> Option<String> {
    let run = RunSnapshot { slots: Some(slots), ..RunSnapshot::new(*queue.last().unwrap()) };
    readiness::of(&WorkspaceSnapshot { queue, lock, ..WorkspaceSnapshot::default() }, &run).waits_for()
}

fn entries(states: &[State]) -> Vec<Entry> {
    (1..).zip(states).map(|(n, state)| entry(n, *state)).collect()
}

#[test]
fn queued_run_reports_blocker() {
    let pending = State::Pending;
    let by_run = |words: &str| Some(words.replace("{}", &id(1).to_string()));
    let locked = "the workspace to be unlocked: locked by ada since 1970-01-01 00:00:00 UTC: maintenance";
    let full = "a free execution slot: 2 of 2 are in use";
    let table = [
        (&[State::NeedsConfirmation, pending][..], None, by_run("confirmation of {}")),
        (&[State::PolicyChecked, pending], None, by_run("confirmation of {}")),
        (&[State::PolicyOverride, pending], None, by_run("an override of the failed policies of {}")),
        (&[PLANNING, pending, pending], None, by_run("{} to end (Planning)")),
        (&[PLANNING, State::PlannedAndSaved], None, by_run("{} to end (Planning)")),
        (&[pending, pending], None, by_run("{} to end (Pending)")),
        (&[pending, pending], Some(lock()), Some(locked.to_owned())),
        // A run that started before the lock is reported first.
        (&[PLANNING, pending], Some(lock()), by_run("{} to end (Planning)")),
        (&[State::Applied, pending], None, Some(full.to_owned())),
        (&[State::Applying(Work::Queued)], None, Some(full.to_owned())),
        (&[PLANNING], Some(lock()), None),
        (&[State::NeedsConfirmation], None, None),
        (&[State::Applied], None, None),
    ];
    for (states, lock, expected) in table {
        assert_eq!(last_waits_for(entries(states), lock, FULL), expected, "{states:?}");
    }
}

#[test]
fn startable_run_has_no_blocker() {
    for state in [State::Pending, State::Planning(Work::Queued)] {
        assert_eq!(last_waits_for(entries(&[state]), None, FREE), None);
    }
}

#[test]
fn wait_reason_names_slot_pool() {
    let checking = State::PolicyCheck(Execution::Running);
    let table = [
        (PLANNING, Pool::Terraform, "a free execution slot: 2 of 2 are in use"),
        (
            State::Planning(Work::Queued),
            Pool::Fetch,
            "a free slot to fetch its configuration: 2 of 2 are in use",
        ),
        (checking, Pool::PolicyCheck, "a free slot for its policy check: 2 of 2 are in use"),
    ];
    for (state, pool, expected) in table {
        let slots = SlotUsage { pool, waits: true, ..FULL };
        assert_eq!(last_waits_for(entries(&[state]), None, slots).as_deref(), Some(expected));
    }
    assert_eq!(last_waits_for(entries(&[checking]), None, FULL), None, "it has one");
}

/// The store checks a start with `startable`, so with free slots a run has a blocker exactly when that refuses it.
#[test]
fn blockers_agree_with_queue() {
    for first in State::all() {
        for lock in [None, Some(lock())] {
            for [first_bypasses, bypasses_queue] in [[false, false], [false, true], [true, false]] {
                let queue = vec![
                    Entry { bypasses_queue: first_bypasses, ..entry(1, first) },
                    Entry { bypasses_queue, ..entry(2, State::Pending) },
                ];
                let may_start = startable(&queue, lock.is_some()).contains(&id(2));
                let waits_for = last_waits_for(queue, lock.clone(), FREE);
                assert_eq!(waits_for.is_none(), may_start, "{first:?} {lock:?}: {waits_for:?}");
            }
        }
    }
}

//! Explains to users why a run is waiting, following the rules in [`queue`](crate::queue) and [`slots`](crate::slots).

use std::fmt;

use jiff::Timestamp;

use crate::consent::Withheld;
use crate::id::RunId;
use crate::queue::{Entry, holder, startable};
use crate::slots::{Pool, SlotUsage};
use crate::{Stage, State, Work};

/// A workspace's lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LockFacts<'a> {
    /// The lock holder.
    pub by: &'a str,
    /// When the lock was acquired.
    pub since: Timestamp,
    /// The holder's reason, which may be empty.
    pub reason: &'a str,
}

/// Insufficient disk space for new runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LowSpace {
    /// The free space, in bytes.
    pub free: u64,
    /// The required free space, in bytes.
    pub required: u64,
}

/// A fault that keeps a run from making progress.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Stall {
    /// The affected machine, such as `agent builder-1`.
    pub machine: String,
    /// A one-line description of the fault.
    pub cause: String,
}

/// The reason why a run is blocked. `Display` is phrased to follow "waiting for".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitsFor<'a> {
    /// The workspace is locked, and has no run in progress.
    Lock(LockFacts<'a>),
    /// Another run comes first: the one that holds the workspace, or else the first of its queue.
    Run {
        /// The blocking run's ID.
        run: RunId,
        /// The blocking run's state.
        state: State,
    },
    /// The run is next, but disk space is low.
    Space(LowSpace),
    /// The run is next, but all slots are in use.
    Slot(SlotUsage),
    /// The plan needs confirmation, regardless of auto-apply settings.
    Review(Withheld),
    /// A machine has a fault.
    Recovery(&'a Stall),
    /// No agent has started the plan or apply.
    Agent {
        /// The name of the pool.
        pool: &'a str,
        /// The stage that needs an agent.
        stage: Stage,
    },
}

/// Returns the run's blocker, or `None` if it is not queued or can start now.
///
/// `entries` are the workspace's runs in queue order.
pub fn waits_for<'a>(
    entries: &[Entry],
    run: RunId,
    lock: Option<LockFacts<'a>>,
    slots: SlotUsage,
    space: Option<LowSpace>,
) -> Option<WaitsFor<'a>> {
    let entry = entries.iter().find(|entry| entry.run == run)?;
    let slot = || (slots.held >= slots.limit).then_some(WaitsFor::Slot(slots));
    match entry.state {
        // The run's previous slot was in another pool.
        State::Planning(Work::Executing(_)) | State::PolicyCheck(_) if slots.waits => slot(),
        State::Planning(Work::Queued) | State::Applying(Work::Queued) => slot(),
        State::Pending if startable(entries, lock.is_some()).contains(&run) => {
            space.map(WaitsFor::Space).or_else(slot)
        }
        State::Pending => {
            // Report the lock, unless a run that started before it still holds the workspace.
            let holds = holder(entries);
            if let (None, Some(lock)) = (holds, lock) {
                return Some(WaitsFor::Lock(lock));
            }
            let first = |e: &&Entry| {
                holds.map_or(!e.bypasses_queue && !e.state.is_final() && e.run != run, |holds| e.run == holds)
            };
            entries.iter().find(first).map(|first| WaitsFor::Run { run: first.run, state: first.state })
        }
        _ => None,
    }
}

impl fmt::Display for WaitsFor<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Lock(LockFacts { by, since, reason }) => {
                let since = since.strftime("%Y-%m-%d %H:%M:%S UTC");
                write!(f, "the workspace to be unlocked: locked by {by} since {since}")?;
                if reason.is_empty() { Ok(()) } else { write!(f, ": {reason}") }
            }
            Self::Run { run, state: State::NeedsConfirmation | State::PolicyChecked } => {
                write!(f, "confirmation of {run}")
            }
            Self::Run { run, state: State::PolicyOverride } => {
                write!(f, "an override of the failed policies of {run}")
            }
            Self::Run { run, state } => write!(f, "{run} to end ({})", state.name()),
            Self::Space(LowSpace { free, required: min }) => {
                let mib = |bytes: u64| bytes >> 20;
                write!(
                    f,
                    "free space: {} MiB are left, and {} MiB are required (min_free_space)",
                    mib(free),
                    mib(min)
                )
            }
            Self::Recovery(Stall { machine, cause }) => write!(f, "{machine}: {cause}"),
            Self::Review(reason) => write!(f, "confirmation, because {reason}"),
            Self::Agent { pool, stage: Stage::Apply } => {
                write!(f, "an agent in pool {pool} with the platform and data directory that the plan used")
            }
            Self::Agent { pool, .. } => write!(f, "an agent in pool {pool}"),
            Self::Slot(SlotUsage { pool, held, limit, .. }) => {
                let what = match pool {
                    Pool::Terraform | Pool::Agent => "a free execution slot",
                    Pool::Fetch => "a free slot to fetch its configuration",
                    Pool::PolicyCheck => "a free slot for its policy check",
                };
                write!(f, "{what}: {held} of {limit} are in use")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Execution;
    use crate::queue::Fetch;

    const FREE: SlotUsage = SlotUsage { pool: Pool::Terraform, held: 1, limit: 2, waits: false };
    const FULL: SlotUsage = SlotUsage { held: 2, ..FREE };
    const PLANNING: State = State::Planning(Work::Executing(Execution::Running));

    fn id(n: u8) -> RunId {
        RunId::from_entropy([n; 16])
    }

    fn lock() -> LockFacts<'static> {
        LockFacts { by: "ada", since: Timestamp::UNIX_EPOCH, reason: "maintenance" }
    }

    /// Returns the wait reason of the last run in `states`.
    fn wait_reason(states: &[State], lock: Option<LockFacts<'_>>, slots: SlotUsage) -> Option<String> {
        let entry = |(n, state): (u8, &State)| Entry {
            run: id(n),
            state: *state,
            bypasses_queue: false,
            fetch: Fetch::None,
            on_agent: false,
            priority: Default::default(),
            is_ordered: false,
        };
        let entries: Vec<_> = (1..).zip(states).map(entry).collect();
        waits_for(&entries, entries.last().unwrap().run, lock, slots, None).map(|waits| waits.to_string())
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
            assert_eq!(wait_reason(states, lock, FULL), expected, "{states:?} {lock:?}");
        }
    }

    #[test]
    fn startable_run_has_no_blocker() {
        assert_eq!(wait_reason(&[State::Pending], None, FREE), None);
        assert_eq!(wait_reason(&[State::Planning(Work::Queued)], None, FREE), None);
    }

    #[test]
    fn wait_reason_names_slot_pool() {
        let line = |pool| SlotUsage { pool, waits: true, ..FULL };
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
            assert_eq!(wait_reason(&[state], None, line(pool)).as_deref(), Some(expected));
        }
        assert_eq!(wait_reason(&[checking], None, FULL), None, "it has one");
    }

    #[test]
    fn plan_only_run_waits_only_for_slot() {
        let entries = [
            Entry {
                run: id(1),
                state: State::NeedsConfirmation,
                bypasses_queue: false,
                fetch: Fetch::None,
                on_agent: false,
                priority: Default::default(),
                is_ordered: false,
            },
            Entry {
                run: id(2),
                state: State::Pending,
                bypasses_queue: true,
                fetch: Fetch::None,
                on_agent: false,
                priority: Default::default(),
                is_ordered: false,
            },
        ];
        assert_eq!(waits_for(&entries, id(2), Some(lock()), FREE, None), None);
        assert_eq!(waits_for(&entries, id(2), Some(lock()), FULL, None), Some(WaitsFor::Slot(FULL)));
    }

    /// Wait reasons must agree with the queue: with free slots, a run has a blocker exactly when it cannot start.
    #[test]
    fn wait_reasons_agree_with_queue() {
        for first in State::all() {
            for locked in [None, Some(lock())] {
                let entries = [
                    Entry {
                        run: id(1),
                        state: first,
                        bypasses_queue: false,
                        fetch: Fetch::None,
                        on_agent: false,
                        priority: Default::default(),
                        is_ordered: false,
                    },
                    Entry {
                        run: id(2),
                        state: State::Pending,
                        bypasses_queue: false,
                        fetch: Fetch::None,
                        on_agent: false,
                        priority: Default::default(),
                        is_ordered: false,
                    },
                ];
                let may = startable(&entries, locked.is_some()).contains(&id(2));
                let waits = waits_for(&entries, id(2), locked, FREE, None);
                assert_eq!(waits.is_none(), may, "{first:?} {locked:?}: {waits:?}");
            }
        }
    }
}

//! Whether a run waits for an upstream workspace.
//!
//! The runs of one push are recorded in dependency order. So an upstream run is for the same push or an earlier one exactly if
//! its sequence number is lower. [`Rollout`] is stored as JSON.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::id::{ChangeId, RunId};

const MAX_FAILURES: usize = 16;

/// The trigger of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Initiator {
    /// A push.
    Push,
    /// A run trigger.
    Trigger,
    /// A command that started runs in several workspaces.
    Command(ChangeId),
    /// A user or a schedule.
    Other,
}

/// A run that can apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderedRun {
    /// The ID.
    pub id: RunId,
    /// The sequence number among all runs.
    pub seq: i64,
    /// The run's trigger.
    pub initiator: Initiator,
    /// When the run entered its current state.
    pub since: Timestamp,
}

/// The outcomes of a workspace's finished runs that affect downstream runs. Stored beyond the runs' retention.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rollout {
    /// Runs of pushes, triggers and commands that did not succeed, and have no successful successor, in queue order.
    failures: Vec<OrderedRun>,
    /// The latest commands whose failed run here was followed by another change's success.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    abandoned: Vec<OrderedRun>,
    /// The last run that executed an apply.
    pub last_apply: Option<RunId>,
}

/// The upstream run that a pending run waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The upstream run has not finished.
    Unfinished(RunId),
    /// The upstream run did not succeed.
    Failed(RunId),
    /// The upstream run failed, and a run of another change has since succeeded. The pending run must not continue the
    /// failed command.
    Abandoned(RunId),
}

/// An upstream workspace, as of one read.
#[derive(Debug, Clone, Default)]
pub struct Upstream {
    /// The workspace's name.
    pub name: String,
    /// The runs in its queue, oldest first.
    pub unfinished: Vec<OrderedRun>,
    /// The outcomes of its finished runs.
    pub rollout: Rollout,
    /// Whether the run triggers of its last apply have yet to fire.
    pub awaits_triggers: bool,
}

impl Upstream {
    /// Returns the run that blocks a pending downstream run.
    pub fn blocker(&self, waiting: OrderedRun) -> Option<Blocker> {
        // An apply counts as unfinished until its run triggers have fired, because their runs come first too.
        let triggering = self.rollout.last_apply.filter(|_| self.awaits_triggers);
        self.rollout.blocker(&self.unfinished, waiting).or(triggering.map(Blocker::Unfinished))
    }
}

impl Rollout {
    /// Records a run that failed, or was discarded or canceled.
    pub fn record_failure(&mut self, run: OrderedRun) {
        if run.initiator == Initiator::Other {
            return;
        }
        self.failures.retain(|old| old.initiator == Initiator::Push || old.initiator != run.initiator);
        self.failures.insert(self.failures.partition_point(|old| old.seq < run.seq), run);
        // The oldest blocks the most runs, and the newest is resolved last.
        if self.failures.len() > MAX_FAILURES {
            let of_command =
                self.failures.iter().position(|old| matches!(old.initiator, Initiator::Command(_)));
            self.failures.remove(of_command.unwrap_or(MAX_FAILURES / 2));
        }
    }

    /// Records that a run of the whole, current configuration was applied or had no changes.
    pub fn record_success(&mut self, seq: i64) {
        let resolved = self.failures.extract_if(.., |failure| failure.seq <= seq);
        self.abandoned.extend(resolved.filter(|failure| matches!(failure.initiator, Initiator::Command(_))));
        self.abandoned.drain(..self.abandoned.len().saturating_sub(MAX_FAILURES));
    }

    /// Records that a run of this change, such as a retry, was applied or had no changes.
    pub fn record_success_of(&mut self, change: ChangeId) {
        self.failures.retain(|failure| failure.initiator != Initiator::Command(change));
    }

    /// Whether a push's run has ended, and its code is still not applied.
    pub fn has_failed_push(&self) -> bool {
        self.failures.iter().any(|failure| failure.initiator == Initiator::Push)
    }

    /// Returns the run that blocks a pending downstream run. `unfinished` lists the runs in this workspace's queue.
    pub fn blocker(&self, unfinished: &[OrderedRun], waiting: OrderedRun) -> Option<Blocker> {
        if let Some(run) = self.abandoned.iter().find(|run| run.initiator == waiting.initiator) {
            return Some(Blocker::Abandoned(run.id));
        }
        let precedes = |run: &&OrderedRun| match run.initiator {
            Initiator::Push => run.seq < waiting.seq,
            Initiator::Trigger => true,
            Initiator::Command(_) if run.initiator == waiting.initiator => true,
            Initiator::Command(_) | Initiator::Other => {
                run.seq < waiting.seq && waiting.initiator == Initiator::Push
            }
        };
        if let Some(run) = unfinished.iter().find(precedes) {
            return Some(Blocker::Unfinished(run.id));
        }
        // A triggered run has no new code, so its failure blocks only the runs that were waiting for it.
        let holds = |run: &&OrderedRun| match run.initiator {
            Initiator::Push => run.seq < waiting.seq,
            Initiator::Command(_) => run.initiator == waiting.initiator,
            Initiator::Trigger | Initiator::Other => run.since >= waiting.since,
        };
        let failure = self.failures.iter().rfind(holds)?;
        Some(unfinished.first().map_or(Blocker::Failed(failure.id), |next| Blocker::Unfinished(next.id)))
    }
}

#[cfg(test)]
mod tests {
    use super::Initiator::{Other, Push, Trigger};
    use super::*;

    fn run(seq: u8, initiator: Initiator) -> OrderedRun {
        OrderedRun {
            id: RunId::from_entropy([seq; 16]),
            seq: seq.into(),
            initiator,
            since: Timestamp::from_second(seq.into()).unwrap(),
        }
    }

    #[test]
    fn later_pushes_do_not_block() {
        let blocks = |upstream| Rollout::default().blocker(&[upstream], run(5, Push)).is_some();
        assert_eq!([run(4, Push), run(4, Other), run(6, Trigger)].map(blocks), [true; 3]);
        assert_eq!([run(6, Push), run(6, Other)].map(blocks), [false; 2]);
    }

    #[test]
    fn only_later_success_resolves_failure() {
        let mut rollout = Rollout::default();
        (2..100).step_by(2).for_each(|seq| rollout.record_failure(run(seq, Push)));
        rollout.record_success(1);
        assert_eq!(rollout.blocker(&[], run(3, Push)), Some(Blocker::Failed(run(2, Push).id)));
        rollout.record_success(100);
        assert_eq!(rollout.blocker(&[], run(3, Push)), None);
    }
}

//! Whether a run waits for an upstream workspace, or a destroy run or an undo for a downstream one.
//!
//! The runs of one push are recorded in dependency order. So an upstream run is for the same push or an earlier one exactly if
//! its sequence number is lower. [`Rollout`] is stored as JSON.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::id::{ChangeId, RunId};

const MAX_FAILURES: usize = 16;
const MAX_BLOCKERS: usize = 20;
/// Scheduled runs that are due together are queued in turn, so one can fail this long before the last is queued.
const QUEUEING_TIME: SignedDuration = SignedDuration::from_mins(10);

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
    /// A schedule.
    Schedule,
    /// An undo.
    Undo(ChangeId),
    /// A user.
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
    /// Whether it destroys everything.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_destroy: bool,
    /// Whether it is pending without a commit, and will fetch the newest one.
    #[serde(skip)]
    pub is_unpinned: bool,
}

impl OrderedRun {
    /// Whether this finished run and a pending one belong to the same command, or were scheduled for the same time.
    fn was_due_with(&self, waiting: Self) -> bool {
        (self.initiator, self.is_destroy) == (waiting.initiator, waiting.is_destroy)
            && match self.initiator {
                Initiator::Command(_) => true,
                Initiator::Schedule => waiting.since.duration_since(self.since) <= QUEUEING_TIME,
                Initiator::Push | Initiator::Trigger | Initiator::Undo(_) | Initiator::Other => false,
            }
    }

    /// Whether it plans the code of the push whose run has this sequence number, or newer code.
    const fn has_code_after(&self, seq: i64) -> bool {
        self.is_unpinned || seq < self.seq
    }

    /// Whether it is an undo that waits for downstream workspaces.
    pub const fn is_undo(&self) -> bool {
        matches!(self.initiator, Initiator::Undo(_))
    }

    /// Whether it is a destroy or an undo that waits for downstream workspaces.
    fn follows_downstream(&self) -> bool {
        self.is_undo() || self.is_destroy && self.initiator != Initiator::Other
    }
}

/// An apply whose `after_apply` hook failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct FailedHook {
    /// The last such run.
    run: RunId,
    /// Runs with a higher sequence number are held.
    after: i64,
}

/// The outcomes of a workspace's finished runs that affect downstream runs. Stored beyond the runs' retention.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rollout {
    /// Ordered runs that did not succeed, and have no successful successor, in queue order.
    failures: Vec<OrderedRun>,
    /// The latest commands whose failed run here was followed by another change's success.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    abandoned: Vec<OrderedRun>,
    /// The last run that executed an apply.
    pub last_apply: Option<RunId>,
    /// The last repair of the state, if there has been one since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_repair: Option<RunId>,
    /// Set until an apply passes its hooks. A plan without changes runs none.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed_hook: Option<FailedHook>,
    /// When the outputs last changed, which also identifies their version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outputs_changed_at: Option<Timestamp>,
    /// The last run of the daemon that a user has said no to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<RunId>,
    /// The revision that succeeded last, with its hooks. An upload has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proven: Option<String>,
}

/// The other workspace's run that a pending run waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The run has not finished.
    Unfinished(RunId),
    /// The run did not succeed.
    Failed(RunId),
    /// The run was applied, but its `after_apply` hook failed.
    FailedHook(RunId),
    /// The run failed, and a run of another change has since succeeded. The pending run must not continue the
    /// failed command.
    Abandoned(RunId),
    /// The workspace appeared after the pending run was queued, and has not run yet.
    NeverRun,
}

/// A workspace that others wait for, as of one read.
#[derive(Debug, Clone, Default)]
pub struct Progress {
    /// The workspace's name.
    pub name: String,
    /// The runs in its queue, oldest first.
    pub unfinished: Vec<OrderedRun>,
    /// The outcomes of its finished runs.
    pub rollout: Rollout,
    /// Whether the run triggers of its last apply have yet to fire.
    pub awaits_triggers: bool,
    /// When it appeared, unless it has succeeded since.
    pub unproven_since: Option<Timestamp>,
}

/// Returns the first of the workspaces that blocks a pending run, and then those with a failure that holds it. They are its
/// upstream workspaces, or for a destroy run, its downstream ones. For an undo, they are downstream too, and block its apply.
pub fn blockers<K: Copy>(
    workspaces: &[(K, &Progress)],
    waiting: OrderedRun,
) -> impl Iterator<Item = (K, Blocker)> {
    // A teardown or an undo waits for earlier runs downstream. If those also waited for later runs upstream, none could start.
    let waits_for_later_runs = !waiting.is_destroy
        && !workspaces
            .iter()
            .flat_map(|(_, workspace)| &workspace.unfinished)
            .any(OrderedRun::follows_downstream);
    let mut all = workspaces
        .iter()
        .filter_map(move |(key, workspace)| Some((*key, workspace.blocker(waiting, waits_for_later_runs)?)));
    let first = all.next();
    let failures = all.filter(|(_, blocker)| matches!(blocker, Blocker::Failed(_) | Blocker::FailedHook(_)));
    first.into_iter().chain(failures).take(MAX_BLOCKERS)
}

impl Progress {
    /// What the apply of an undo waits for in this downstream workspace.
    fn blocker_of_undo(&self, waiting: OrderedRun) -> Option<Blocker> {
        let is_same = |run: &&OrderedRun| run.initiator == waiting.initiator;
        // A later run may be waiting for the undo upstream, which must then not wait for a retry behind that run.
        let mut ahead = self.unfinished.iter().take_while(|run| run.seq < waiting.seq || is_same(run));
        let failed = || self.rollout.failures.iter().find(is_same).map(|run| Blocker::Failed(run.id));
        ahead.find(is_same).map(|run| Blocker::Unfinished(run.id)).or_else(failed)
    }

    fn blocker(&self, waiting: OrderedRun, waits_for_later_runs: bool) -> Option<Blocker> {
        if waiting.is_undo() {
            return self.blocker_of_undo(waiting);
        }
        let rollout = &self.rollout;
        if let Some(run) = rollout.abandoned.iter().find(|run| run.was_due_with(waiting)) {
            return Some(Blocker::Abandoned(run.id));
        }
        // The pending run may have waited for this workspace to exist, so its first success comes first, whenever that is.
        let appeared_at = self.unproven_since.filter(|_| waits_for_later_runs);
        let precedes = |run: &&OrderedRun| match run.initiator {
            _ if appeared_at.is_some() => true,
            // Only a destroy removes the dependents that stand in a destroy's way.
            _ if waiting.is_destroy => run.is_destroy && run.seq < waiting.seq,
            // A triggered run is queued when its own upstream is applied, so it can belong to an earlier push.
            Initiator::Trigger if waits_for_later_runs => true,
            Initiator::Push if waits_for_later_runs && waiting.is_unpinned => true,
            // The runs of one command can be queued in any order.
            Initiator::Command(_) if waits_for_later_runs && run.initiator == waiting.initiator => true,
            _ => run.seq < waiting.seq,
        };
        if let Some(run) = self.unfinished.iter().find(precedes) {
            return Some(Blocker::Unfinished(run.id));
        }
        if let Some(failure) = rollout.failure_for(waiting) {
            // The next run may resolve the failure, unless it goes the other way.
            let next = self
                .unfinished
                .first()
                .filter(|next| next.is_destroy == waiting.is_destroy && !next.is_undo());
            return Some(next.map_or(failure, |next| Blocker::Unfinished(next.id)));
        }
        if let Some(appeared_at) = appeared_at {
            let failed = rollout.failures.iter().rfind(|run| run.initiator == Initiator::Push);
            let never_run = (appeared_at > waiting.since).then_some(Blocker::NeverRun);
            if let Some(blocker) = failed.map(|run| Blocker::Failed(run.id)).or(never_run) {
                return Some(blocker);
            }
        }
        // An apply counts as unfinished until its run triggers have fired, because their runs come first too.
        rollout.last_apply.filter(|_| self.awaits_triggers && !waiting.is_destroy).map(Blocker::Unfinished)
    }
}

impl Rollout {
    /// The last run that may have written the state.
    pub fn last_write(&self) -> Option<RunId> {
        self.last_repair.or(self.last_apply)
    }

    /// Records a run that failed, or was discarded or canceled.
    pub fn record_failure(&mut self, run: OrderedRun) {
        // A user's own run is no part of a rollout, so its failure holds nothing.
        if run.initiator == Initiator::Other {
            return;
        }
        // Each failed push holds the runs queued after it. Other failures hold only runs that were due with them, so the
        // newest of each kind is enough.
        self.failures.retain(|old| {
            old.initiator == Initiator::Push
                || (old.initiator, old.is_destroy) != (run.initiator, run.is_destroy)
        });
        self.failures.insert(self.failures.partition_point(|old| old.seq < run.seq), run);
        // The oldest blocks the most runs, and the newest is resolved last.
        if self.failures.len() > MAX_FAILURES {
            let of_command = self
                .failures
                .iter()
                .position(|old| matches!(old.initiator, Initiator::Command(_) | Initiator::Undo(_)));
            self.failures.remove(of_command.unwrap_or(MAX_FAILURES / 2));
        }
    }

    /// Records that a run of the whole, current configuration was applied or had no changes. A destroy says nothing about the
    /// code, so it resolves only failed destroys. Only its own retry resolves an undo.
    pub fn record_success(&mut self, run: OrderedRun) {
        let resolves = |failure: &mut OrderedRun| {
            failure.seq <= run.seq && (failure.is_destroy || !run.is_destroy) && !failure.is_undo()
        };
        // Resolving these must not release the runs that waited: they would continue a command or a teardown that this
        // workspace no longer reflects.
        let is_abandoned = |failure: &OrderedRun| match failure.initiator {
            Initiator::Command(_) => true,
            _ => failure.is_destroy && !run.is_destroy,
        };
        self.abandoned.extend(self.failures.extract_if(.., resolves).filter(is_abandoned));
        self.abandoned.drain(..self.abandoned.len().saturating_sub(MAX_FAILURES));
    }

    /// Records that a run of this change, such as a retry, was applied or had no changes.
    pub fn record_success_of(&mut self, change: ChangeId) {
        let of_change = [Initiator::Command(change), Initiator::Undo(change)];
        self.failures.retain(|failure| !of_change.contains(&failure.initiator));
    }

    /// Records whether the `after_apply` hooks of a successful apply passed.
    pub fn record_hooks(&mut self, run: OrderedRun, have_passed: bool) {
        // The runs of earlier pushes do not have the code that the hook has tested.
        let after = if run.initiator == Initiator::Push { run.seq } else { 0 };
        let after = self.failed_hook.map_or(after, |earlier| earlier.after.min(after));
        self.failed_hook = (!have_passed).then_some(FailedHook { run: run.id, after });
    }

    /// Whether an `after_apply` hook has failed, and none has passed since.
    pub const fn has_failed_hook(&self) -> bool {
        self.failed_hook.is_some()
    }

    /// The last apply whose `after_apply` hook has failed, unless one has passed since.
    pub fn run_of_failed_hook(&self) -> Option<RunId> {
        self.failed_hook.map(|hook| hook.run)
    }

    /// Whether a push's run has ended, and its code is still not applied.
    pub fn has_failed_push(&self) -> bool {
        self.failures.iter().any(|failure| failure.initiator == Initiator::Push)
    }

    /// The failure that holds a pending run of another workspace.
    fn failure_for(&self, waiting: OrderedRun) -> Option<Blocker> {
        let holds = |run: &&OrderedRun| match run.initiator {
            Initiator::Push => !waiting.is_destroy && waiting.has_code_after(run.seq),
            // A triggered run has no new code, so its failure blocks only the runs that were waiting for it.
            Initiator::Trigger => !waiting.is_destroy && run.since >= waiting.since,
            Initiator::Command(_) | Initiator::Schedule | Initiator::Other => run.was_due_with(waiting),
            Initiator::Undo(_) => false,
        };
        let hook = self.failed_hook.filter(|hook| !waiting.is_destroy && waiting.has_code_after(hook.after));
        let failure = || self.failures.iter().rfind(holds).map(|run| Blocker::Failed(run.id));
        hook.map(|hook| Blocker::FailedHook(hook.run)).or_else(failure)
    }
}

#[cfg(test)]
mod tests {
    use super::Initiator::{Command, Other, Push, Schedule, Trigger};
    use super::*;

    fn command() -> Initiator {
        Command(ChangeId::from_entropy([1; 16]))
    }

    fn run(seq: u8, initiator: Initiator) -> OrderedRun {
        OrderedRun {
            id: RunId::from_entropy([seq; 16]),
            seq: seq.into(),
            initiator,
            since: Timestamp::from_second(i64::from(seq) * 60).unwrap(),
            is_destroy: false,
            is_unpinned: false,
        }
    }

    fn destroy(seq: u8, initiator: Initiator) -> OrderedRun {
        OrderedRun { is_destroy: true, ..run(seq, initiator) }
    }

    fn blocker(rollout: &Rollout, unfinished: &[OrderedRun], waiting: OrderedRun) -> Option<Blocker> {
        let other =
            Progress { rollout: rollout.clone(), unfinished: unfinished.to_vec(), ..Progress::default() };
        blockers(&[((), &other)], waiting).next().map(|((), blocker)| blocker)
    }

    #[test]
    fn new_workspace_must_succeed_first() {
        let (waiting, first) = (run(5, Push), run(7, Push));
        let mut new = Progress { unproven_since: Some(run(6, Push).since), ..Progress::default() };
        let found = |new: &Progress| blockers(&[((), new)], waiting).next().map(|((), blocker)| blocker);
        assert_eq!(found(&new), Some(Blocker::NeverRun));
        new.unfinished.push(first);
        assert_eq!(found(&new), Some(Blocker::Unfinished(first.id)));
        new.unfinished.clear();
        new.rollout.record_failure(first);
        assert_eq!(found(&new), Some(Blocker::Failed(first.id)));
        new.unproven_since = None;
        assert_eq!(found(&new), None);
    }

    #[test]
    fn every_earlier_run_comes_first() {
        for cause in [Push, Trigger, Schedule] {
            let blocks = |upstream| blocker(&Rollout::default(), &[upstream], run(5, cause)).is_some();
            assert_eq!(
                [run(4, Push), run(4, Other), run(4, Schedule), run(6, Trigger)].map(blocks),
                [true; 4]
            );
            assert_eq!([run(6, Push), run(6, Other), run(6, Schedule)].map(blocks), [false; 3]);
        }
    }

    #[test]
    fn run_without_a_commit_follows_later_pushes() {
        let (waiting, push) = (OrderedRun { is_unpinned: true, ..run(2, Schedule) }, run(4, Push));
        let mut rollout = Rollout::default();
        assert_eq!(blocker(&rollout, &[push], waiting), Some(Blocker::Unfinished(push.id)));
        assert_eq!(blocker(&rollout, &[destroy(3, command()), push], waiting), None);
        rollout.record_failure(push);
        assert_eq!(blocker(&rollout, &[], waiting), Some(Blocker::Failed(push.id)));
    }

    #[test]
    fn every_failure_is_named_but_only_the_first_unfinished_run() {
        let busy = Progress { unfinished: vec![run(1, Push)], ..Progress::default() };
        let mut failed = Progress::default();
        failed.rollout.record_failure(run(2, Push));
        let workspaces = [('a', &busy), ('b', &failed), ('c', &busy), ('d', &failed)];
        assert_eq!(String::from_iter(blockers(&workspaces, run(3, Push)).map(|(name, _)| name)), "abd");
    }

    #[test]
    fn only_later_success_resolves_failure() {
        let mut rollout = Rollout::default();
        (2..100).step_by(2).for_each(|seq| rollout.record_failure(run(seq, Push)));
        rollout.record_success(run(1, Other));
        rollout.record_success(destroy(100, Other));
        assert_eq!(blocker(&rollout, &[], run(3, Push)), Some(Blocker::Failed(run(2, Push).id)));
        rollout.record_success(run(101, Other));
        assert_eq!(blocker(&rollout, &[], run(3, Push)), None);
    }

    #[test]
    fn failed_schedule_holds_only_runs_that_were_due_with_it() {
        let mut rollout = Rollout::default();
        rollout.record_failure(run(1, Schedule));
        let is_held = |waiting| blocker(&rollout, &[], waiting).is_some();
        assert_eq!([run(2, Schedule), run(2, Push), run(60, Schedule)].map(is_held), [true, false, false]);
    }

    #[test]
    fn failed_hook_holds_until_hooks_pass() {
        let (mut rollout, tested) = (Rollout::default(), run(4, Push));
        rollout.record_hooks(tested, false);
        rollout.record_success(run(6, Other));
        assert_eq!(blocker(&rollout, &[], run(5, Push)), Some(Blocker::FailedHook(tested.id)));
        assert_eq!(blocker(&rollout, &[], run(3, Push)), None);
        rollout.record_hooks(run(7, Other), true);
        assert_eq!(blocker(&rollout, &[], run(5, Push)), None);
    }

    #[test]
    fn teardown_stops_at_failure_and_is_abandoned_by_another_success() {
        let (mut rollout, first, second) = (Rollout::default(), destroy(2, command()), destroy(3, command()));
        rollout.record_failure(run(1, Push));
        assert_eq!(blocker(&rollout, &[], second), None);
        assert_eq!(blocker(&rollout, &[first], second), Some(Blocker::Unfinished(first.id)));
        rollout.record_failure(first);
        assert_eq!(blocker(&rollout, &[], second), Some(Blocker::Failed(first.id)));
        rollout.record_success(run(4, Other));
        assert_eq!(blocker(&rollout, &[], second), Some(Blocker::Abandoned(first.id)));
    }

    #[test]
    fn run_ahead_of_teardown_does_not_wait_for_trigger_behind_it() {
        assert_eq!(
            blocker(&Rollout::default(), &[destroy(3, command()), run(4, Trigger)], run(1, Push)),
            None
        );
    }
}

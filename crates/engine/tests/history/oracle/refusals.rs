//! A change that a user said no to is not applied until a person has seen it again.

use lifecycle::State;
use lifecycle::id::RunId;

use super::facts::{Oracle, Origin, Verdict};
use super::seen::SeenRun;
use crate::simulation::outside::Outside;

impl Oracle {
    /// Notes that a user has discarded the change of a run that had ended.
    pub fn refuse(&mut self, outside: &Outside, id: RunId) {
        self.taint_stopped(outside, id);
        self.seen.iter_mut().filter(|run| run.id == id).for_each(|run| run.is_refused = true);
        self.count("discarded changes of replaced runs");
    }

    /// Judges the moment at which an apply starts.
    pub fn check_refusals(&self, outside: &Outside, run: &SeenRun) -> Verdict {
        if is_attended(outside, run.id) {
            return Ok(());
        }
        let has_settled = |other: &&SeenRun| {
            other.state == State::NoChanges || other.state == State::Applied && is_attended(outside, other.id)
        };
        let earlier = Vec::from_iter(
            self.seen_in(run.workspace).filter(|other| other.id != run.id && !other.is_repair),
        );
        // A person has seen the code of all runs before this one.
        let unsettled = &earlier[earlier.iter().rposition(has_settled).unwrap_or(0)..];
        for other in unsettled {
            if other.is_refused && self.repeats(outside, run, other) {
                return Err(format!(
                    "{} was applied unattended, although a user said no to {}",
                    run.id, other.id
                ));
            }
            if self.is_rollback(outside, other) && undoes(outside, run.id, other.id) {
                return Err(format!("{} undid the rollback {} unattended", run.id, other.id));
            }
        }
        Ok(())
    }

    /// Whether the run makes a change of the refused one. Without a plan of that, its commit stands for its changes.
    fn repeats(&self, outside: &Outside, run: &SeenRun, refused: &SeenRun) -> bool {
        if let Some(plan) = outside.plans.get(&refused.id).filter(|plan| !plan.has_failed()) {
            let changes = outside.plans[&run.id].changes();
            return plan.changes().iter().any(|(address, value)| changes.get(address) == Some(value));
        }
        let contains_it = |other: &SeenRun| {
            let commit = outside.checkouts.get(&other.id).and_then(|checkout| checkout.code.commit());
            commit
                .zip(refused.pinned)
                .is_some_and(|(own, refused)| outside.repository.history(own).contains(&refused))
        };
        contains_it(run)
            && !self.seen_in(run.workspace).any(|other| other.has_succeeded() && contains_it(other))
    }

    /// Whether a user has applied a retry of code that the branch had replaced.
    fn is_rollback(&self, outside: &Outside, run: &SeenRun) -> bool {
        let facts = self.runs.iter().find(|facts| facts.id == run.id);
        run.state == State::Applied
            && !run.is_destroy
            && facts.is_some_and(|facts| {
                facts.origin == Origin::Retry && facts.is_outdated(outside, facts.queued_at)
            })
    }
}

fn is_attended(outside: &Outside, run: RunId) -> bool {
    outside
        .ledger
        .runs
        .get(&run)
        .is_some_and(|record| record.is_confirmed() || record.is_confirmed_in_advance)
}

/// Whether the run restores a value that the rollback has replaced.
fn undoes(outside: &Outside, run: RunId, rollback: RunId) -> bool {
    let rollback = &outside.plans[&rollback];
    let restores = |(address, value): (&str, Option<usize>)| {
        rollback.changes().contains_key(address) && rollback.before.get(address).copied() == value
    };
    outside.plans[&run].changes().into_iter().any(restores)
}

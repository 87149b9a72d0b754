//! Decides which runs of other workspaces a run must wait for, and which it may wait for.

use std::collections::BTreeSet;

use lifecycle::State;
use lifecycle::id::RunId;

use super::facts::{Batch, Oracle, Origin, RunFacts, Verdict};
use crate::settings::{Kind, Workspace};
use crate::simulation::outside::Outside;

/// The workspaces that come first: those upstream, or for a destroy, those downstream.
fn preceding(outside: &Outside, run: &RunFacts) -> BTreeSet<Workspace> {
    match run.kind {
        Kind::Destroy => outside.settings.descendants(run.workspace),
        _ => outside.settings.ancestors(run.workspace),
    }
}

impl Oracle {
    /// Judges a transition of a full run.
    pub fn check_order(&mut self, outside: &Outside, run: &RunFacts, from: Option<State>) -> Verdict {
        if run.state == State::Applied && run.kind != Kind::Destroy {
            let failed = self.failed_hooks.entry(run.workspace).or_default();
            if outside.ledger.runs[&run.id].has_failed_hook {
                failed.push(run.id);
                self.count("failed hooks");
            } else {
                failed.clear();
            }
        }
        let overtaking = match from {
            None => self.started_before(outside, run).map(|early| (early, run.id)),
            Some(State::Pending) if run.state != State::Pending && !run.state.is_final() => {
                self.obstacle(outside, run).map(|first| (run.id, first))
            }
            Some(_) => None,
        };
        overtaking.map_or(Ok(()), |(early, first)| {
            let (early, first) = (self.run(early), self.run(first));
            let what = match first.origin {
                _ if early.kind == Kind::Destroy => "the downstream destroy",
                _ if first.state == State::Applied => "the failed hook of",
                Origin::Schedule => "the scheduled run",
                _ => "the upstream run",
            };
            Err(format!("{} did not wait for {what} {}", early.id, first.id))
        })
    }

    /// A run that was due with this new one and comes after it, but has already started.
    fn started_before(&self, outside: &Outside, new: &RunFacts) -> Option<RunId> {
        let due =
            self.runs.iter().filter(|run| run.is_full() && new.batch.is_some() && run.batch == new.batch);
        let mut started = due.filter(|run| run.started_at.is_some() && !self.released.contains(&run.id));
        started.find(|run| preceding(outside, run).contains(&new.workspace)).map(|run| run.id)
    }

    /// A run of another workspace that this one must wait for.
    pub fn obstacle(&self, outside: &Outside, run: &RunFacts) -> Option<RunId> {
        if !run.is_ordered() || self.released.contains(&run.id) {
            return None;
        }
        let workspaces = preceding(outside, run);
        if run.kind == Kind::Destroy {
            return workspaces.into_iter().find_map(|descendant| self.missing_destroy(descendant, run));
        }
        let earlier = self.runs.iter().take_while(|other| other.id != run.id);
        let holding = earlier.filter(|other| workspaces.contains(&other.workspace)).find(|other| {
            other.is_queued() && other.kind != Kind::Saved
                || self.failed_hooks.get(&other.workspace).is_some_and(|failed| failed.contains(&other.id))
        });
        // A teardown or an undo waits for this run's workspace, so the runs behind it cannot come first.
        let waits_for_triggers = !self.runs.iter().any(|one| {
            workspaces.contains(&one.workspace)
                && (one.is_teardown() || one.undo.is_some())
                && one.is_queued()
        });
        let push = |run: &RunFacts| run.revision.map(|index| outside.revisions.all[index].push);
        let precedes = |other: &&RunFacts| match other.origin {
            Origin::Push if run.batch.is_some() => other.queued_at < run.queued_at,
            Origin::Push => {
                push(other) <= push(run)
                    || other.queued_at < run.queued_at
                        && other.commit == run.commit
                        && run.origin == Origin::Trigger
            }
            // The replacement of a push's run holds no run that came before that push.
            Origin::Trigger
                if other.is_of_push && push(other) > push(run) && other.queued_at > run.queued_at =>
            {
                false
            }
            Origin::Trigger => waits_for_triggers && other.exists && !other.state.is_final(),
            _ => run.batch.is_some() && other.batch == run.batch,
        };
        let unresolved = |ancestor: &Workspace| {
            let newest_first = self.runs_of(*ancestor).rev().filter(|other| other.is_full());
            newest_first
                .take_while(|other| !other.has_succeeded() || other.kind == Kind::Destroy)
                .find(precedes)
        };
        holding.or_else(|| workspaces.iter().find_map(unresolved)).map(|other| other.id)
    }

    /// Whether another workspace has a run or a failure that can hold this pending run.
    pub fn may_wait(&self, outside: &Outside, run: &RunFacts) -> bool {
        let is_unsettled = |workspace| {
            let current = outside.revisions.current(workspace);
            let counts = |other: &&RunFacts| {
                // A destroy settles only other destroys, and a successful retry of outdated code settles nothing.
                let is_outdated = other.origin == Origin::Retry && other.revision != current;
                // A saved plan can be applied before an earlier run fails.
                let is_overtaken = other.kind == Kind::Saved
                    && self.runs_of(workspace).any(|failed| {
                        failed.is_full() && !failed.has_succeeded() && failed.ended_at >= other.ended_at
                    });
                match run.kind {
                    Kind::Destroy => other.kind == Kind::Destroy,
                    _ => {
                        other.is_full()
                            && !(other.has_succeeded()
                                && (is_outdated || is_overtaken || other.kind == Kind::Destroy))
                    }
                }
            };
            let is_new = outside.settings.workspaces[&workspace].added_at >= run.queued_at;
            self.runs_of(workspace).rfind(counts).map_or(is_new, |other| !other.has_succeeded())
                || self.runs_of(workspace).any(RunFacts::is_queued)
                || run.kind != Kind::Destroy
                    && self.failed_hooks.get(&workspace).is_some_and(|all| !all.is_empty())
        };
        run.is_ordered() && preceding(outside, run).into_iter().any(is_unsettled)
    }

    /// Whether its command, or a scheduled teardown, has failed in a workspace that comes first.
    pub fn may_be_abandoned(&self, outside: &Outside, run: &RunFacts) -> bool {
        let workspaces = preceding(outside, run);
        let is_related = |other: &RunFacts| match run.batch {
            Some(Batch::Command(_)) => {
                other.batch.is_some() && self.seen(other.id).change == self.seen(run.id).change
            }
            Some(Batch::Schedule(_)) => other.origin == Origin::Schedule && other.kind == Kind::Destroy,
            None => false,
        };
        let mut ended = self.runs.iter().filter(|other| other.state.is_final());
        ended
            .any(|other| workspaces.contains(&other.workspace) && is_related(other) && !other.has_succeeded())
    }
}

//! Finds code that an upstream workspace rejected or failed on, which must not be applied unattended.

use jiff::Timestamp;
use lifecycle::State;
use lifecycle::id::RunId;

use super::facts::{Oracle, Origin, RunFacts};
use crate::settings::Kind;
use crate::simulation::outside::Outside;

impl Oracle {
    /// An ancestor's unsuccessful run of this run's commit, unless something else vouches for the code.
    pub fn upstream_failure(&self, outside: &Outside, run: &RunFacts, at: Timestamp) -> Option<RunId> {
        let Outside { settings, repository, revisions, .. } = outside;
        let commit = run.commit.filter(|_| run.kind != Kind::Destroy && !self.released.contains(&run.id))?;
        let runs_of = |workspace| {
            self.runs_of(workspace).filter(|other| other.is_full() && other.kind != Kind::Destroy)
        };
        let has_same_code = |other: &RunFacts| {
            other.commit.is_some_and(|theirs| !repository.affects(other.workspace, theirs, commit))
        };
        let was_accepted = |other: &RunFacts| other.has_succeeded() || other.state == State::ApplyErrored;
        if runs_of(run.workspace).any(|other| has_same_code(other) && was_accepted(other)) {
            return None;
        }
        let has_newer_code = |other: &RunFacts| {
            other.exists
                && other.origin == Origin::Push
                && other.revision > run.revision
                && !has_same_code(other)
        };
        let is_current = !run.is_outdated(outside, at) && !runs_of(run.workspace).any(has_newer_code);
        settings.ancestors(run.workspace).into_iter().find_map(|ancestor| {
            let revision =
                revisions.find(ancestor, commit).filter(|index| revisions.all[*index].starts_run)?;
            let failed = runs_of(ancestor).find(|other| {
                other.revision == Some(revision)
                    && other.kind != Kind::Saved
                    // The newer revision's run decides.
                    && !(other.origin == Origin::Retry && other.is_outdated(outside, at))
                    && self.unsuccessful.contains(&other.id)
            })?;
            // The success of a fix or a revert says nothing about this workspace's part of the commit, or about its older code.
            let has_part = run
                .revision
                .is_some_and(|own| revisions.all[own].commits[0] == revisions.all[revision].commits[0]);
            let vouches = |other: &RunFacts| {
                other.has_succeeded()
                    && !self.unsuccessful.contains(&other.id)
                    && (has_same_code(other) || is_current && !has_part && other.queued_at > failed.queued_at)
            };
            (!runs_of(ancestor).any(vouches)).then_some(failed.id)
        })
    }
}

//! An undo has the code of the last success before the undone run, and a person applies it, downstream first.

use lifecycle::id::RunId;
use lifecycle::undo::Undone;

use super::facts::{Oracle, RunFacts, Verdict, require};
use super::seen::SeenRun;
use crate::settings::{Kind, Settings};
use crate::simulation::outside::Outside;

impl Oracle {
    /// Judges the choice of a new undo.
    pub fn check_restored(&self, undone: &Undone) -> Verdict {
        let workspace = self.run(undone.run).workspace;
        let earlier = self.runs_of(workspace).take_while(|run| run.id != undone.run);
        let succeeded = earlier.filter(|run| run.is_full() && run.has_succeeded());
        // An empty destroy plan, or an empty plan of a user who may not apply, shows nothing about the code.
        let counts = |run: &&RunFacts| {
            run.id == undone.restores
                || run.state == lifecycle::State::Applied
                || run.kind != Kind::Destroy && self.seen(run.id).creator.is_none()
        };
        let last = succeeded.filter(counts).max_by_key(|run| run.ended_at);
        let restores_last = last.is_some_and(|last| {
            last.commit == self.run(undone.restores).commit && last.kind != Kind::Destroy
        });
        require(
            restores_last,
            &format!("the undo of {} has other code than the last success before it", undone.run),
        )
    }

    /// Judges the moment at which an undo's apply starts.
    pub fn check_undo(&self, outside: &Outside, run: &RunFacts) -> Verdict {
        require(
            outside.ledger.runs[&run.id].is_confirmed(),
            &format!("the undo {} was applied unattended", run.id),
        )?;
        let first = self.downstream_undo(outside, run);
        first.map_or(Ok(()), |first| Err(format!("{} did not wait for the downstream undo {first}", run.id)))
    }

    /// Whether it is a confirmed undo, and the last run of the same undo in a descendant has not succeeded.
    pub fn may_wait_for_undo(&self, settings: &Settings, run: &SeenRun) -> bool {
        let is_open = |descendant| {
            let last =
                self.runs_of(descendant).rfind(|other| other.undo.is_some() && other.undo == run.change);
            last.is_some_and(|last| !last.has_succeeded())
        };
        run.is_queued_undo() && settings.descendants(run.workspace).into_iter().any(is_open)
    }

    /// A run of the same undo in a descendant, unless it or a later run there has succeeded.
    pub fn downstream_undo(&self, outside: &Outside, run: &RunFacts) -> Option<RunId> {
        run.undo.filter(|_| !self.released.contains(&run.id))?;
        outside.settings.descendants(run.workspace).into_iter().find_map(|descendant| {
            let newest_first = self.runs_of(descendant).rev().filter(|other| other.is_full());
            newest_first
                .take_while(|other| !other.has_succeeded())
                .find(|other| other.undo == run.undo)
                .map(|other| other.id)
        })
    }
}

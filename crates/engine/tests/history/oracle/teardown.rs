//! Judges destroys in workspaces that depend on each other.

use lifecycle::State;
use lifecycle::id::RunId;

use super::facts::{Oracle, RunFacts, Verdict, require};
use crate::settings::{Kind, Workspace};
use crate::simulation::outside::Outside;

impl Oracle {
    pub fn track_resources(&mut self, run: &RunFacts) {
        match run.state {
            State::Applied if run.kind != Kind::Destroy => drop(self.populated.insert(run.workspace)),
            State::Applying(_) => drop(self.populated.remove(&run.workspace)),
            State::Applied if run.is_teardown() => self.count("destroys of teardowns"),
            _ => {}
        }
    }

    /// The destroy that the same teardown queued in a descendant, unless it or a later one has succeeded.
    pub fn missing_destroy(&self, descendant: Workspace, run: &RunFacts) -> Option<RunId> {
        let newest_first = self.runs_of(descendant).rev().filter(|other| other.kind == Kind::Destroy);
        let mut unsuccessful = newest_first.take_while(|other| !other.has_succeeded());
        unsuccessful.find(|other| other.batch == run.batch).map(|other| other.id)
    }

    /// Checks the workspaces that a waiting destroy plan names as still having resources.
    pub fn check_dependents(&self, outside: &Outside, run: &RunFacts, named: &[String]) -> Verdict {
        if run.kind != Kind::Destroy || !run.state.waits_for_person() || outside.ledger.is_disturbed {
            return Ok(());
        }
        outside.settings.descendants(run.workspace).into_iter().try_for_each(|descendant| {
            if named.contains(&outside.settings.name(descendant)) {
                let has_resources = !outside.ledger.resources(descendant).is_empty();
                require(has_resources, "names a dependent without resources")
            } else {
                require(!self.populated.contains(&descendant), "does not name a dependent with resources")
            }
        })
    }
}

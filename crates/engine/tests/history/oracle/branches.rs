//! When all is quiet, each workspace has applied its branch, or shows why not.

use lifecycle::State;

use super::facts::{Oracle, RunFacts, Verdict, require};
use crate::settings::{Kind, Workspace};
use crate::simulation::outside::Outside;
use crate::simulation::repository::File;
use crate::simulation::state;

/// A workspace is called up to date only if the infrastructure that its state knows is what its branch declares.
pub fn check_up_to_date(outside: &Outside, workspace: Workspace, state: &state::State) -> Verdict {
    let Some(current) = outside.revisions.current(workspace) else { return Ok(()) };
    let files = &outside.repository.get(outside.revisions.all[current].commits[0]).files;
    let own = files.iter().filter(|(path, _)| path.0 == workspace && path.1 != File::NoMain);
    let mut declared = Vec::from_iter(own.map(|(_, content)| *content));
    // No one has looked for drift yet.
    let existing =
        outside.ledger.refresh(state).into_iter().filter(|(address, _)| !address.ends_with("main"));
    let mut existing = Vec::from_iter(existing.map(|(_, value)| value % 1000));
    declared.sort_unstable();
    existing.sort_unstable();
    require(
        declared == existing,
        &format!("{workspace:?} is called up to date, but has {existing:?} instead of {declared:?}"),
    )
}

impl Oracle {
    /// `shows_cause` is whether the workspace is paused or held.
    pub fn check_branch(&self, outside: &Outside, workspace: Workspace, shows_cause: bool) -> Verdict {
        let revisions = &outside.revisions;
        let current = revisions.current(workspace).filter(|index| revisions.all[*index].starts_run);
        let Some(current) = current.filter(|_| !shows_cause) else { return Ok(()) };
        let has_result = |run: &RunFacts| {
            run.has_succeeded()
                || matches!(run.state, State::PlanErrored(_) | State::ApplyErrored)
                || outside.ledger.runs[&run.id].applied_in.is_some()
                || self.seen(run.id).is_refused
        };
        let runs = Vec::from_iter(self.runs_of(workspace).filter(|run| run.is_full()));
        let Some(first) = runs.iter().position(|run| run.revision == Some(current)) else { return Ok(()) };
        let explains =
            |run: &&RunFacts| has_result(run) && (run.revision == Some(current) || run.kind == Kind::Destroy);
        require(
            runs.iter().any(|run| run.is_queued()) || runs[first..].iter().any(explains),
            &format!("{workspace:?} has not applied its branch, and nothing says why"),
        )
    }
}

//! What a user has stopped or taken back is not applied, and no one else reverts a user's hotfix or destroy, until a person has
//! confirmed a warning or resumed the workspace. This reads nothing of the daemon's pauses.

use std::collections::BTreeSet;

use lifecycle::id::RunId;
use lifecycle::{RunCause, State};
use store::JournalEntry;

use super::edits::{self, Edit};
use super::facts::{Oracle, Origin, Verdict};
use super::seen::SeenRun;
use crate::settings::Workspace;
use crate::simulation::controls::Person;
use crate::simulation::outside::Outside;

/// An edit that must not be applied.
#[derive(Debug, Clone)]
pub struct Taint {
    edit: Edit,
    workspace: Workspace,
    /// The run that was stopped, undone or applied.
    source: RunId,
    /// Those whose own runs may apply it.
    owners: BTreeSet<Person>,
    /// The upstream workspace in which it was refused, if this one had no run with the edit. A person's decision there is enough.
    decided_in: Option<Workspace>,
}

impl Taint {
    fn is_own(&self, run: &SeenRun) -> bool {
        self.workspace == run.workspace && run.creator.is_some_and(|creator| self.owners.contains(&creator))
    }
}

impl Oracle {
    fn taint_here(&mut self, edits: BTreeSet<Edit>, run: &SeenRun, owners: &BTreeSet<Person>) {
        self.taints.extend(edits.into_iter().map(|edit| Taint {
            edit,
            workspace: run.workspace,
            source: run.id,
            owners: owners.clone(),
            decided_in: None,
        }));
    }

    fn taint_with_descendants(&mut self, outside: &Outside, edits: BTreeSet<Edit>, run: &SeenRun) {
        for workspace in outside.settings.descendants(run.workspace) {
            let is_due = |other: &&SeenRun| {
                other.cause == RunCause::Push && !other.state.is_final() && other.pinned == run.pinned
            };
            let due = BTreeSet::from_iter(
                self.seen_in(workspace).filter(is_due).flat_map(|other| edits::of_run(outside, other)),
            );
            self.taints.extend(edits.iter().map(|edit| Taint {
                edit: *edit,
                workspace,
                source: run.id,
                owners: BTreeSet::new(),
                decided_in: (!due.contains(edit)).then_some(run.workspace),
            }));
        }
        self.taint_here(edits, run, &BTreeSet::new());
    }

    pub fn taint_stopped(&mut self, outside: &Outside, id: RunId, by: Person) {
        let run = self.seen(id).clone();
        if !run.applies_its_code() {
            return;
        }
        let edits = edits::of_run(outside, &run);
        if run.creator == Some(by) {
            self.taint_here(edits, &run, &[by].into());
        } else {
            self.taint_with_descendants(outside, edits, &run);
        }
    }

    /// Notes that the owner has discarded the change of a run that had ended.
    pub fn refuse(&mut self, outside: &Outside, id: RunId) {
        self.taint_stopped(outside, id, Person::Owner);
        self.seen.iter_mut().filter(|run| run.id == id).for_each(|run| run.is_refused = true);
        self.count("discarded changes of replaced runs");
    }

    /// A person has accepted a warning about this run.
    pub fn accept_taints(&mut self, id: RunId) {
        let run = self.seen(id);
        if run.applies_its_code() {
            self.forget_taints(run.workspace);
        }
    }

    pub fn forget_taints(&mut self, workspace: Workspace) {
        self.taints.retain(|taint| taint.workspace != workspace && taint.decided_in != Some(workspace));
    }

    /// `stopper` is the user who says no to the run with this entry.
    pub fn track_taints(&mut self, outside: &Outside, entry: &JournalEntry, stopper: Option<Person>) {
        let run = self.seen(entry.run).clone();
        if let Some(by) = stopper {
            self.taint_stopped(outside, run.id, by);
        }
        if let Some(undone) = run.undoes.filter(|_| entry.from.is_none() && run.creator.is_some()) {
            let undone = self.seen(undone).clone();
            self.taint_with_descendants(outside, edits::of_run(outside, &undone), &undone);
        }
        if entry.from == Some(entry.to) {
            return;
        }
        if run.has_succeeded() && run.is_plain() {
            self.taints.retain(|taint| !taint.is_own(&run));
        }
        if run.state == State::Applied && run.undoes.is_none() && !run.is_repair {
            self.taint_reversal(outside, &run);
        }
    }

    /// Protects an apply that has left the branch on purpose.
    fn taint_reversal(&mut self, outside: &Outside, run: &SeenRun) {
        let plan = &outside.plans[&run.id];
        let confirmers = outside.ledger.runs[&run.id].confirmations.iter().map(|one| one.by);
        let owners = run.creator.map_or_else(|| confirmers.collect(), |creator| [creator].into());
        let facts = self.runs.iter().find(|facts| facts.id == run.id);
        if run.is_destroy {
            self.taint_here([Edit::Creation].into(), run, &owners);
        } else if facts
            .is_some_and(|one| one.origin == Origin::Retry && one.is_outdated(outside, one.queued_at))
        {
            self.count("applied rollbacks");
            self.taint_with_descendants(outside, edits::reversal(plan), run);
        } else if let Some(value) = plan.hotfix {
            self.count("applied hotfixes");
            self.taint_here([Edit::Removal(value)].into(), run, &owners);
        }
    }

    /// Judges the moment at which an apply starts.
    pub fn check_taints(&self, outside: &Outside, run: &SeenRun) -> Verdict {
        if !run.applies_its_code() {
            return Ok(());
        }
        let effects = edits::effects(&outside.plans[&run.id]);
        let is_applied = |taint: &&Taint| {
            taint.workspace == run.workspace && !taint.is_own(run) && effects.contains(&taint.edit)
        };
        self.taints.iter().find(is_applied).map_or(Ok(()), |Taint { edit, source, .. }| {
            Err(format!(
                "{} applied a tainted edit, and no one had confirmed a warning: {edit:?} of {source}",
                run.id
            ))
        })
    }
}

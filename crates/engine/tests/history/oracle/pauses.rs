//! A pause that users can see holds every plan but its own user's, and only a person ends it. This does not know what starts one.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::State;
use lifecycle::id::RunId;
use lifecycle::pause::{PauseReason, Scope};

use super::facts::{Oracle, Verdict, require};
use super::seen::SeenRun;
use crate::settings::Workspace;
use crate::simulation::outside::Outside;

#[derive(Debug, Clone, Default)]
pub struct Pauses {
    /// The reasons that each workspace showed last, without those that a person may have ended since.
    shown: BTreeMap<Workspace, Vec<PauseReason>>,
    /// The plans that waited when their workspace was resumed, each with the start of its newest reason.
    held: BTreeMap<RunId, Timestamp>,
    /// Workspaces whose pause someone has ended by hand, and that have not planned their source since.
    pub taken_on_trust: BTreeSet<Workspace>,
}

fn is_own(reason: &PauseReason, run: &SeenRun) -> bool {
    reason.scope == Scope::Others && run.creator.is_some_and(|creator| creator.name() == reason.by)
}

impl Pauses {
    /// When the newest reason began that the run must have shown. An undo or a repair need not show its own.
    fn newest_for(&self, run: &SeenRun) -> Option<Timestamp> {
        let reasons = self.shown.get(&run.workspace).filter(|_| run.undoes.is_none() && !run.is_repair)?;
        reasons.iter().filter(|reason| !is_own(reason, run)).map(|reason| reason.at).max()
    }

    pub fn is_empty(&self) -> bool {
        self.shown.values().all(Vec::is_empty)
    }

    /// Judges the reasons that a workspace shows now. A newer one of the same user and scope may stand for an older one.
    pub fn observe(&mut self, workspace: Workspace, reasons: Vec<PauseReason>) -> Verdict {
        let remains =
            |old: &PauseReason| reasons.iter().any(|new| new.by == old.by && new.scope == old.scope);
        if let Some(lost) = self.shown.get(&workspace).into_iter().flatten().find(|old| !remains(old)) {
            return Err(format!("a pause ended without a person: {workspace:?}: {:?}", lost.key));
        }
        self.shown.insert(workspace, reasons);
        Ok(())
    }

    /// Notes that a run has succeeded.
    pub fn settle(&mut self, outside: &Outside, run: &SeenRun) {
        if !run.is_plain() {
            return;
        }
        let confirmations =
            outside.ledger.runs.get(&run.id).into_iter().flat_map(|record| &record.confirmations);
        let confirmed_at = confirmations.map(|one| one.at).max().filter(|_| run.state == State::Applied);
        let reasons = self.shown.entry(run.workspace).or_default();
        reasons.retain(|reason| confirmed_at < Some(reason.at) && !is_own(reason, run));
        self.taken_on_trust.remove(&run.workspace);
    }

    /// Judges the moment at which an apply starts.
    pub fn check_launch(&self, outside: &Outside, run: &SeenRun) -> Verdict {
        let confirmed_at = outside.ledger.runs[&run.id].confirmations.iter().map(|one| one.at).max();
        let was_resumed = confirmed_at < self.held.get(&run.id).copied();
        require(!was_resumed, &format!("a resume started the apply of {}", run.id))?;
        require(
            confirmed_at >= self.newest_for(run),
            &format!("{} was applied unconfirmed in a pause", run.id),
        )
    }
}

impl Oracle {
    /// A user who may apply has resumed the workspace.
    pub fn resume(&mut self, workspace: Workspace) {
        let waiting = self.seen_in(workspace).filter(|run| run.has_waiting_plan());
        let held = Vec::from_iter(waiting.filter_map(|run| Some((run.id, self.pauses.newest_for(run)?))));
        self.pauses.held.extend(held);
        self.forget_taints(workspace);
        if self.pauses.shown.remove(&workspace).is_some_and(|reasons| !reasons.is_empty()) {
            self.pauses.taken_on_trust.insert(workspace);
            self.count("resumed pauses");
        }
    }
}

//! Users pause and resume workspaces, and look at their pauses. `oracle::pauses` judges what they see.

use authz::Principal;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::PauseReason;

use crate::oracle::facts::Verdict;
use crate::settings::Workspace;
use crate::simulation::controls::Person;
use crate::world::World;

/// Whether its words tell a reader that the state may differ from the infrastructure.
pub fn warns_of_state(reason: &PauseReason) -> bool {
    ["state", "backup"].iter().any(|word| reason.sentence.contains(word))
}

impl World {
    pub fn pause_of(&self, workspace: WorkspaceId) -> Vec<PauseReason> {
        self.call_engine(async |engine| engine.store().pause_reasons_of(workspace).await.unwrap())
    }

    pub fn pause(&mut self, person: Person, workspace: Workspace) -> Option<()> {
        let id = self.ids[&workspace];
        let user = Principal::User(person.name());
        let reply = self.call_engine(async |engine| engine.pause_workspace(user, id, "maintenance").await);
        let is_paused = self.pause_of(id).iter().any(|reason| reason.by == person.name());
        if [reply.is_ok(), is_paused] != [person != Person::Eve; 2] {
            self.fail(&format!("a request to pause had the wrong effect: {reply:?}"));
        }
        self.oracle.count("requests to pause");
        reply.ok()
    }

    pub fn resume(&mut self, person: Person, workspace: Workspace) -> Option<()> {
        let id = self.ids[&workspace];
        let user = Principal::User(person.name());
        let reply = self.call_engine(async |engine| engine.resume_workspace(user, id).await);
        if reply.is_ok() == (person == Person::Eve) {
            self.fail(&format!("a request to resume had the wrong answer: {reply:?}"));
        }
        if reply.ok()?.iter().any(warns_of_state) {
            let state = self.states(workspace, 1).pop().unwrap_or_default();
            let known = state.instances.into_values().map(|instance| instance.object).collect();
            self.outside.lock().ledger.write_off_on_resume(workspace, known);
        }
        self.oracle.resume(workspace);
        Some(())
    }

    /// Shows the oracle each workspace's pause. Call it after reading the journal.
    pub fn read_pauses(&mut self) -> Verdict {
        let ids = Vec::from_iter(self.ids.values().copied());
        let mut found = self.call_engine(async |engine| engine.store().pause_reasons(&ids).await.unwrap());
        if found.is_empty() && self.oracle.pauses.is_empty() {
            return Ok(());
        }
        // A run that the oracle has yet to hear of may have ended a pause.
        let position = self.oracle.journal_position;
        if !self
            .call_engine(async |engine| engine.store().journal_after(position, 1).await.unwrap())
            .is_empty()
        {
            return Ok(());
        }
        let pauses = &mut self.oracle.pauses;
        self.ids
            .iter()
            .try_for_each(|(workspace, id)| pauses.observe(*workspace, found.remove(id).unwrap_or_default()))
    }
}

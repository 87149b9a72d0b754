//! Commands that span workspaces: starting a change, reviewing it, and confirming what was reviewed.

use engine::{RunRequest, Selected};
use lifecycle::id::ChangeId;
use store::RunOptions;

use super::oracle::{Origin, Request};
use super::world::World;
use crate::OWNER;

impl World {
    /// Queues a run in every workspace, as `run start '*'` does.
    pub fn start_change(&mut self) {
        let (change, all) = (Some(ChangeId::generate()), self.ids.values().copied().collect());
        for (id, _) in self.call_engine(async |engine| engine.dependencies_among(&all).await.unwrap()) {
            let request = RunRequest {
                options: RunOptions { change, ..RunOptions::default() },
                ..RunRequest::default()
            };
            let Ok(run) = self.request(|engine| async move { engine.queue_run(OWNER, id, &request).await })
            else {
                return;
            };
            self.oracle.requests.insert(run.id, Request { command: change, ..Request::default() });
        }
    }

    /// Notes the tokens of all unfinished runs, including those that have no plan yet.
    pub fn review(&mut self) {
        self.oracle.reviewed = self.call_engine(async |engine| {
            let mut shown = Vec::new();
            for run in engine.store().non_final_runs().await.unwrap() {
                let workspace = engine.store().workspace(run.workspace).await.unwrap();
                let readiness =
                    engine.readiness(crate::OWNER, &[(&run, &workspace)]).await.unwrap().remove(0);
                let standing = engine::ReviewStatus::of(&run, &readiness);
                shown.push((run.id, run.state, standing.token));
            }
            shown
        });
    }

    /// Selects everything from the last review, and nothing explicitly.
    pub fn confirm_reviewed(&mut self) {
        for (run, shown_state, token) in self.oracle.reviewed.clone() {
            let selected = Selected { run, token: &token, is_explicit: false };
            let Ok(stored) =
                self.call_engine(async |engine| engine.confirm_selected(OWNER, selected, None).await)
            else {
                self.oracle.count("refused bulk confirmations");
                continue;
            };
            self.oracle.count("bulk confirmations");
            let facts = self.oracle.run(run);
            let is_outdated = facts.origin == Origin::Push && {
                let revisions = &self.outside.lock().revisions;
                revisions.find(facts.workspace, facts.commit.unwrap()) != revisions.current(facts.workspace)
            };
            let violations = [
                (!shown_state.waits_for_person(), "had no plan when it was reviewed"),
                (
                    !self.oracle.confirmed.insert(run) && !self.oracle.requests.contains_key(&run),
                    "was confirmed before",
                ),
                (stored.plan.unwrap().destructions > 0, "is destructive"),
                (is_outdated, "is outdated"),
            ];
            if let Some((_, why)) = violations.iter().find(|(applies, _)| *applies) {
                self.fail(&format!("{run} was confirmed in bulk, but {why}"));
            }
        }
    }
}

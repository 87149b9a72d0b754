//! Commands that span workspaces: starting a change, reviewing it, and confirming what was reviewed.

use engine::{ReviewStatus, Selected};
use lifecycle::id::ChangeId;
use store::Run;

use super::users::run_request;
use crate::OWNER;
use crate::oracle::facts::{Origin, Request};
use crate::settings::Kind;
use crate::world::World;

impl World {
    /// Queues a run in every workspace, as `run start '*'` does.
    pub fn start_change(&mut self, asked: Request) {
        let (asked, all) =
            (Request { command: Some(ChangeId::generate()), ..asked }, self.ids.values().copied().collect());
        let order = self.call_engine(async |engine| match asked.kind {
            Kind::Destroy => engine.dependents_among(&all).await,
            _ => engine.dependencies_among(&all).await,
        });
        for (id, _) in order.unwrap() {
            let request = run_request(asked);
            let Ok(run) = self.request(|engine| async move { engine.queue_run(OWNER, id, &request).await })
            else {
                return;
            };
            self.oracle.requests.insert(run.id, asked);
        }
    }

    /// Notes the tokens of all unfinished runs, including those that have no plan yet.
    pub fn review(&mut self) {
        let shown =
            |(run, readiness): (Run, _)| (run.id, run.state, ReviewStatus::of(&run, &readiness).token);
        self.oracle.reviewed = self.readiness().into_iter().map(shown).collect();
    }

    /// Selects everything from the last review, and nothing explicitly.
    pub fn confirm_reviewed(&mut self) {
        for (run, shown_state, token) in self.oracle.reviewed.clone() {
            let selected = Selected { run, token: &token, is_explicit: false };
            // The apply may begin before the reply arrives.
            let was_confirmed =
                std::mem::replace(&mut self.outside.lock().ledger.run(run).is_confirmed, true);
            let Ok(stored) =
                self.call_engine(async |engine| engine.confirm_selected(OWNER, selected, None).await)
            else {
                self.outside.lock().ledger.run(run).is_confirmed = was_confirmed;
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
                (self.was_warned(&stored), "has a warning"),
                (stored.plan.unwrap().destructions > 0, "is destructive"),
                (is_outdated, "is outdated"),
            ];
            if let Some((_, why)) = violations.iter().find(|(applies, _)| *applies) {
                self.fail(&format!("{run} was confirmed in bulk, but {why}"));
            }
        }
    }
}

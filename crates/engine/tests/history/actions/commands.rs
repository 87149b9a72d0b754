//! Commands that span workspaces: starting a change, reviewing it, and confirming what was reviewed.

use engine::{ReviewStatus, Selected};
use lifecycle::RunCause;
use lifecycle::id::ChangeId;
use store::Run;

use super::users::run_request;
use crate::OWNER;
use crate::oracle::facts::Request;
use crate::oracle::seen::SeenRun;
use crate::settings::Kind;
use crate::simulation::controls::Person;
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

    /// The command reports success for the runs that offer a discard, so none of the change's waiting plans may be applied.
    pub fn discard_change(&mut self) -> Option<()> {
        let runs = self.unfinished_runs();
        let change = runs.iter().rev().find_map(|run| run.options.change.filter(|_| !run.facts.plan_only))?;
        for run in runs.iter().rev().filter(|run| run.options.change == Some(change)) {
            if lifecycle::wire::actions(run.state, false).is_discardable {
                self.discard(run.id);
            } else if self.oracle.seen(run.id).has_waiting_plan() {
                self.outside.lock().ledger.run(run.id).is_rejected = true;
            }
        }
        let is_left = |run: &&SeenRun| run.change == Some(change) && !run.has_succeeded();
        for id in Vec::from_iter(self.oracle.seen.iter().filter(is_left).map(|run| run.id)) {
            if self.call_engine(async |engine| engine.discard_in_change(OWNER, id, None).await).is_ok() {
                self.oracle.refuse(&self.outside.lock(), id);
            } else if !self.oracle.seen(id).state.is_final() {
                self.oracle.taint_stopped(&self.outside.lock(), id, Person::Owner);
            }
        }
        self.oracle.count("discarded changes");
        Some(())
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
            let was_warned = self.shows_warning(run);
            let selected = Selected { run, token: &token, applies: None, is_explicit: false };
            let Some(stored) = self.send_confirmation(run, Person::Owner, async |engine| {
                engine.confirm_selected(OWNER, selected, None).await
            }) else {
                self.oracle.count("refused bulk confirmations");
                continue;
            };
            self.oracle.count("bulk confirmations");
            let facts = self.oracle.seen(run);
            let is_outdated = facts.cause == RunCause::Push && !facts.workspace.is_discovered() && {
                let revisions = &self.outside.lock().revisions;
                revisions.find(facts.workspace, facts.pinned.unwrap()) != revisions.current(facts.workspace)
            };
            let violations = [
                (!shown_state.waits_for_person(), "had no plan when it was reviewed"),
                (was_warned, "has a warning"),
                (stored.plan.unwrap().facts.counts.destructions > 0, "is destructive"),
                (is_outdated, "is outdated"),
            ];
            if let Some((_, why)) = violations.iter().find(|(applies, _)| *applies) {
                self.fail(&format!("{run} was confirmed in bulk, but {why}"));
            }
        }
    }
}

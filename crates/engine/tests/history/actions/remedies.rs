//! What users do about a change that went wrong: they stop it, retry it, undo it or repair a state.

use authz::Principal;
use engine::UndoPart;
use lifecycle::State;
use lifecycle::id::{ChangeId, RunId};
use lifecycle::state_edit::StateEdit;
use store::AuditEvent;

use crate::OWNER;
use crate::oracle::facts::{Request, RunFacts};
use crate::oracle::seen::SeenRun;
use crate::settings::{Kind, Workspace};
use crate::simulation::controls::Person;
use crate::world::World;

impl World {
    pub fn cancel_change(&mut self) -> Option<()> {
        let change = self
            .unfinished_runs()
            .iter()
            .rev()
            .find_map(|run| run.options.change.filter(|_| !run.facts.plan_only))?;
        self.stop_change(change);
        self.oracle.count("canceled changes");
        Some(())
    }

    /// Pending runs come first.
    fn stop_change(&mut self, change: ChangeId) {
        let mut runs = Vec::from_iter(
            self.oracle.seen.iter().filter(|run| run.change == Some(change) && !run.has_succeeded()).cloned(),
        );
        runs.sort_by_key(|run| run.state.execution().is_some());
        for run in &runs {
            let stopped = self.call_engine(async |engine| engine.stop_in_change(OWNER, run.id, None).await);
            match (stopped, self.find_run(run.id)) {
                (Ok(()), _) if run.state.is_final() => self.oracle.refuse(&self.outside.lock(), run.id),
                (Ok(()), Some(now)) if !now.has_launched_apply() => {
                    self.outside.lock().ledger.run(run.id).is_rejected = true
                }
                (Ok(()), Some(now)) if !now.state.is_final() && now.cancel.is_none() => {
                    self.fail(&format!("{} was reported as stopped, and goes on", run.id));
                }
                _ => {}
            }
        }
    }

    pub fn retry_change(&mut self) -> Option<()> {
        let has_failed = |run: &RunFacts| {
            matches!(run.state, State::PlanErrored(_) | State::ApplyErrored)
                && run.kind == Kind::Normal
                && run.commit.is_some()
        };
        let failed = Vec::from_iter(self.oracle.runs.iter().copied().filter(has_failed));
        let change = failed.iter().rev().find_map(|run| self.oracle.seen(run.id).change)?;
        let batch = ChangeId::generate();
        // Without its files, a retry has the current code like any new run.
        let mut originals = self.in_order(failed, change, false);
        originals.retain(|id| self.outside.lock().checkouts.contains_key(id) && self.find_run(*id).is_some());
        let ids = originals.clone();
        let retry = |engine: engine::Engine| async move {
            engine.retry_together(OWNER, &ids, &AuditEvent::default()).await
        };
        for (original, queued) in originals.into_iter().zip(self.request(retry).ok()?) {
            let Some((stored, run)) =
                self.find_run(original).zip(queued.ok().and_then(|id| self.find_run(id)))
            else {
                continue;
            };
            if run.options.change != Some(change) {
                self.fail(&format!("the retry of {original} is not in its change"));
            }
            let command = run.facts.cause.is_ordered().then_some(batch);
            let asked = Request {
                retries: Some(original),
                command,
                allows_empty_apply: stored.facts.allow_empty_apply,
                ..Request::default()
            };
            self.oracle.requests.insert(run.id, asked);
            self.oracle.count("retries of changes");
        }
        Some(())
    }

    pub fn undo_change(&mut self, skip: usize) -> Option<()> {
        let of_git = Vec::from_iter(
            self.oracle.runs.iter().copied().filter(|run| run.is_full() && run.commit.is_some()),
        );
        let applied =
            of_git.iter().rev().filter(|run| matches!(run.state, State::Applied | State::ApplyErrored));
        let mut changes = Vec::from_iter(applied.filter_map(|run| self.oracle.seen(run.id).change));
        changes.dedup();
        let change = *changes.get(skip)?;
        let is_open = |run: &&SeenRun| {
            run.change == Some(change) && !run.has_succeeded() && run.state != State::ApplyErrored
        };
        let open = self.oracle.seen.iter().filter(is_open).filter_map(|run| self.find_run(run.id));
        let open = Vec::from_iter(open.filter(|run| !run.facts.plan_only));
        let all = Vec::from_iter(&open);
        let undecided = self.call_engine(async |engine| engine.store().undecided_runs(&all).await.unwrap());
        let stops =
            Vec::from_iter(open.iter().filter(|run| !run.state.is_final() || undecided.contains(&run.id)));
        let part = |undone: RunId| {
            let workspace = self.ids[&self.oracle.run(undone).workspace];
            let stops = stops.iter().filter(|run| run.workspace == workspace).map(|run| run.id).collect();
            UndoPart { undoes: Some(undone), stops }
        };
        let parts = Vec::from_iter(self.in_order(of_git, change, true).into_iter().map(part));
        let stopped = Vec::from_iter(parts.iter().flat_map(|part| part.stops.clone()));
        self.undo(Person::Owner, parts)?;
        for run in stops.iter().filter(|run| stopped.contains(&run.id) && run.state.is_final()) {
            self.oracle.refuse(&self.outside.lock(), run.id);
        }
        Some(())
    }

    fn undo(&mut self, person: Person, parts: Vec<UndoPart>) -> Option<()> {
        let user = Principal::User(person.name());
        let audit = |_, _| AuditEvent::default();
        let results = self
            .request(|engine| async move { engine.undo(user, ChangeId::generate(), &parts, &audit).await });
        for result in results.ok()? {
            let is_queued = matches!(result.queued, Some(Ok(_)));
            self.oracle.count(if is_queued { "undos" } else { "workspaces left out of an undo" });
        }
        Some(())
    }

    /// Undoes the last apply of one workspace.
    pub fn undo_run(&mut self, person: Person, workspace: Workspace) -> Option<()> {
        let is_applied =
            |run: &&RunFacts| run.is_full() && run.commit.is_some() && run.state == State::Applied;
        let undone = self.oracle.runs_of(workspace).rfind(is_applied)?.id;
        self.undo(person, vec![UndoPart { undoes: Some(undone), stops: Vec::new() }])
    }

    pub fn forget(&mut self, workspace: Workspace) -> Option<()> {
        let (address, _) = self.states(workspace, 1).pop()?.instances.pop_first()?;
        let (id, edit) = (self.ids[&workspace], StateEdit::Rm { addresses: vec![address] });
        let run = self.request(|engine| async move { engine.edit_state(OWNER, id, edit).await }).ok()?;
        self.oracle.requests.insert(run.id, Request { kind: Kind::Repair, ..Request::default() });
        self.oracle.count("repairs");
        Some(())
    }

    /// For each workspace, its first run of the change if the order `is_reversed`, and otherwise its last.
    fn in_order(&self, mut runs: Vec<RunFacts>, change: ChangeId, is_reversed: bool) -> Vec<RunId> {
        runs.retain(|run| self.oracle.seen(run.id).change == Some(change));
        let all = self.ids.values().copied().collect();
        let order = self.call_engine(async |engine| match is_reversed {
            true => engine.dependents_among(&all).await,
            false => engine.dependencies_among(&all).await,
        });
        let of = |id| {
            let mut own = runs.iter().filter(|run| self.ids.get(&run.workspace) == Some(&id));
            if is_reversed { own.next() } else { own.next_back() }
        };
        order.unwrap().into_iter().filter_map(|(id, _)| Some(of(id)?.id)).collect()
    }
}

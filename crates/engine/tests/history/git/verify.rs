//! Shows the oracle what happened, during a history and at its end.

use lifecycle::State;

use super::actions::{Action, Operation};
use super::oracle::{Origin, RunFacts, Verdict, require};
use super::reports;
use super::repository::Commit;
use super::settings::Feature;
use super::world::{TICK, World};

impl World {
    pub fn verify_step(&mut self) {
        if self.is_up()
            && let Err(violation) = self.read_journal()
        {
            self.fail(&violation);
        }
    }

    fn read_journal(&mut self) -> Verdict {
        require(!self.outside.has_panicked(), "the simulation panicked")?;
        let position = self.oracle.journal_position;
        let journal =
            self.call_engine(async |engine| engine.store().journal_after(position, u32::MAX).await.unwrap());
        for entry in journal.iter().filter(|entry| entry.from.is_none()) {
            let run = self.run(entry.run);
            let (workspace, _) = self.ids.iter().find(|(_, id)| **id == run.workspace).unwrap();
            self.oracle.add_run(&self.outside.lock(), *workspace, &run);
        }
        let outside = &mut *self.outside.lock();
        journal.iter().try_for_each(|entry| self.oracle.observe(outside, entry))?;
        self.oracle.check_effects(outside)
    }

    pub fn fail(&self, violation: &str) -> ! {
        let statuses = self.outside.lock().forge.statuses.clone();
        let statuses = String::from_iter(statuses.iter().map(|status| format!("\n{status:?}")));
        panic!("{violation}\n{}{statuses}", self.oracle.trace.join("\n"));
    }

    /// Heals all faults and unblocks every run, checking the forge's reports before and after.
    pub fn recover_and_verify(&mut self) {
        self.crash_after = None;
        self.perform(&[Action::Heal, Action::Resume]).converge();
        self.count_reports();
        for _ in 0..100 {
            let unfinished = self.oracle.runs.iter().filter(|run| !run.state.is_final());
            let Some(run) = unfinished.min_by_key(|run| run.workspace) else { return };
            let operation = match run.state {
                State::Pending => Operation::Release,
                State::PolicyOverride => Operation::Override,
                _ => Operation::Confirm,
            };
            self.perform(&[Action::User(run.workspace, operation)]).converge();
        }
        self.fail("a run never ends");
    }

    /// Waits until all remaining runs need a user, and the forge's reports are accurate.
    pub fn converge(&mut self) -> &mut Self {
        let mut pauses = [1, 1, 1, 2, 4, 8, 16, 32, 1, 1, 64, 1, 1].into_iter();
        while let Err(violation) = self.check_rest() {
            let Some(ticks) = pauses.next() else { self.fail(&violation) };
            self.advance(TICK * ticks);
            self.verify_step();
        }
        self
    }

    fn check_rest(&self) -> Verdict {
        for run in self.oracle.runs.iter().filter(|run| !run.state.is_final()) {
            self.check_waiting(run).map_err(|violation| format!("{} {violation}", run.id))?;
        }
        let outside = &mut *self.outside.lock();
        require(outside.revisions.has_fetched(&outside.repository), "the last push was never fetched")?;
        for (index, revision) in outside.revisions.all.iter().enumerate() {
            let runs = self
                .oracle
                .runs
                .iter()
                .filter(|run| run.origin == Origin::Push && run.revision == Some(index))
                .count();
            require(runs == usize::from(revision.starts_run), &format!("{runs} runs for {revision:?}"))?;
        }
        for workspace in &self.oracle.triggered {
            let is_queued = self.oracle.runs_of(*workspace).any(|run| run.state == State::Pending);
            require(is_queued, &format!("{workspace:?} missed a trigger"))?;
        }
        reports::check(&self.oracle, outside)
    }

    fn check_waiting(&self, run: &RunFacts) -> Verdict {
        let stored = self.run(run.id);
        let (newer, reason) = self.call_engine(async |engine| {
            let workspace = engine.store().workspace(stored.workspace).await.unwrap();
            let readiness = engine.readiness(crate::OWNER, &[(&stored, &workspace)]).await.unwrap().remove(0);
            let upstream = readiness
                .blockers
                .iter()
                .find(|one| matches!(one, lifecycle::readiness::Blocker::Upstream { .. }));
            (readiness.newer_commit.clone(), upstream.map(ToString::to_string))
        });
        let outside = self.outside.lock();
        require(run.is_full && (run.state == State::Pending || run.state.waits_for_person()), "is stuck")?;
        if let Some((index, commit)) =
            run.revision.zip(run.commit).filter(|_| stored.options.commit.is_some())
        {
            let current = outside.revisions.after(index).last();
            match newer {
                Some(newer) => require(
                    current.is_some_and(|current| current.commits.contains(&Commit::parse(&newer))),
                    "names a wrong newer commit",
                ),
                None => require(
                    current.is_none_or(|current| {
                        !outside.repository.affects(run.workspace, commit, current.commits[0])
                    }),
                    "is not marked as outdated",
                ),
            }?;
            let gives_way = run.origin == Origin::Push
                && (run.state == State::Pending || outside.settings.has(Feature::Supersede));
            require(
                !(gives_way && outside.revisions.after(index).any(|later| later.starts_run)),
                "was not superseded",
            )?;
        }
        let first = self.oracle.runs_of(run.workspace).find(|other| other.is_full && !other.state.is_final());
        if run.state != State::Pending || first.is_some_and(|first| first.id != run.id) {
            return Ok(());
        }
        let is_unsettled = |ancestor| {
            // A successful retry of outdated code settles nothing.
            let current = outside.revisions.current(ancestor);
            let counts = |run: &&RunFacts| {
                run.is_full
                    && !(run.origin == Origin::Retry && run.has_succeeded() && run.revision != current)
            };
            self.oracle.runs_of(ancestor).rfind(counts).is_some_and(|run| !run.has_succeeded())
        };
        let may_wait = self.oracle.is_ordered(run)
            && outside.settings.ancestors(run.workspace).into_iter().any(is_unsettled);
        require(may_wait && reason.is_some(), "waits without a reason")
    }

    fn count_reports(&mut self) {
        for status in self.outside.lock().forge.statuses.values() {
            self.oracle.count(match status.description.to_lowercase() {
                text if text.contains("conflict") => "statuses: conflict",
                text if text.contains("provisional") => "statuses: provisional",
                text if text.contains("approval") => "statuses: waiting for approval",
                _ => "statuses: other",
            });
        }
    }
}

//! Shows the oracle what has happened: after each action, when the system is at rest, and at the end.

use std::fs;
use std::path::Path;

use lifecycle::evidence::{Applied, AppliedResult};
use lifecycle::id::OrganizationId;
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::slots::Pool;
use lifecycle::{RunCause, Stage, State};
use store::{AppliesFilter, JournalEntry, PageRequest, Run, Visibility};

use crate::oracle::facts::{Origin, RunFacts, Verdict, require};
use crate::oracle::{branches, drift, reports};
use crate::process::now;
use crate::settings::{Feature, Workspace};
use crate::simulation::repository::Commit;
use crate::simulation::state::{self, STATE_SECRET};
use crate::switches::Switch;
use crate::world::World;

impl World {
    pub fn verify_step(&mut self) {
        if let Err(violation) = self.check_step() {
            self.fail(&violation);
        }
    }

    fn check_step(&mut self) -> Verdict {
        require(!self.outside.has_panicked(), "the simulation panicked")?;
        let journal = if self.is_up() {
            self.read_commands()
                .and_then(|()| self.read_journal())
                .and_then(|()| self.read_pauses())
                .and_then(|()| self.check_slots())
        } else {
            Ok(())
        };
        let applying = self.applying();
        self.note_discovered_consent()?;
        let outside = &mut *self.outside.lock();
        outside.ledger.violations.first().cloned().map_or(journal, Err)?;
        outside.ledger.check_consent();
        outside.ledger.violations.first().cloned().map_or(Ok(()), Err)?;
        for id in applying {
            let has_ended = !outside.ledger.run(id).is_abandoned && self.oracle.seen(id).state.is_final();
            require(!has_ended, &format!("{id} ended while it was applying"))?;
        }
        self.oracle.check_effects(outside)
    }

    fn read_journal(&mut self) -> Verdict {
        let position = self.oracle.journal_position;
        let journal =
            self.call_engine(async |engine| engine.store().journal_after(position, u32::MAX).await.unwrap());
        for entry in journal.iter().filter(|entry| entry.from.is_none()) {
            let run = self.find_run(entry.run).unwrap();
            let explicit =
                self.ids.iter().find(|(_, id)| **id == run.workspace).map(|(workspace, _)| *workspace);
            let workspace = explicit.unwrap_or_else(|| {
                let stored =
                    self.call_engine(async |engine| engine.store().workspace(run.workspace).await.unwrap());
                Workspace::discovered_as(&stored.name)
            });
            let outside = &mut *self.outside.lock();
            self.oracle.see_run(outside, workspace, &run);
            explicit.map_or(Ok(()), |workspace| self.oracle.add_run(outside, workspace, &run))?;
        }
        for entry in &journal {
            let outside = &*self.outside.lock();
            self.oracle.observe(outside, entry).and_then(|()| self.oracle.see_transition(outside, entry))?;
        }
        // The runs of a proposed workspace are deleted with it.
        let proposed = self
            .oracle
            .unfinished()
            .filter(|run| run.workspace.is_discovered() && run.cause == RunCause::PullRequest);
        let deleted = Vec::from_iter(proposed.map(|run| run.id).filter(|id| self.find_run(*id).is_none()));
        self.oracle.seen.retain(|run| !deleted.contains(&run.id));
        let (_, waiting) = self.call_engine(async |engine| engine.slot_counts());
        self.oracle.expose_runs(&self.outside.lock(), (waiting > 0).then_some(Switch::FewSlots), now());
        self.check_turns(&journal)
    }

    fn check_turns(&mut self, journal: &[JournalEntry]) -> Verdict {
        if !self.has(Feature::FewSlots) {
            return Ok(());
        }
        let runs = self.call_engine(async |engine| {
            let waits = |run: &Run| {
                let usage = engine.slot_facts(run.id);
                usage.waits && usage.pool == Pool::Terraform
            };
            let runs = engine.store().non_final_runs().await.unwrap();
            Vec::from_iter(runs.iter().map(|run| (run.clone(), waits(run))))
        });
        let turns = self.oracle.fairness.observe(&runs, journal)?;
        (0..turns).for_each(|_| self.oracle.count("turns for a slot"));
        Ok(())
    }

    /// How many runs hold a slot, or queue for one.
    fn slots_in_use(&self) -> usize {
        let (held, waiting) = self.call_engine(async |engine| engine.slot_counts());
        held + waiting
    }

    fn check_slots(&self) -> Verdict {
        let in_use = self.slots_in_use();
        if in_use <= self.oracle.unfinished().filter(|run| run.state.execution().is_some()).count() {
            return Ok(());
        }
        let is_entitled =
            |(run, readiness): &(Run, Readiness)| readiness.may_take_slot() && !run.state.waits_for_person();
        require(
            in_use <= self.readiness().into_iter().filter(is_entitled).count(),
            "a blocked run takes a slot",
        )
    }

    /// Whether the workspace is neither locked nor held.
    fn is_free(&self, workspace: Workspace) -> bool {
        let is_held = self.outside.lock().settings.workspaces[&workspace].is_held;
        !is_held && self.read_workspace(workspace).lock.is_none()
    }

    /// Checks that all remaining runs need a user, and that every report is accurate.
    pub fn check_rest(&self) -> Verdict {
        self.check_discovered_workspaces()?;
        for (stored, readiness) in self.readiness() {
            self.check_progress(&stored, &readiness)
                .map_err(|violation| format!("{} {violation}", stored.id))?;
            if !self.ids.values().any(|id| *id == stored.workspace) {
                continue;
            }
            let run = self.oracle.run(stored.id);
            let newer = stored.options.commit.as_ref().map(|_| readiness.newer_commit.as_deref());
            newer
                .map_or(Ok(()), |newer| self.check_outdated(&run, newer))
                .and_then(|()| self.check_waiting(&run, &readiness))
                .map_err(|violation| format!("{} {violation}", run.id))?;
        }
        require(self.slots_in_use() == 0, "a slot is in use, although every run waits")?;
        self.check_drift()?;
        self.check_evidence()?;
        self.check_replies()?;
        if !self.watches_git() {
            return Ok(());
        }
        let has_pull_requests = self.outside.lock().forge.pull_requests.iter().any(|pull| pull.is_open);
        let states = self.ids.keys().filter(|_| has_pull_requests);
        let states = states.filter_map(|one| Some((*one, self.states(*one, 1).pop()?))).collect();
        for workspace in self.ids.keys() {
            let shows_cause = !self.pause_of(self.ids[workspace]).is_empty()
                || self.read_workspace(*workspace).hold_reason().is_some();
            self.oracle.check_branch(&self.outside.lock(), *workspace, shows_cause)?;
            let is_on_trust = self.oracle.pauses.taken_on_trust.contains(workspace);
            if self.is_up_to_date(*workspace) && !is_on_trust && !self.has(Feature::LocalBackend) {
                let state = self.states(*workspace, 1).pop().unwrap_or_default();
                branches::check_up_to_date(&self.outside.lock(), *workspace, &state)?;
            }
        }
        let outside = &mut *self.outside.lock();
        require(outside.revisions.has_fetched(&outside.repository), "the last push was never fetched")?;
        for (index, revision) in outside.revisions.all.iter().enumerate() {
            let is_its_run = |run: &&RunFacts| run.origin == Origin::Push && run.revision == Some(index);
            let runs = self.oracle.runs.iter().filter(is_its_run).count();
            require(runs == usize::from(revision.starts_run), &format!("{runs} runs for {revision:?}"))?;
        }
        for workspace in &self.oracle.triggered {
            let is_queued = self.oracle.runs_of(*workspace).any(|run| run.state == State::Pending);
            require(is_queued, &format!("{workspace:?} missed a trigger"))?;
        }
        self.oracle.check_replacements()?;
        reports::check(&self.oracle, outside, &states)
    }

    /// The record of what was applied, newest first.
    pub fn evidence(&self) -> Vec<Applied> {
        let filter = AppliesFilter {
            organization: OrganizationId::CONFIG_FILE,
            visible: Visibility::All,
            workspaces: None,
            since: None,
            until: None,
            before: None,
        };
        self.call_engine(async |engine| engine.store().applies(&filter, u32::MAX).await.unwrap().applies)
    }

    /// Exactly the runs whose apply was launched are recorded, with their result.
    fn check_evidence(&self) -> Verdict {
        let ids = Vec::from_iter(self.oracle.seen.iter().map(|run| run.id));
        let runs = self.call_engine(async |engine| engine.store().runs_with(&ids).await.unwrap());
        let evidence = self.evidence();
        runs.values().try_for_each(|run| {
            let recorded = evidence.iter().find(|one| one.id == run.id.to_string()).map(|one| one.result);
            let expected = run.has_launched_apply().then(|| AppliedResult::of(run.state));
            require(recorded == expected, &format!("{} is recorded as {recorded:?}", run.id))
        })
    }

    fn check_drift(&self) -> Verdict {
        if !self.has(Feature::DriftChecks) {
            return Ok(());
        }
        let assessments =
            self.call_engine(async |engine| watcher::Watcher::new(engine).assessments(None).await.unwrap());
        self.ids.iter().try_for_each(|(workspace, id)| {
            let is_free = self.is_free(*workspace);
            drift::check(&self.oracle, &self.outside.lock(), *workspace, is_free, assessments.get(id))
        })
    }

    /// `newer` is the commit that the run names as newer than its own.
    fn check_outdated(&self, run: &RunFacts, newer: Option<&str>) -> Verdict {
        let Some((index, commit)) = run.revision.zip(run.commit).filter(|_| run.is_full() && !run.is_undo)
        else {
            return Ok(());
        };
        let outside = self.outside.lock();
        let current = outside.revisions.after(index).last();
        match newer {
            Some(newer) => require(
                current.is_some_and(|current| current.commits.contains(&Commit::parse(newer))),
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
            && (run.state == State::Pending
                || run.state.waits_for_person() && outside.settings.has(Feature::Supersede));
        require(!(gives_way && outside.revisions.is_superseded(index)), "was not superseded")
    }

    /// Checks that a run needs a user, or names what it waits for.
    fn check_progress(&self, run: &Run, readiness: &Readiness) -> Verdict {
        require(readiness.ending.is_none(), "can never continue, but has not ended")?;
        let is_frozen = !self.outside.lock().settings.controls.freezes(now()).is_empty();
        let names_freeze = readiness.blockers.iter().any(|blocker| matches!(blocker, Blocker::Freeze(_)));
        require(is_frozen || !names_freeze, "waits for a freeze that has ended")?;
        let needs_user = run.state == State::PolicyOverride
            || run.state.waits_for_person() && !readiness.confirmations.is_empty();
        let names_undo =
            readiness.blockers.iter().any(|blocker| matches!(blocker, Blocker::DownstreamUndo(..)));
        let may_wait = self.oracle.may_wait_for_undo(&self.outside.lock().settings, self.oracle.seen(run.id));
        require(may_wait || !names_undo, "waits for an undo that has succeeded")?;
        require(needs_user || !readiness.blockers.is_empty(), "has no blocker, but does not start")
    }

    fn check_waiting(&self, run: &RunFacts, readiness: &Readiness) -> Verdict {
        if self.oracle.seen(run.id).has_waiting_plan() {
            let outside = &*self.outside.lock();
            let is_outdated = self.oracle.has_outdated_inputs(outside, run, now());
            require(!is_outdated, "can be confirmed although outputs that it read have changed")?;
            return self.oracle.check_dependents(outside, run, &readiness.dependents);
        }
        if self.outside.lock().settings.workspaces[&run.workspace].is_held {
            return Ok(());
        }
        require(run.is_queued() && run.state == State::Pending, "is stuck")?;
        // A confirmed saved plan goes ahead of the pending runs.
        let queued = self.oracle.runs_of(run.workspace).filter(|other| other.is_queued());
        let first = queued.min_by_key(|other| other.state == State::Pending);
        if first.is_some_and(|first| first.id != run.id) || !self.is_free(run.workspace) {
            return Ok(());
        }
        let may_wait = self.oracle.may_wait(&self.outside.lock(), run);
        require(may_wait && readiness.is_releasable(), "waits without a reason")
    }

    /// The workspace's newest stored states, newest first.
    pub fn states(&self, workspace: Workspace, limit: u32) -> Vec<state::State> {
        self.call_engine(async |engine| {
            let (store, mut states) = (engine.store(), Vec::new());
            let versions =
                store.state_versions(self.ids[&workspace], PageRequest::first(limit)).await.unwrap();
            for version in versions.items {
                states.push(state::State::parse(&store.blobs().read(version.digest).await.unwrap()));
            }
            states
        })
    }

    pub fn verify_states(&self) {
        let disks = std::cell::LazyCell::new(|| {
            String::from_iter(self.hosts.iter().map(|host| contents(&host.machine.directory)))
        });
        for workspace in self.ids.keys() {
            let objects = Vec::from_iter(
                (self.outside.lock().ledger.objects_of(*workspace))
                    .map(|(id, object)| (id.clone(), object.must_be_recoverable, object.was_forgotten)),
            );
            let newest_first = if objects.is_empty() { Vec::new() } else { self.states(*workspace, 100) };
            for (id, must_be_recoverable, was_forgotten) in objects {
                let age = newest_first.iter().position(|state| state.has(&id));
                if must_be_recoverable && age.is_none() && !disks.contains(&format!("\"id\":\"{id}\"")) {
                    self.fail(&format!("no state has {id}"));
                }
                if age > Some(0) && !was_forgotten {
                    self.fail(&format!("a state without {id} replaced one with it"));
                }
            }
        }
    }

    pub fn verify_logs(&self) {
        let mut applied = Vec::from_iter(self.oracle.seen.iter().map(|run| run.id));
        applied.retain(|id| self.outside.lock().ledger.run(*id).applied_in.is_some());
        let runs = self.call_engine(async |engine| engine.store().runs_with(&applied).await.unwrap());
        for run in runs.values() {
            let log = self.call_engine(async |engine| engine.open_log(run, Stage::Apply).await.unwrap());
            let text = log.map(|log| log.read(0, 1 << 20).unwrap()).unwrap_or_default();
            if String::from_utf8_lossy(&text).contains(STATE_SECRET) {
                self.fail(&format!("the log of {} shows a state", run.id));
            }
        }
    }
}

/// The text of all files below `path`, except the database's.
fn contents(path: &Path) -> String {
    if path.is_symlink() || path.to_string_lossy().contains("signalbox.db") {
        return String::new();
    }
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| contents(&entry.unwrap().path())).collect(),
        Err(_) => fs::read_to_string(path).unwrap_or_default(),
    }
}

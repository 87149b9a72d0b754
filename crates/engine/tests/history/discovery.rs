//! Users' actions on discovered workspaces, and the checks of them.

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::{RunCause, State};

use crate::OWNER;
use crate::actions::run_request;
use crate::oracle::facts::{Request, Verdict, require};
use crate::oracle::seen::SeenRun;
use crate::settings::{DISCOVERED, Feature, Kind, Workspace};
use crate::simulation::outside::Outside;
use crate::simulation::repository::File;
use crate::world::World;

impl World {
    pub fn confirm_discovered(&mut self, with_destroys: bool) -> Option<()> {
        let waiting = self.oracle.unfinished().filter(|run| {
            run.workspace.is_discovered()
                && run.state.waits_for_person()
                && (with_destroys || !run.is_destroy)
        });
        let waiting = Vec::from_iter(waiting.map(|run| run.id));
        waiting.iter().for_each(|run| self.confirm(*run));
        waiting.first().map(drop)
    }

    /// Starts each run again that failed or was stopped. Afterwards, the infrastructure must be what the branch declares.
    pub fn repair_discovered(&mut self) {
        if !self.has(Feature::Discovery) {
            return;
        }
        self.outside.lock().failing.clear();
        let stored = self.call_engine(async |engine| engine.store().workspaces().await.unwrap());
        for workspace in DISCOVERED {
            let last = self.oracle.seen_in(workspace).rfind(|run| run.cause != RunCause::PullRequest);
            let has_failed = |run: &&SeenRun| {
                run.is_stopped || matches!(run.state, State::PlanErrored(_) | State::ApplyErrored)
            };
            let found = stored.iter().find(|one| one.name.ends_with(workspace.name()));
            if let Some((_, found)) = last.filter(has_failed).zip(found) {
                let kind = if found.removed_at.is_some() { Kind::Destroy } else { Kind::Normal };
                let (id, request) = (found.id, run_request(Request { kind, ..Request::default() }));
                let queued =
                    self.request(|engine| async move { engine.queue_run(OWNER, id, &request).await });
                self.oracle.trace.push(format!("start {workspace:?} again: {:?}", queued.map(|run| run.id)));
                self.settle();
                self.verify_step();
                self.converge().finish_runs();
            }
        }
        if let Err(violation) = self.check_infrastructure() {
            self.fail(&violation);
        }
    }

    /// The directory of each workspace of the branch.
    pub fn discovered(&self) -> BTreeMap<Workspace, Workspace> {
        self.with_presence(false)
    }

    fn with_presence(&self, is_proposed: bool) -> BTreeMap<Workspace, Workspace> {
        let config = self.call_engine(async |engine| engine.config());
        let all = config.workspaces.values();
        all.filter(|one| one.discovery.as_ref().is_some_and(|found| found.is_proposed == is_proposed))
            .map(|one| {
                (Workspace::discovered_as(&one.name), Workspace::discovered_as(&one.working_directory))
            })
            .collect()
    }

    /// Tells the ledger that discovered workspaces have auto-apply.
    pub fn note_discovered_consent(&self) -> Verdict {
        let Outside { ledger, checkouts, repository, .. } = &mut *self.outside.lock();
        let applied = ledger
            .runs
            .iter_mut()
            .filter(|(_, record)| record.applied_in.is_some_and(Workspace::is_discovered));
        for (run, record) in applied {
            let proposal = repository.get(checkouts[run].code.commit().unwrap()).proposal;
            require(proposal.is_none(), "unmerged code was applied")?;
            record.was_queued_with_auto_apply = true;
        }
        Ok(())
    }

    /// Checks that the workspaces equal the roots.
    pub fn check_discovered_workspaces(&self) -> Verdict {
        if !self.has(Feature::Discovery) {
            return Ok(());
        }
        let status =
            self.call_engine(async |engine| watcher::Watcher::new(engine).discovery_status()).remove(0);
        let (present, proposed) = (self.discovered(), self.with_presence(true));
        self.check_repeats(&present)?;
        let Outside { repository, forge, .. } = &*self.outside.lock();
        require(status.commit == Some(repository.main.hash()), "the last push was never searched")?;
        let refused = status.conflicts.iter().map(|note| Workspace::discovered_as(&note.directory));
        let mut covered = Vec::from_iter(present.values().copied().chain(refused));
        covered.sort();
        let roots = Vec::from_iter(repository.directories(repository.main));
        require(covered == roots, &format!("the workspaces do not equal the roots: {present:?} {roots:?}"))?;
        // A merged pull request keeps its workspace for some minutes, in case git is behind the forge.
        let pulls = forge.pull_requests.iter().filter(|pull| pull.is_open || pull.merged.is_some());
        let wanted = BTreeSet::from_iter(pulls.flat_map(|pull| repository.directories(pull.head())));
        require(
            proposed.values().all(|one| wanted.contains(one)),
            "a closed pull request left its workspace",
        )?;
        let is_destroyed =
            self.oracle.unfinished().any(|run| run.is_destroy && present.contains_key(&run.workspace));
        require(!is_destroyed, "an existing root has a destroy run")
    }

    /// Checks that no workspace's last run was ended in order to be repeated.
    fn check_repeats(&self, present: &BTreeMap<Workspace, Workspace>) -> Verdict {
        let last = |workspace| self.oracle.seen_in(workspace).rfind(|run| run.cause != RunCause::PullRequest);
        let mut needed = DISCOVERED.into_iter().filter_map(last).filter(|run| {
            matches!(run.state, State::Discarded(_) | State::Canceled(_))
                && run.is_destroy != present.contains_key(&run.workspace)
        });
        let is_due = needed
            .any(|run| self.find_run(run.id).is_some_and(|run| run.approvals().repeated_because.is_some()));
        require(!is_due || self.outside.lock().ledger.is_disturbed, "a plan was not repeated")
    }

    fn check_infrastructure(&self) -> Verdict {
        let present = self.discovered();
        let status =
            self.call_engine(async |engine| watcher::Watcher::new(engine).discovery_status()).remove(0);
        let Outside { repository, ledger, .. } = &*self.outside.lock();
        if ledger.is_disturbed {
            return Ok(());
        }
        for (workspace, directory) in &present {
            let declared = repository.get(repository.main).files.get(&(*directory, File::A));
            let is_applied = ledger.resources(*workspace).get("t.a") == declared;
            require(is_applied, &format!("a root was never applied: {workspace:?}"))?;
        }
        let mut owners = ledger.objects.values().map(|object| object.workspace);
        let is_orphaned = owners.any(|one| one.is_discovered() && !present.contains_key(&one));
        require(!is_orphaned || !status.conflicts.is_empty(), "a deleted root was never destroyed")
    }
}

//! Users' actions on discovered workspaces, and the checks of them. A [`Workspace`] is both a directory and the end of a name.

use std::collections::{BTreeMap, BTreeSet};

use engine::RunAction;
use store::Run;

use crate::OWNER;
use crate::oracle::facts::{Verdict, require};
use crate::settings::{FULL_CREDENTIALS, Feature, Workspace};
use crate::simulation::forge::Author;
use crate::simulation::outside::Outside;
use crate::simulation::repository::File;
use crate::world::World;

impl World {
    pub fn confirm_discovered(&mut self, with_destroys: bool) -> Option<()> {
        let is_chosen = |run: &Run| run.state.waits_for_person() && (with_destroys || !is_destroy(run));
        let waiting = Vec::from_iter(self.unfinished_runs().into_iter().filter(is_chosen));
        for run in &waiting {
            self.outside.lock().ledger.run(run.id).is_confirmed = true;
            match self.call_engine(async |engine| engine.act(OWNER, run.id, RunAction::Apply, None).await) {
                Ok(_) if is_destroy(run) => self.oracle.count("confirmed destroys of deleted roots"),
                Ok(_) => self.oracle.count("confirmed plans of discovered roots"),
                Err(_) => self.outside.lock().ledger.retract_confirmation(run.id),
            }
        }
        waiting.first().map(drop)
    }

    /// Confirms everything. Afterwards, the infrastructure must be what the branch declares.
    pub fn finish_discovered_runs(&mut self) {
        if !self.has(Feature::Discovery) {
            return;
        }
        for _ in 0..20 {
            if self.confirm_discovered(true).is_none() {
                break;
            }
            self.settle();
            self.verify_step();
            self.converge();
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

    pub fn check_discovered_runs(&self) -> Verdict {
        let Outside { ledger, checkouts, repository, executed, forge, .. } = &mut *self.outside.lock();
        let proposal = |run| repository.get(checkouts[run].code.commit().unwrap()).proposal;
        for (run, credentials) in executed.iter() {
            let Some(head) = proposal(run) else { continue };
            require(credentials != FULL_CREDENTIALS, "unmerged code got the full credentials")?;
            let pull = forge.pull_requests.iter().find(|pull| pull.heads.contains(&head));
            require(pull.is_some_and(|pull| pull.author != Author::Fork), "untrusted code was executed")?;
        }
        let confirmed = ledger.runs.values().filter(|record| record.is_confirmed);
        let established = BTreeSet::from_iter(confirmed.filter_map(|record| record.applied_in));
        for (run, record) in ledger.runs.iter_mut() {
            let Some(workspace) = record.applied_in else { continue };
            require(proposal(run).is_none(), "unmerged code was applied")?;
            // The first apply of a workspace needs a confirmation.
            record.was_queued_with_auto_apply = established.contains(&workspace);
        }
        ledger.check_consent();
        ledger.violations.first().cloned().map_or(Ok(()), Err)
    }

    /// Checks that the workspaces equal the roots, and that every remaining run needs a user.
    pub fn check_discovered_workspaces(&self) -> Verdict {
        let status =
            self.call_engine(async |engine| watcher::Watcher::new(engine).discovery_status()).remove(0);
        let (present, proposed, runs) = (self.discovered(), self.with_presence(true), self.unfinished_runs());
        let names = self.call_engine(async |engine| engine.store().workspaces().await.unwrap());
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
        for run in &runs {
            let is_waiting = |other: &Run| other.workspace == run.workspace && other.state.waits_for_person();
            require(runs.iter().any(is_waiting), &format!("{} is stuck", run.id))?;
            let name = &names.iter().find(|one| one.id == run.workspace).unwrap().name;
            let exists = present.contains_key(&Workspace::discovered_as(name));
            require(!(is_destroy(run) && exists), "an existing root has a destroy run")?;
        }
        Ok(())
    }

    fn check_infrastructure(&self) -> Verdict {
        let present = self.discovered();
        let status =
            self.call_engine(async |engine| watcher::Watcher::new(engine).discovery_status()).remove(0);
        let Outside { repository, ledger, .. } = &*self.outside.lock();
        for (workspace, directory) in &present {
            let declared = repository.get(repository.main).files.get(&(*directory, File::A));
            let is_applied = ledger.resources(*workspace).get("t.a") == declared;
            require(is_applied, &format!("a root was never applied: {workspace:?}"))?;
        }
        let is_orphaned = ledger.objects.values().any(|object| !present.contains_key(&object.workspace));
        require(!is_orphaned || !status.conflicts.is_empty(), "a deleted root was never destroyed")
    }
}

const fn is_destroy(run: &Run) -> bool {
    run.facts.destroy
}

//! Faults of processes and machines, and the recovery from disasters.

use std::fs::{self, File};

use engine::Recovery;
use lifecycle::State;
use store::{Change, Storage, Store};

use super::kinds::Target;
use crate::oracle::facts::Oracle;
use crate::process::{Process, now};
use crate::settings::{Feature, Workspace};
use crate::world::{DAEMON, Host, Snapshot, World};

impl World {
    pub fn host(&self, target: Target) -> usize {
        let last = self.hosts.len() - 1;
        match target {
            Target::Worker => {
                self.hosts.iter().position(|host| !host.machine.applying().is_empty()).unwrap_or(last)
            }
            Target::Daemon => DAEMON,
            Target::FirstAgent => last.min(1),
        }
    }

    pub fn heal(&mut self) -> Option<()> {
        let had_outage = self.outside.lock().forge.outage.take().is_some();
        let needs_time = self.hosts.len() > 1
            || self.has(Feature::GradualApplies)
            || self.hosts[DAEMON].machine.fault().is_some();
        if !had_outage && !needs_time && self.is_up() {
            return None;
        }
        if had_outage {
            self.notify();
        }
        for host in 0..self.hosts.len() {
            self.hosts[host].machine.set_fault(None);
            self.start(host);
        }
        if needs_time {
            self.tick();
        }
        Some(())
    }

    pub fn restart(&mut self, host: usize) {
        self.oracle.count("process kills");
        self.kill(host);
        self.start(host);
    }

    pub fn reboot(&mut self, host: usize) {
        self.disturb();
        self.kill(host);
        self.hosts[host].machine.lose_power();
        self.start(host);
    }

    fn replace_machine(&mut self, host: usize) {
        self.disturb();
        self.kill(host);
        fs::remove_dir_all(&self.hosts[host].machine.directory).unwrap();
        self.hosts[host].machine = self.new_machine();
    }

    pub fn lose_agent(&mut self) -> Option<()> {
        let host @ 1.. = self.host(Target::Worker) else { return None };
        let (machine, has_backend) = (self.hosts[host].machine.number, self.has(Feature::LocalBackend));
        for object in self.outside.lock().ledger.objects.values_mut().filter(|one| one.machine == machine) {
            object.must_be_recoverable &= object.connected_ticks >= 2 && !has_backend;
        }
        self.oracle.count("lost agents");
        self.replace_machine(host);
        self.start(host);
        Some(())
    }

    pub fn copy_agent(&mut self) -> Option<()> {
        let host @ 1.. = self.host(Target::Worker) else { return None };
        let (original, machine) = (self.hosts[host].machine.data_dir(), self.new_machine());
        let claims = fs::read_dir(original.join("jobs")).unwrap().map(|claim| claim.unwrap().path());
        for file in claims.chain([original.join("agent.key")]) {
            let copy = machine.data_dir().join(file.strip_prefix(&original).unwrap());
            runner::run_files::replace(&copy, &fs::read(&file).unwrap()).unwrap();
        }
        self.disturb();
        self.hosts.push(Host { machine, process: None });
        self.start(self.hosts.len() - 1);
        Some(())
    }

    pub fn rewind_backend(&mut self, workspace: Workspace) -> Option<()> {
        let machine = &self.hosts[self.host(Target::Worker)].machine;
        // Signalbox knows a backend's serial only after a successful apply.
        let is_settled = self.oracle.runs_of(workspace).next_back()?.state == State::Applied
            && self.oracle.runs_of(workspace).all(|run| run.state.is_final());
        (is_settled && machine.applying().is_empty()).then_some(())?;
        let state = machine.backend_file(workspace);
        fs::copy(state.with_extension("first"), state).ok()?;
        self.disturb();
        self.outside.lock().ledger.objects_of(workspace).for_each(|(_, one)| one.must_be_recoverable = false);
        Some(())
    }

    pub fn back_up(&mut self) {
        let storage = Storage::local(self.hosts[DAEMON].machine.data_dir(), &Default::default());
        let (archive, scratch) = (
            File::create(self.root.path().join("backup")).unwrap(),
            tempfile::tempdir_in(&self.root).unwrap(),
        );
        let backup =
            Process::new().run(Box::pin(store::back_up(&storage, archive, scratch.path(), "test"))).unwrap();
        assert_eq!(backup.contents.problems, []);
        let outside = self.outside.lock();
        let (revisions, forge) = (outside.revisions.clone(), outside.forge.clone());
        let freezes = outside.settings.controls.started.clone();
        self.backup = Some(Snapshot { at: now(), oracle: self.oracle.clone(), revisions, forge, freezes });
    }

    pub fn interrupt_adoption(&mut self) {
        self.disturb();
        self.kill(DAEMON);
        let locked = Process::new().run(Box::pin(async {
            let store = Store::open(self.hosts[DAEMON].machine.data_dir()).await.unwrap();
            let mut changes = store.changes();
            // Every workspace is paused before one is locked.
            let pauses = store.workspaces().await.unwrap().len();
            let first_lock = async {
                for _ in 0..=pauses {
                    while !matches!(changes.recv().await, Ok(Change::Workspace { .. })) {}
                }
            };
            tokio::select! {
                biased;
                () = first_lock => {}
                ended = engine::cancel_unfinished_runs(&store, Recovery::Adoption, now()) => drop(ended.unwrap()),
            }
            let mut locked = Vec::new();
            for (workspace, id) in &self.ids {
                locked.extend(store.workspace(*id).await.unwrap().lock.map(|_| *workspace));
            }
            store.close().await;
            locked
        }));
        self.outside.lock().ledger.locked = locked.into_iter().collect();
    }

    pub fn restore(&mut self) -> Option<()> {
        let snapshot = self.backup.clone()?;
        let archive = File::open(self.root.path().join("backup")).unwrap();
        self.replace_machine(DAEMON);
        let data_dir = self.hosts[DAEMON].machine.data_dir();
        Process::new().run(Box::pin(async {
            let restoring = store::restore(archive, &data_dir, &Default::default()).await.unwrap();
            let store = Store::open(restoring.path()).await.unwrap();
            engine::cancel_unfinished_runs(&store, Recovery::Restore(snapshot.at), now()).await.unwrap();
            store.close().await;
            assert_eq!(restoring.finish().unwrap().1, []);
        }));
        self.forget_since(snapshot);
        self.oracle.count("restores");
        self.start(DAEMON);
        self.read_ids();
        Some(())
    }

    /// The daemon cannot know what it did or reported after the backup. Only the ledger remembers.
    fn forget_since(&mut self, Snapshot { oracle, revisions, forge, freezes, .. }: Snapshot) {
        let Oracle { trace, counts, .. } = std::mem::take(&mut self.oracle);
        self.oracle = Oracle { trace, counts, ..oracle };
        // The states of running applies are the only ones that certainly survive.
        let applying = self.applying();
        let outside = &mut *self.outside.lock();
        for object in outside.ledger.objects.values_mut() {
            object.must_be_recoverable &= applying.contains(&object.run);
            object.connected_ticks = 0;
        }
        outside.ledger.runs.values_mut().for_each(|record| record.is_abandoned = true);
        outside.settings.controls.started = freezes;
        outside.forge.was_restored = true;
        (outside.revisions, outside.forge.statuses) = (revisions, forge.statuses);
    }
}

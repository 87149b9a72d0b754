//! One daemon, its agents and their machines, and the clock that moves them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use config::Config;
use engine::Engine;
use lifecycle::State;
use lifecycle::id::{OrganizationId, RunId, WorkspaceId};
use lifecycle::readiness::Readiness;
use runner::MachineSettings;
use store::Run;
use tempfile::TempDir;

use crate::oracle::facts::Oracle;
use crate::oracle::ledger::Ledger;
use crate::oracle::revisions::Revisions;
use crate::pauses::warns_of_state;
use crate::process::{Process, advance_now, are_idle, lock_tests, now, wait_for_other_threads};
use crate::settings::{Feature, POOL_TOKEN, Settings, Setup, Source, Workspace};
use crate::simulation::forge::Forge;
use crate::simulation::machine::{Fault, Machine};
use crate::simulation::network::{Address, Link};
use crate::simulation::outside::Shared;
use crate::{OWNER, install};

/// The index of the daemon's host. The others are agents.
pub const DAEMON: usize = 0;
/// A gradual apply changes one resource per tick.
pub const TICK: Duration = Duration::from_secs(5);
/// Longer than the pauses between the daemon's fetches, its reports, and its looks at schedules.
pub const PAUSE: Duration = Duration::from_millis(1010);

pub struct Host {
    pub machine: Arc<Machine>,
    pub process: Option<Process>,
}

/// What the daemon knew and had reported when it was backed up.
#[derive(Clone)]
pub struct Snapshot {
    pub at: jiff::Timestamp,
    pub oracle: Oracle,
    pub revisions: Revisions,
    pub forge: Forge,
    pub freezes: BTreeSet<String>,
}

pub struct World {
    pub outside: Shared,
    pub oracle: Oracle,
    pub hosts: Vec<Host>,
    pub ids: BTreeMap<Workspace, WorkspaceId>,
    /// A host whose process crashes and restarts after it has been woken this often.
    pub crash_after: Option<(usize, u32)>,
    pub backup: Option<Snapshot>,
    address: Address,
    machines: usize,
    pub root: TempDir,
    _alone: MutexGuard<'static, ()>,
}

impl World {
    pub fn new(setup: Setup) -> Self {
        let agents = setup.agents;
        let mut world = Self {
            _alone: lock_tests(),
            outside: Shared::new(Settings::new(setup, now())),
            oracle: Oracle::default(),
            hosts: Vec::new(),
            ids: BTreeMap::new(),
            crash_after: None,
            backup: None,
            address: Address::default(),
            machines: 0,
            root: install::root(),
        };
        if agents > 0 && world.has(Feature::LocalBackend) {
            world.disturb();
        }
        std::fs::create_dir(world.root.path().join("policies")).unwrap();
        for directory in Source::directories(Workspace::Local) {
            std::fs::create_dir_all(world.root.path().join(directory)).unwrap();
        }
        for host in 0..=agents {
            let machine = world.new_machine();
            if host == DAEMON {
                install::create_database(&machine.data_dir());
            }
            world.hosts.push(Host { machine, process: None });
            world.start(host);
        }
        world.read_ids();
        world.settle();
        world.let_git_catch_up();
        world
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.outside.lock().settings.has(feature)
    }

    pub fn watches_git(&self) -> bool {
        self.outside.lock().settings.watches_git()
    }

    /// Notes that states may no longer match the infrastructure.
    pub fn disturb(&self) {
        self.outside.lock().ledger.is_disturbed = true;
    }

    pub fn new_machine(&mut self) -> Arc<Machine> {
        self.machines += 1;
        Arc::new(Machine::new(self.machines, self.root.path(), self.outside.clone()))
    }

    pub fn config(&self) -> Arc<Config> {
        self.outside.lock().settings.config(self.root.path(), &self.hosts[DAEMON].machine.data_dir())
    }

    pub fn read_ids(&mut self) {
        let stored = self.call_engine(async |engine| engine.store().workspaces().await.unwrap());
        let settings = &self.outside.lock().settings;
        for workspace in settings.workspaces.keys() {
            let found = stored.iter().find(|one| one.name == settings.name(*workspace));
            self.ids.extend(found.map(|found| (*workspace, found.id)));
        }
    }

    pub fn is_up(&self) -> bool {
        self.hosts[DAEMON].process.is_some()
    }

    pub fn applying(&self) -> Vec<RunId> {
        self.hosts.iter().flat_map(|host| host.machine.applying()).collect()
    }

    /// Whether an agent has a job, or a result to deliver.
    pub fn has_claims(&self) -> bool {
        self.hosts.iter().any(|host| {
            std::fs::read_dir(host.machine.data_dir().join("jobs")).is_ok_and(|claims| claims.count() > 0)
        })
    }

    /// Whether a stage is in progress, or waits for a machine.
    pub fn has_work(&self) -> bool {
        let settings = &self.outside.lock().settings;
        let is_frozen = !settings.controls.freezes(now()).is_empty();
        self.oracle.unfinished().any(|run| {
            let is_held = settings.workspaces.get(&run.workspace).is_some_and(|block| block.is_held)
                || is_frozen && run.has_waiting_plan()
                || self.oracle.may_wait_for_undo(settings, run);
            let may_work = !run.state.waits_for_person() && run.state != State::Pending;
            run.state.execution().is_some() || may_work && !is_held
        })
    }

    /// Starts the host's process, unless it is running.
    pub fn start(&mut self, index: usize) {
        let Host { machine, process: None } = &self.hosts[index] else { return };
        let (process, executor, data_dir) = (Process::new(), machine.clone(), machine.data_dir());
        let outside = self.outside.clone();
        if index == DAEMON {
            let engine =
                install::start_daemon(&process, self.root.path(), self.config(), executor, Arc::new(outside));
            *self.address.lock().unwrap() = Some((process.handle().clone(), engine));
            // A restart forgets whose turn it is.
            self.oracle.fairness = Default::default();
        } else {
            install::skip_reserve(&data_dir);
            let link =
                Link { machine: machine.clone(), address: self.address.clone(), lost: Mutex::default() };
            let options = agent::Options {
                connection: agent::Connection::Custom(Arc::new(link)),
                token: POOL_TOKEN.to_owned(),
                name: format!("machine-{}", machine.number),
                slots: 1,
                machine: MachineSettings {
                    isolation: false,
                    writable_paths: Vec::new(),
                    pass_env: Vec::new(),
                    hidden: Vec::new(),
                    sources: std::collections::BTreeSet::new(),
                    config_directory: None,
                    provider_cache_bytes: None,
                },
                executor,
                data_dir,
                program: "/bin/false".into(),
                host: install::host(self.root.path()),
            };
            process.handle().spawn(async move {
                let exit = agent::run(options, tokio::sync::mpsc::channel(1).1).await;
                outside.lock().ledger.violations.push(format!("an agent exited: {exit:?}"));
            });
            process.run(async {});
        }
        self.hosts[index].process = Some(process);
    }

    pub fn kill(&mut self, host: usize) {
        let Some(process) = self.hosts[host].process.take() else { return };
        if host == DAEMON {
            let _within = process.handle().enter();
            self.address.lock().unwrap().take();
        }
        drop(process);
        // SQLite's threads close the database.
        wait_for_other_threads();
    }

    fn daemon(&self) -> (&Process, Engine) {
        let (_, engine) = self.address.lock().unwrap().clone().expect("the daemon is down");
        (self.hosts[DAEMON].process.as_ref().unwrap(), engine)
    }

    /// Makes a call that does not wait for the clock.
    pub fn call_engine<T>(&self, call: impl AsyncFnOnce(&Engine) -> T) -> T {
        let (process, engine) = self.daemon();
        process.run(Box::pin(call(&engine)))
    }

    /// Makes a call that may wait for a poll. The daemon does not crash meanwhile.
    pub fn request<F: Future<Output: Send> + Send + 'static>(
        &mut self,
        call: impl FnOnce(Engine) -> F,
    ) -> F::Output {
        let (process, engine) = self.daemon();
        let task = process.handle().spawn(call(engine));
        let crash_after = self.crash_after.take();
        for _ in 0..120 {
            self.run_until(|| task.is_finished());
            if task.is_finished() {
                self.crash_after = crash_after;
                return self.call_engine(async |_| task.await.unwrap());
            }
            self.move_clocks(PAUSE);
        }
        panic!("a request never ends");
    }

    /// Starts a poll, as a webhook does.
    pub fn notify(&self) {
        let Some((daemon, engine)) = self.address.lock().unwrap().clone() else { return };
        daemon.spawn(
            async move { watcher::Watcher::new(&engine).sync(OWNER, OrganizationId::CONFIG_FILE).await },
        );
    }

    pub fn unfinished_runs(&self) -> Vec<Run> {
        self.call_engine(async |engine| engine.store().non_final_runs().await.unwrap())
    }

    /// The unfinished runs, with the daemon's account of what each waits for.
    pub fn readiness(&self) -> Vec<(Run, Readiness)> {
        if self.oracle.unfinished().next().is_none() {
            return Vec::new();
        }
        self.call_engine(async |engine| {
            let runs = engine.store().non_final_runs().await.unwrap();
            let ids = Vec::from_iter(runs.iter().map(|run| run.workspace));
            let workspaces = engine.store().workspaces_with(&ids).await.unwrap();
            let pairs = Vec::from_iter(runs.iter().map(|run| (run, &workspaces[&run.workspace])));
            let readiness = engine.readiness(crate::OWNER, &pairs).await.unwrap();
            runs.into_iter().zip(readiness).collect()
        })
    }

    pub fn find_run(&self, id: RunId) -> Option<Run> {
        self.call_engine(async |engine| engine.store().runs_with(&[id]).await.unwrap().remove(&id))
    }

    pub fn read_workspace(&self, workspace: Workspace) -> store::Workspace {
        self.call_engine(async |engine| engine.store().workspace(self.ids[&workspace]).await.unwrap())
    }

    /// Whether the run's page warns that its plan may duplicate or destroy resources.
    pub fn was_warned(&self, run: &Run) -> bool {
        run.basis().is_some_and(|basis| basis.hazard.is_some())
            || self
                .pause_of(run.workspace)
                .iter()
                .any(|reason| warns_of_state(reason) && reason.run != Some(run.id))
    }

    /// Whether the page of an unfinished run has any warning.
    pub fn shows_warning(&self, id: RunId) -> bool {
        self.readiness().iter().any(|(run, readiness)| run.id == id && readiness.warnings().count() > 0)
    }

    /// Whether lists and pages call the workspace up to date.
    pub fn is_up_to_date(&self, workspace: Workspace) -> bool {
        let only = store::Visibility::Workspaces(vec![self.ids[&workspace]]);
        let found = self.call_engine(async |engine| watcher::Watcher::new(engine).statuses(&only).await);
        found.unwrap().iter().any(|(_, status)| status.summary == lifecycle::status::Summary::UpToDate)
    }

    pub fn fail(&self, violation: &str) -> ! {
        let statuses = self.outside.lock().forge.statuses.clone();
        let statuses = String::from_iter(statuses.iter().map(|status| format!("\n{status:?}")));
        panic!("{violation}\n{}{statuses}", self.oracle.trace.join("\n"));
    }

    /// Runs all processes until nothing can happen without the clock.
    pub fn settle(&mut self) {
        self.run_until(|| false);
        self.outside.lock().ledger.moment += 1;
    }

    fn run_until(&mut self, is_done: impl Fn() -> bool) {
        let (mut last_turn, mut busy) = (Instant::now(), Duration::ZERO);
        while !is_done() {
            // A long turn means that the machine has starved or suspended this process.
            busy +=
                std::mem::replace(&mut last_turn, Instant::now()).elapsed().min(Duration::from_millis(10));
            assert!(busy < Duration::from_secs(120), "a task never waits");
            let processes = self.hosts.iter().map(|host| host.process.as_ref());
            let Some(host) = processes.clone().position(|process| process.is_some_and(Process::has_work))
            else {
                if are_idle(&Vec::from_iter(processes.flatten())) {
                    return;
                }
                continue;
            };
            self.hosts[host].process.as_ref().unwrap().run(async {});
            if let Some((_, left)) = self.crash_after.take_if(|(victim, _)| *victim == host) {
                self.crash_after = left.checked_sub(1).map(|left| (host, left));
                if left == 0 {
                    self.oracle.count("crashes in the middle of work");
                    self.kill(host);
                    self.start(host);
                }
            }
        }
    }

    fn move_clocks(&self, by: Duration) {
        advance_now(by);
        for process in self.hosts.iter().filter_map(|host| host.process.as_ref()) {
            process.run(tokio::time::advance(by));
        }
    }

    /// Moves every clock, while applies are in the middle of a resource.
    pub fn advance(&mut self, by: Duration) {
        self.move_clocks(by);
        self.settle();
    }

    pub fn let_git_catch_up(&mut self) {
        if self.watches_git() {
            self.advance(PAUSE);
        }
    }

    pub fn tick(&mut self) {
        self.hosts.iter().for_each(|host| host.machine.work());
        let is_stable = self.crash_after.is_none() && self.is_up();
        self.advance(TICK);
        for Host { machine, process } in &self.hosts {
            let is_connected = is_stable
                && process.is_some()
                && matches!(machine.fault(), None | Some(Fault::DuplicatedRequests | Fault::Suspended));
            let applying = machine.applying();
            let Ledger { objects, runs, .. } = &mut self.outside.lock().ledger;
            for object in objects
                .values_mut()
                .filter(|object| object.machine == machine.number && object.connected_ticks < 2)
            {
                let can_upload =
                    is_connected && !runs[&object.run].is_abandoned && applying.contains(&object.run);
                object.connected_ticks = if can_upload { object.connected_ticks + 1 } else { 0 };
            }
        }
    }
}

impl Drop for World {
    fn drop(&mut self) {
        (0..self.hosts.len()).rev().for_each(|host| self.kill(host));
    }
}

//! One daemon, its agents and their machines.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use config::{Config, SystemHost, TokenDigest};
use engine::{Engine, NetworkConnector};
use lifecycle::id::{RunId, WorkspaceId};
use runner::MachineSettings;
use store::{Run, Workspace};
use tempfile::TempDir;

use crate::install;
use crate::ledger::{Ledger, SharedLedger};
use crate::machine::{Fault, Machine};
use crate::network::{Address, Link, POOL_TOKEN};
use crate::process::{Process, advance_now, lock_tests, other_threads_sleep};

/// The index of the daemon's host. The others are agents.
pub const DAEMON: usize = 0;
/// An apply changes one resource per tick.
pub const TICK: Duration = Duration::from_secs(5);

/// A history's initial setup.
#[derive(Debug, Clone, Copy)]
pub struct Setup {
    pub agents: usize,
    pub local_backend: bool,
}

/// The workspace's block in the config file.
pub struct Block {
    pub name: &'static str,
    pub renamed_from: Option<&'static str>,
    pub source: &'static str,
    pub terraform_workspace: Option<&'static str>,
    pub auto_apply: bool,
    pub on_agents: bool,
    pub is_removed: bool,
}

pub struct Host {
    pub machine: Arc<Machine>,
    pub process: Option<Process>,
}

pub struct World {
    pub setup: Setup,
    pub block: Block,
    pub hosts: Vec<Host>,
    pub workspace: WorkspaceId,
    /// A host whose process crashes and restarts after it has been woken this often.
    pub crash_after: Option<(usize, u32)>,
    address: Address,
    ledger: SharedLedger,
    machines: usize,
    pub root: TempDir,
    _alone: MutexGuard<'static, ()>,
}

impl World {
    pub fn new(setup: Setup) -> Self {
        let mut world = Self {
            _alone: lock_tests(),
            setup,
            block: Block {
                name: "app",
                renamed_from: None,
                source: "a",
                terraform_workspace: None,
                auto_apply: true,
                on_agents: setup.agents > 0,
                is_removed: false,
            },
            hosts: Vec::new(),
            workspace: WorkspaceId::generate(),
            crash_after: None,
            address: Address::default(),
            ledger: SharedLedger::default(),
            machines: 0,
            root: install::root(),
        };
        world.ledger().declared = 3;
        for file in ["a/main.tf", "b/main.tf"] {
            runner::run_files::replace(&world.root.path().join(file), b"").unwrap();
        }
        for host in 0..=setup.agents {
            let machine = world.new_machine();
            if host == DAEMON {
                install::create_database(&machine.data_dir());
            }
            world.hosts.push(Host { machine, process: None });
            world.start(host);
        }
        world.workspace = world
            .call_engine(async |engine| engine.store().workspace_by_name("app").await.unwrap().unwrap().id);
        world.settle();
        world
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap()
    }

    pub fn new_machine(&mut self) -> Arc<Machine> {
        self.machines += 1;
        Arc::new(Machine::new(self.machines, self.root.path(), self.ledger.clone(), self.setup.local_backend))
    }

    pub fn config(&self) -> Arc<Config> {
        let Block { name, renamed_from, source, terraform_workspace, auto_apply, on_agents, is_removed } =
            self.block;
        let data_dir = self.hosts[DAEMON].machine.data_dir();
        let [owner, pool] = ["owner", POOL_TOKEN].map(TokenDigest::of);
        let mut text = format!(
            "server {{\ndata_dir = {data_dir:?}\nforce_cancel_after = \"0s\"\nisolation = \"off\"\nmin_free_space = \"1 MiB\"\n}}\n\
             organization = \"acme\"\nteam \"owners\" {{ members = [\"owner\"] }}\n\
             user \"owner\" {{ token_sha256 = \"{owner}\" }}\nagent_pool \"pool\" {{ token_sha256 = \"{pool}\" }}\n"
        );
        if !is_removed {
            text += &format!(
                "workspace {name:?} {{\nauto_apply = {auto_apply}\nsource \"directory\" {{ path = {source:?} }}\n"
            );
            text.extend(renamed_from.map(|old| format!("renamed_from = {old:?}\n")));
            text.extend(terraform_workspace.map(|name| format!("terraform_workspace = {name:?}\n")));
            text += if on_agents { "agent_pool = \"pool\"\n}\n" } else { "}\n" };
        }
        Arc::new(Config::parse(&text, &self.root.path().join("signalbox.hcl"), &SystemHost).unwrap().config)
    }

    /// Starts the host's process, unless it is running.
    pub fn start(&mut self, index: usize) {
        let Host { machine, process: None } = &self.hosts[index] else { return };
        let (process, executor, data_dir, program) =
            (Process::new(), machine.clone(), machine.data_dir(), "/bin/false".into());
        if index == DAEMON {
            let engine = install::start_daemon(
                &process,
                self.root.path(),
                self.config(),
                executor,
                Arc::new(NetworkConnector),
            );
            *self.address.lock().unwrap() = Some((process.handle().clone(), engine));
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
                    provider_cache_bytes: None,
                },
                executor,
                data_dir,
                program,
                host: install::host(self.root.path()),
            };
            let ledger = self.ledger.clone();
            process.handle().spawn(async move {
                let exit = agent::run(options, tokio::sync::mpsc::channel(1).1).await;
                ledger.lock().unwrap().violations.push(format!("an agent exited: {exit:?}"));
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
        while !other_threads_sleep() {
            std::thread::yield_now();
        }
    }

    /// Calls the engine as a user would, after starting the daemon if it is down.
    pub fn call_engine<T>(&mut self, call: impl AsyncFnOnce(&Engine) -> T) -> T {
        self.start(DAEMON);
        let (_, engine) = self.address.lock().unwrap().clone().unwrap();
        self.hosts[DAEMON].process.as_ref().unwrap().run(Box::pin(call(&engine)))
    }

    pub fn unfinished_runs(&mut self) -> Vec<Run> {
        self.call_engine(async |engine| engine.store().non_final_runs().await.unwrap())
    }

    pub fn find_run(&mut self, id: RunId) -> Option<Run> {
        self.call_engine(async |engine| engine.store().runs_with(&[id]).await.unwrap().remove(&id))
    }

    pub fn read_workspace(&mut self) -> Workspace {
        let id = self.workspace;
        self.call_engine(async |engine| engine.store().workspace(id).await.unwrap())
    }

    /// Runs all processes until nothing can happen without the clock.
    pub fn settle(&mut self) {
        let began = Instant::now();
        let busy = |hosts: &[Host]| {
            hosts.iter().position(|host| host.process.as_ref().is_some_and(Process::has_work))
        };
        loop {
            assert!(began.elapsed() < Duration::from_secs(120), "a task never waits");
            let Some(host) = busy(&self.hosts) else {
                std::thread::yield_now();
                if busy(&self.hosts).is_none() && other_threads_sleep() && busy(&self.hosts).is_none() {
                    break;
                }
                continue;
            };
            self.hosts[host].process.as_ref().unwrap().run(async {});
            if let Some((_, left)) = self.crash_after.take_if(|(victim, _)| *victim == host) {
                self.crash_after = left.checked_sub(1).map(|left| (host, left));
                if left == 0 {
                    self.kill(host);
                    self.start(host);
                }
            }
        }
        self.ledger().moment += 1;
    }

    /// Moves every clock, while applies are in the middle of a resource.
    pub fn advance(&mut self, by: Duration) {
        advance_now(by);
        for process in self.hosts.iter().filter_map(|host| host.process.as_ref()) {
            process.run(tokio::time::advance(by));
        }
        self.settle();
    }

    pub fn tick(&mut self) {
        self.hosts.iter().for_each(|host| host.machine.work());
        let is_stable = self.crash_after.is_none() && self.hosts[DAEMON].process.is_some();
        self.advance(TICK);
        let Ledger { objects, runs, .. } = &mut *self.ledger();
        for Host { machine, process } in &self.hosts {
            let is_connected = is_stable
                && process.is_some()
                && matches!(machine.fault(), None | Some(Fault::DuplicatedRequests | Fault::Suspended));
            for object in objects
                .values_mut()
                .filter(|object| object.machine == machine.number && object.connected_ticks < 2)
            {
                let can_upload = is_connected
                    && !runs[&object.run].is_abandoned
                    && machine.applying().contains(&object.run);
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

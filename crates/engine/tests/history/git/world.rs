//! A daemon that watches the simulated repository.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard};
use std::time::{Duration, Instant};

use engine::Engine;
use lifecycle::id::{OrganizationId, RunId, WorkspaceId};
use store::Run;
use tempfile::TempDir;

use super::executor::Executions;
use super::oracle::Oracle;
use super::outside::Shared;
use super::settings::{Settings, Workspace};
use crate::process::{Process, advance_now, lock_tests, other_threads_sleep};
use crate::{OWNER, install};

/// Longer than the pauses between the daemon's fetches, and between its reports.
pub const TICK: Duration = Duration::from_millis(1010);

pub struct World {
    pub outside: Shared,
    pub oracle: Oracle,
    pub executions: Arc<Executions>,
    pub ids: BTreeMap<Workspace, WorkspaceId>,
    /// The daemon crashes and restarts after it has been woken this often.
    pub crash_after: Option<u32>,
    daemon: Option<(Process, Engine)>,
    root: TempDir,
    _alone: MutexGuard<'static, ()>,
}

impl World {
    pub fn new(settings: Settings) -> Self {
        let outside = Shared::new(settings);
        let mut world = Self {
            _alone: lock_tests(),
            executions: Arc::new(Executions::new(outside.clone())),
            outside,
            oracle: Oracle::default(),
            ids: BTreeMap::new(),
            crash_after: None,
            daemon: None,
            root: install::root(),
        };
        std::fs::create_dir(world.root.path().join("policies")).unwrap();
        install::create_database(&world.root.path().join("data"));
        world.start();
        world.read_ids();
        world.advance(TICK);
        world
    }

    pub const fn is_up(&self) -> bool {
        self.daemon.is_some()
    }

    pub fn start(&mut self) {
        if !self.is_up() {
            let (process, root) = (Process::new(), self.root.path());
            let config = self.outside.lock().settings.config(root);
            let engine = install::start_daemon(
                &process,
                root,
                config,
                self.executions.clone(),
                Arc::new(self.outside.clone()),
            );
            self.daemon = Some((process, engine));
            self.settle();
        }
    }

    pub fn kill(&mut self) {
        if let Some((process, engine)) = self.daemon.take() {
            let _within = process.handle().enter();
            drop(engine);
        }
        while !other_threads_sleep() {
            std::thread::yield_now();
        }
    }

    pub fn edit(&mut self, edit: impl FnOnce(&mut Settings)) {
        edit(&mut self.outside.lock().settings);
        let config = self.outside.lock().settings.config(self.root.path());
        self.call_engine(async |engine| engine.reload(config).await).unwrap();
        self.read_ids();
        self.settle();
        self.advance(TICK);
    }

    fn read_ids(&mut self) {
        let stored = self.call_engine(async |engine| engine.store().workspaces().await.unwrap());
        for workspace in self.outside.lock().settings.workspaces.keys() {
            self.ids.insert(*workspace, stored.iter().find(|one| one.name == workspace.name()).unwrap().id);
        }
    }

    /// Makes a call that does not wait for the clock.
    pub fn call_engine<T>(&self, call: impl AsyncFnOnce(&Engine) -> T) -> T {
        let (process, engine) = self.daemon.as_ref().unwrap();
        process.run(Box::pin(call(engine)))
    }

    /// Makes a call that may wait for a poll. The daemon does not crash meanwhile.
    pub fn request<F: Future<Output: Send> + Send + 'static>(
        &mut self,
        call: impl FnOnce(Engine) -> F,
    ) -> F::Output {
        let (process, engine) = self.daemon.as_ref().unwrap();
        let (task, crash_after) = (process.handle().spawn(call(engine.clone())), self.crash_after.take());
        self.settle();
        for _ in (0..120).take_while(|_| !task.is_finished()) {
            self.advance(TICK);
        }
        assert!(task.is_finished(), "a request never ends");
        self.crash_after = crash_after;
        self.call_engine(async |_| task.await.unwrap())
    }

    pub fn run(&self, id: RunId) -> Run {
        self.call_engine(async |engine| engine.store().run(id).await.unwrap())
    }

    /// Starts a poll, as a webhook does.
    pub fn notify(&self) {
        let Some((process, engine)) = &self.daemon else { return };
        let engine = engine.clone();
        process.handle().spawn(async move { engine.sync(OWNER, OrganizationId::CONFIG_FILE).await });
    }

    /// Runs the daemon until nothing can happen without the clock.
    pub fn settle(&mut self) {
        let began = Instant::now();
        while let Some((process, _)) = &self.daemon {
            assert!(began.elapsed() < Duration::from_secs(120), "a task never waits");
            if !process.has_work() {
                if process.stays_idle() {
                    return;
                }
            } else if self.crash_after.take_if(|left| *left == 0).is_some() {
                self.oracle.count("crashes in the middle of work");
                self.kill();
                self.start();
            } else {
                process.run(async {});
                self.crash_after = self.crash_after.map(|left| left - 1);
            }
        }
    }

    pub fn advance(&mut self, by: Duration) {
        advance_now(by);
        if let Some((process, _)) = &self.daemon {
            process.run(tokio::time::advance(by));
        }
        self.settle();
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.kill();
    }
}

//! A test daemon with its own runtime, which runs only while a test waits on it.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use authz::Principal;
use config::Config;
use engine::{Engine, HostEnvironment, Parts, Refusal, RunAction, RunRequest};
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Rule, State};
use store::{Change, JournalEntry, NewRun, Run, Store, Workspace};
use tokio::runtime::Runtime;
use tokio::sync::{broadcast, watch};
use tokio::task::JoinHandle;

use super::Scripted;
use crate::rows;

/// The wall-clock timeout of a test daemon. The slowest take 20 seconds on a busy machine.
const WALL_TIMEOUT: Duration = Duration::from_secs(180);

/// The step of [`TestDaemon::advance`], which is much shorter than any database timeout.
const STEP: Duration = Duration::from_millis(500);

/// The timeout of [`TestDaemon::reaches_in_time`], in simulated time.
const SIMULATED_TIMEOUT: Duration = Duration::from_secs(60);

/// The transitions that were recorded.
pub type Rows = Arc<Mutex<BTreeSet<Rule>>>;

/// A running daemon, suspended between calls to its methods.
///
/// Its clock moves only in [`TestDaemon::advance`]. Dropping it is like `kill -9`: all tasks stop immediately.
pub struct TestDaemon {
    runtime: Option<Runtime>,
    engine: Option<Engine>,
    /// Resolves when the engine stops.
    ended: JoinHandle<()>,
    store: Option<Store>,
    executor: Arc<Scripted>,
    rows: Rows,
    data_dir: PathBuf,
    state_at_startup: HashMap<RunId, State>,
    /// The runs that were unfinished at startup or queued since.
    known: RefCell<HashSet<RunId>>,
    commits: RefCell<broadcast::Receiver<Change>>,
    alarm: watch::Receiver<bool>,
    /// Dropping this ends the blocking task that keeps the clock paused.
    parked: Option<Sender<()>>,
}

impl TestDaemon {
    pub fn begin(executor: Arc<Scripted>, rows: Rows, config: Arc<Config>, sweeps: bool) -> Self {
        let data_dir = config.server.data_dir.canonicalize().unwrap();
        wait_for_files_closed(&data_dir);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .start_paused(true)
            // Poll the test's future between any two tasks.
            .event_interval(1)
            // One thread keeps the clock paused, and the other serializes file I/O.
            .max_blocking_threads(2)
            .build()
            .unwrap();
        let (parked, ended) = channel();
        let (ring, alarm) = watch::channel(false);
        // Tokio auto-advances a paused clock when idle, even while SQLite's own thread is working. A running blocking
        // task prevents that.
        runtime.spawn_blocking(move || {
            if ended.recv_timeout(WALL_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
                ring.send_replace(true);
            }
        });
        let (store, engine, ended, found, commits) = runtime.block_on(async {
            let store = Store::open(&config.server.data_dir).await.unwrap();
            let found = store.non_final_runs().await.unwrap().into_iter().map(|run| (run.id, run.state));
            let found: HashMap<_, _> = found.collect();
            let commits = store.changes();
            let parts = Parts {
                store: store.clone(),
                executor: executor.clone(),
                config,
                program: "/bin/false".into(),
                hidden: Vec::new(),
                host: HostEnvironment {
                    variables: Default::default(),
                    path: "/usr/bin:/bin".into(),
                    home: "/nowhere".into(),
                    toolchain: None,
                },
                public_url: "http://127.0.0.1:8080".parse().unwrap(),
                clock: jiff::Timestamp::now,
                sweeps,
                connector: Arc::new(engine::repositories::NetworkConnector),
                listening_since: jiff::Timestamp::UNIX_EPOCH,
            };
            // Open all connections up front.
            read_on_each_connection(&store).await;
            let (engine, ended) = Engine::start(parts).await.unwrap();
            watcher::Watcher::start(&engine).await.unwrap();
            (store, engine, ended, found, commits)
        });
        let (commits, known) = (RefCell::new(commits), RefCell::new(found.keys().copied().collect()));
        let (runtime, engine, store) = (Some(runtime), Some(engine), Some(store));
        Self {
            runtime,
            engine,
            ended,
            store,
            executor,
            rows,
            data_dir,
            state_at_startup: found,
            known,
            commits,
            alarm,
            parked: Some(parked),
        }
    }

    /// Stops the daemon like `kill -9`.
    pub fn crash(self) {}

    /// Returns the run's state at startup, or `None` if it was finished or did not exist.
    pub fn state_at_startup(&self, run: RunId) -> Option<State> {
        self.state_at_startup.get(&run).copied()
    }

    /// Whether the engine has stopped.
    pub fn has_ended(&self) -> bool {
        self.ended.is_finished()
    }

    pub fn engine(&self) -> &Engine {
        self.engine.as_ref().unwrap()
    }

    pub fn store(&self) -> &Store {
        self.store.as_ref().unwrap()
    }

    /// Runs the daemon until `work` completes.
    pub fn wait<T>(&self, what: &str, work: impl Future<Output = T>) -> T {
        let mut alarm = self.alarm.clone();
        let done = self.runtime.as_ref().unwrap().block_on(async {
            tokio::select! {
                biased;
                done = work => Some(done),
                _ = alarm.wait_for(|rings| *rings) => None,
            }
        });
        done.unwrap_or_else(|| panic!("waited in vain: {what}\n{}", self.describe()))
    }

    /// Waits until the executor satisfies a condition.
    pub fn until(&self, what: &str, holds: impl Fn(&Scripted) -> bool) {
        let mut changes = self.executor.changes();
        self.wait(what, async {
            while !holds(&self.executor) {
                changes.changed().await.unwrap();
            }
        });
    }

    /// Waits until a trap blocks an executor call.
    pub fn until_held(&self) {
        self.until("a call is held", Scripted::holds);
    }

    /// Waits until an executor call is blocked (`true`) or the run finishes (`false`).
    pub fn until_held_or_finished(&self, run: RunId) -> bool {
        self.wait("a call is held, or the run is over", async {
            let (mut calls, mut changes) = (self.executor.changes(), self.store().changes());
            loop {
                if self.executor.holds() {
                    return true;
                }
                if self.store().run(run).await.unwrap().state.is_final() {
                    return false;
                }
                tokio::select! {
                    _ = calls.changed() => {}
                    _ = changes.recv() => {}
                }
            }
        })
    }

    /// Waits for `number` run commits since startup, the last queued run or the last call. Suspends the daemon before
    /// it reacts to the final commit.
    pub fn after_commits(&self, number: usize) {
        let mut commits = self.commits.borrow_mut();
        self.wait(&format!("{number} changes of runs"), async {
            let mut seen = 0;
            while seen < number {
                seen += usize::from(matches!(commits.recv().await.unwrap(), Change::Run { .. }));
            }
        });
    }

    /// Waits until the run reaches `state`. Panics if it finishes in another.
    pub fn reaches(&self, run: RunId, state: State) -> Run {
        let found = self
            .until_run(run, &format!("{run} is {state:?}"), |run| run.state == state || run.state.is_final());
        assert_eq!(
            found.state,
            state,
            "{}\n{}",
            found.error().as_deref().unwrap_or_default(),
            self.describe()
        );
        found
    }

    /// Waits until the run finishes.
    pub fn ends(&self, run: RunId) -> Run {
        self.until_run(run, &format!("{run} is over"), |run| run.state.is_final())
    }

    fn until_run(&self, run: RunId, what: &str, holds: impl Fn(&Run) -> bool) -> Run {
        self.wait(what, async {
            let mut changes = self.store().changes();
            loop {
                let now = self.store().run(run).await.unwrap();
                if holds(&now) {
                    return now;
                }
                // A lagged receiver also rereads the run.
                let _ = changes.recv().await;
            }
        })
    }

    /// Yields to ready tasks `number` times.
    pub fn turns(&self, number: usize) {
        self.wait("tasks run", async {
            for _ in 0..number {
                tokio::task::yield_now().await;
            }
        });
    }

    /// Waits until the daemon appears idle. Use this only to assert that something does not happen.
    pub fn wait_idle(&self) {
        self.wait("nothing happens any more", self.settled());
    }

    async fn settled(&self) {
        let mut changes = self.store().changes();
        loop {
            let calls = self.executor.calls();
            for _ in 0..4 {
                self.round().await;
            }
            let mut changed = calls != self.executor.calls();
            while !matches!(changes.try_recv(), Err(broadcast::error::TryRecvError::Empty)) {
                changed = true;
            }
            if !changed {
                return;
            }
        }
    }

    /// Reads on each connection, this many times.
    pub async fn reads(&self, number: usize) {
        for _ in 0..number {
            read_on_each_connection(self.store()).await;
        }
    }

    /// Flushes each queue that the engine waits on: file I/O, the writer and every read connection.
    async fn round(&self) {
        tokio::task::spawn_blocking(|| ()).await.unwrap();
        let nobody = WorkspaceId::from_entropy([0; 16]);
        assert!(self.store().force_unlock_workspace(nobody, jiff::Timestamp::now()).await.is_err());
        read_on_each_connection(self.store()).await;
        for _ in 0..12 {
            tokio::task::yield_now().await;
        }
    }

    /// Advances the clock in steps, running the daemon until idle after each.
    pub fn advance(&self, time: Duration) {
        self.advance_by(STEP, time);
    }

    /// Moves the clock in steps of this length.
    pub fn advance_by(&self, step: Duration, time: Duration) {
        self.wait("time passes", async {
            let end = tokio::time::Instant::now() + time;
            self.settled().await;
            loop {
                let left = end - tokio::time::Instant::now();
                if left.is_zero() {
                    return;
                }
                tokio::time::advance(left.min(step)).await;
                self.settled().await;
            }
        });
    }

    /// Advances the clock until the run reaches `state`. Panics if it finishes in another.
    pub fn reaches_in_time(&self, run: RunId, state: State) -> Run {
        let begun = self.wait("the time", async { tokio::time::Instant::now() });
        loop {
            let now = self.run(run);
            if now.state == state || now.state.is_final() {
                return self.reaches(run, state);
            }
            let passed = self.wait("the time", async { begun.elapsed() });
            assert!(
                passed < SIMULATED_TIMEOUT,
                "{run} is not {state:?} after {SIMULATED_TIMEOUT:?}\n{}",
                self.describe()
            );
            self.advance(STEP);
        }
    }

    /// Polls a condition that has no change notification.
    pub fn until_seen(&self, what: &str, holds: impl Fn() -> bool) {
        self.wait(what, async {
            while !holds() {
                self.round().await;
            }
        });
    }

    pub fn workspace(&self, name: &str) -> Workspace {
        self.wait(name, self.store().workspace_by_name(name)).unwrap().unwrap()
    }

    /// Queues a run as `operator`. Nothing has happened to it when this returns.
    pub fn queue(&self, workspace: &str, request: &RunRequest) -> RunId {
        self.queue_as("operator", workspace, request)
    }

    pub fn queue_as(&self, user: &str, workspace: &str, request: &RunRequest) -> RunId {
        self.try_queue_as(user, workspace, request).unwrap()
    }

    pub fn try_queue_as(&self, user: &str, workspace: &str, request: &RunRequest) -> Result<RunId, Refusal> {
        let workspace = self.workspace(workspace).id;
        let mut changes = self.store().changes();
        self.commits.replace(self.store().changes());
        let (engine, user, request) = (self.engine().clone(), user.to_owned(), request.clone());
        let run = self.wait("a run is queued", async {
            // Return at the commit, because the daemon may have advanced by the time of the response.
            let mut asked =
                tokio::spawn(
                    async move { engine.queue_run(Principal::User(&user), workspace, &request).await },
                );
            loop {
                let change = tokio::select! {
                    biased;
                    change = changes.recv() => change.unwrap(),
                    answer = &mut asked => return answer.unwrap().map(|run| run.id),
                };
                if let Change::Run { run, .. } = change
                    && !self.known.borrow().contains(&run)
                {
                    return Ok(run);
                }
            }
        })?;
        self.known.borrow_mut().insert(run);
        Ok(run)
    }

    /// Inserts a run directly into the store, without a settings snapshot.
    pub fn record_new(&self, new: NewRun) -> RunId {
        let run = self.wait("a run is queued", self.store().create_run(new)).unwrap().id;
        self.known.borrow_mut().insert(run);
        run
    }

    /// Performs `action` as `owner`.
    pub fn act(&self, run: RunId, action: RunAction) -> Run {
        self.try_act("owner", run, action).unwrap()
    }

    /// Performs `action` as `owner`, on a run that may finish first.
    pub fn act_unless_final(&self, run: RunId, action: RunAction) {
        match self.try_act("owner", run, action) {
            Ok(_) => {}
            Err(Refusal::Illegal(illegal)) if illegal.state.is_final() => {}
            Err(refusal) => panic!("{action:?} was refused: {refusal}\n{}", self.describe()),
        }
    }

    pub fn try_act(&self, user: &str, run: RunId, action: RunAction) -> Result<Run, Refusal> {
        self.wait("it is recorded", self.engine().act(Principal::User(user), run, action, None))
    }

    pub fn run(&self, run: RunId) -> Run {
        self.wait("a run is read", self.store().run(run)).unwrap()
    }

    pub fn journal(&self, run: RunId) -> Vec<JournalEntry> {
        self.wait("a journal is read", self.store().journal(run)).unwrap()
    }

    /// Returns the run's transitions.
    pub fn rules(&self, run: RunId) -> Vec<Rule> {
        self.journal(run).iter().filter_map(|entry| entry.rule).collect()
    }

    /// Asserts that the run settles in `state` after exactly these transitions.
    pub fn ends_as(&self, run: RunId, state: State, rules: &[Rule]) -> Run {
        let ended = self.reaches(run, state);
        if !state.is_final() {
            self.wait_idle();
        }
        assert_eq!(self.rules(run), rules, "{}", self.describe());
        ended
    }

    /// Applies a changed configuration.
    pub fn reconfigure(&self, config: Arc<Config>) {
        self.wait("the configuration is changed", async { self.engine().reconfigure(config) });
        self.wait_idle();
    }

    /// Collects the recorded transitions, if the test is named after one.
    fn collect_rows(&self) {
        if let (Some(_), Some(runtime), false) =
            (rows::of_this_test(), &self.runtime, std::thread::panicking())
        {
            let journal = runtime.block_on(self.store().journal_after(0, u32::MAX)).unwrap();
            self.rows.lock().unwrap().extend(journal.iter().filter_map(|entry| entry.rule));
        }
    }

    /// Dumps the journal and the executor for failure messages.
    fn describe(&self) -> String {
        let journal = self.runtime.as_ref().unwrap().block_on(self.store().journal_after(0, u32::MAX));
        let journal = journal.unwrap_or_default();
        let lines = journal.iter().map(|e| format!("{} {:?} {:?} {:?}", e.run, e.rule, e.to, e.why));
        format!("{}\n{:#?}", lines.collect::<Vec<_>>().join("\n"), self.executor)
    }
}

impl Drop for TestDaemon {
    fn drop(&mut self) {
        self.collect_rows();
        self.parked.take();
        let Some(runtime) = self.runtime.take() else { return };
        {
            let _within = runtime.enter();
            self.engine.take();
            self.store.take();
        }
        // Drops all tasks, and waits for blocking file operations to finish.
        runtime.shutdown_timeout(WALL_TIMEOUT);
        wait_for_files_closed(&self.data_dir);
    }
}

async fn read_on_each_connection(store: &Store) {
    let read = || async { drop(store.queue_stamps().await.unwrap()) };
    tokio::join!(read(), read(), read(), read());
}

/// Waits until the previous daemon has closed its files. Otherwise its database threads could commit after the next
/// daemon starts, which a real crash rules out.
fn wait_for_files_closed(data_dir: &Path) {
    let begun = Instant::now();
    let is_open = || {
        let files = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
        files.filter_map(|file| std::fs::read_link(file.path()).ok()).any(|file| file.starts_with(data_dir))
    };
    while is_open() {
        assert!(begun.elapsed() < WALL_TIMEOUT, "something of an earlier life is left");
        std::thread::yield_now();
    }
}

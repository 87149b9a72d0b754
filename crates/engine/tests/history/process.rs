//! Simulated processes: runtimes with a paused clock, which run only when the test lets them.

use std::cell::Cell;
use std::ffi::OsString;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use jiff::Timestamp;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::Notify;

thread_local! {
    static NOW: Cell<Timestamp> = Cell::new(Timestamp::now());
}

/// The simulated time, which is never the same twice. All processes run on the test's thread.
pub fn now() -> Timestamp {
    NOW.replace(NOW.get() + Duration::from_micros(1))
}

pub fn advance_now(by: Duration) {
    NOW.set(now() + by);
}

/// Dropping it is `kill -9`: every task ends wherever it is.
pub struct Process {
    /// Dropped first. Tokio does not move a paused clock by itself while a blocking task waits for this.
    _clock_guard: mpsc::Sender<()>,
    runtime: Runtime,
    idle: Arc<Notify>,
}

impl Process {
    pub fn new() -> Self {
        let idle = Arc::new(Notify::new());
        let parked = idle.clone();
        let runtime = Builder::new_current_thread()
            .enable_all()
            .start_paused(true)
            .max_blocking_threads(2)
            .on_thread_park(move || parked.notify_waiters())
            .build()
            .unwrap();
        let (guard, dropped) = mpsc::channel();
        runtime.spawn_blocking(move || dropped.recv());
        Self { _clock_guard: guard, runtime, idle }
    }

    pub fn handle(&self) -> &Handle {
        self.runtime.handle()
    }

    /// Completes `work`, and runs the other tasks until they all wait.
    pub fn run<T>(&self, work: impl Future<Output = T>) -> T {
        self.runtime.block_on(async {
            let done = work.await;
            self.idle.notified().await;
            done
        })
    }

    /// Whether another thread or process has woken one of its tasks.
    pub fn has_work(&self) -> bool {
        self.runtime.metrics().global_queue_depth() > 0
    }
}

/// Whether no other thread is going to wake one of the processes. A few short pauses cost less than reading the state of every thread.
pub fn are_idle(processes: &[&Process]) -> bool {
    let has_work = || processes.iter().any(|process| process.has_work());
    let is_woken = (0..4).any(|_| {
        std::thread::sleep(Duration::from_micros(10));
        has_work()
    });
    !is_woken && other_threads_sleep() && !has_work()
}

pub fn wait_for_other_threads() {
    while !other_threads_sleep() {
        std::thread::sleep(Duration::from_micros(10));
    }
}

/// Whether SQLite's threads and the blocking pools all sleep at once.
///
/// One scan cannot show that: a thread may wake one that was already read, and then sleep or exit. Two equal scans can.
fn other_threads_sleep() -> bool {
    sleeping_threads().is_some_and(|first| sleeping_threads() == Some(first))
}

/// Each other thread, with how often it has gone to sleep. `None` if one is awake or exiting.
fn sleeping_threads() -> Option<Vec<(OsString, u64)>> {
    let own = std::fs::read_link("/proc/thread-self").unwrap();
    let threads = std::fs::read_dir("/proc/self/task").unwrap().flatten();
    threads
        .filter(|thread| !own.ends_with(thread.file_name()))
        .map(|thread| {
            let status = std::fs::read_to_string(thread.path().join("status")).ok()?;
            let (_, rest) = status.split_once("\nState:\tS")?;
            let sleeps =
                rest.lines().rev().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:\t"))?;
            Some((thread.file_name(), sleeps.parse().unwrap()))
        })
        .collect()
}

/// Serializes tests, because idle detection inspects all threads.
pub fn lock_tests() -> MutexGuard<'static, ()> {
    static ALONE: Mutex<()> = Mutex::new(());
    ALONE.lock().unwrap_or_else(PoisonError::into_inner)
}

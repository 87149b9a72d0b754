//! The [`Executor`] trait and the observable states of an execution.

use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use crate::error::Error;
use crate::result::{ExecutionResult, Salvaged};
use crate::spec::Spec;

/// A future that can be stored in a trait object's method.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The current status of an execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observation {
    /// The execution is unclaimed and safe to launch.
    NotStarted,
    /// The executor is alive.
    Running(Running),
    /// The execution has finished and all its processes have exited.
    Finished(Box<ExecutionResult>),
    /// The executor died without a result. Its orphaned processes have been killed.
    Lost(Lost),
}

/// An execution whose executor is alive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Running {
    /// The executor's PID.
    pub executor_pid: u32,
    /// The name of the step that started last; `None` before the first.
    pub step: Option<String>,
    /// The current step's PID, or `None` until it is recorded.
    pub child_pid: Option<u32>,
    /// Whether a stop was requested.
    pub interrupted: bool,
}

/// An execution that has lost its executor.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Lost {
    /// A user-facing explanation.
    pub reason: String,
    /// The step that ran when the executor died, as far as it was recorded.
    pub step: Option<String>,
    /// Whether a stop had been requested.
    pub interrupted: bool,
    /// Processes that were still alive and were killed by this observation.
    pub swept: u32,
    /// The files of the spec's `salvage`, made durable.
    pub salvaged: Vec<Salvaged>,
}

/// The outcome of a launch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Launched {
    /// The execution was claimed by the executor of this launch.
    Now,
    /// The execution was already claimed, so nothing was started.
    Before,
}

/// The outcome of a stop request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The executor accepted the request and will act on it even if the caller dies.
    Accepted,
    /// No executor is alive: the execution has not started or has already ended.
    NotRunning,
}

/// Runs executions that outlive the calling process.
///
/// Methods may be repeated in any order and from any process. All are cancel-safe: dropping a future stops neither the
/// execution nor a request that was already sent.
pub trait Executor: Send + Sync {
    /// Starts the execution in `directory` (absolute; created if need be, mode 0700), unless it was ever started
    /// before. When this returns it is claimed, durably unless [`Spec::repeatable`].
    fn launch<'a>(&'a self, directory: &'a Path, spec: &'a Spec) -> BoxFuture<'a, Result<Launched, Error>>;

    /// Returns the execution's current status. Kills orphaned processes before returning [`Observation::Lost`].
    fn attach<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>>;

    /// Whether an executor holds `directory`. It reads no record, so it also works when [`attach`](Self::attach) fails.
    fn is_alive<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>>;

    /// Requests a graceful stop. No further step starts, the current step receives at most one SIGINT, and all
    /// processes are killed after `grace`. Repeated calls can only shorten the grace period.
    fn interrupt<'a>(
        &'a self,
        directory: &'a Path,
        grace: Duration,
    ) -> BoxFuture<'a, Result<Delivery, Error>>;

    /// Kills all of the execution's processes immediately. Files are still salvaged and a result is written.
    fn kill<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Delivery, Error>>;

    /// Kills an unresponsive executor and its processes. Use [`attach`](Self::attach) to get the outcome.
    fn destroy<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>>;

    /// Prevents an unclaimed execution from ever starting, by recording it as interrupted. Returns `false` if it was
    /// already claimed.
    ///
    /// A launch can outlive its caller, so [`Observation::NotStarted`] alone is not final.
    fn revoke<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>>;

    /// Waits for the execution to end. Never returns [`Observation::Running`]. The result may not be durable yet.
    fn wait<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>>;

    /// Waits for a finished execution's executor to exit, after which its result is durable.
    fn settle<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>>;
}

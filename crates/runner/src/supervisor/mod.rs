//! Launches, cancels and waits for one execution, on the daemon and on agents.
//!
//! Each turn starts from a new observation, so a supervisor can continue where another one died. An apply whose executor may be
//! alive is never reported as ended, unless a user force-cancels it.

mod decide;
mod retry;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use executor::{Delivery, Executor, Observation, Running, Spec};
use lifecycle::{Execution, StageError};
use tokio::time::{Instant, sleep, timeout};

pub use decide::Request;
use decide::{KILL_TIMEOUT, Step};
pub use retry::{Retry, RetryState};

use crate::ended::Ended;

/// How long an executor may fail to accept a kill.
const KILL_REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an executor may take to exit after it has written its result. A full disk delays it by two minutes.
const EXIT_TIMEOUT: Duration = Duration::from_secs(180);
/// The wait for an executor that is about to claim its execution.
const CLAIM_PAUSE: Duration = Duration::from_millis(50);

/// The run's driver, or an agent's job.
pub trait Caller {
    /// Builds the spec to launch, or returns `None` to start another turn first.
    fn prepare(&mut self) -> impl Future<Output = Result<Option<Spec>, StageError>> + Send;

    /// Resolves when the caller wants another turn.
    fn woken(&mut self) -> impl Future<Output = ()> + Send;

    /// Resolves when the [`Request`] is outdated.
    fn request_changed(&mut self) -> impl Future<Output = ()> + Send;

    /// Called on each turn while the execution runs.
    fn observe(&mut self, running: &Running);
}

/// The result of a turn.
#[derive(Debug)]
pub enum Turn {
    /// Another turn is needed.
    Again,
    /// The execution was not started and never will be, for this reason.
    Refused(String),
    /// The execution has ended. Call [`Supervisor::wait_for_exit`] before reporting that.
    Ended(Ended),
}

/// Supervises executions, one at a time.
pub struct Supervisor {
    executor: Arc<dyn Executor>,
    first_kill: Option<Instant>,
}

impl Supervisor {
    /// A supervisor for executions of this executor.
    pub const fn new(executor: Arc<dyn Executor>) -> Self {
        Self { executor, first_kill: None }
    }

    /// Takes one step towards the request, and waits until there may be another to take.
    ///
    /// # Errors
    /// The execution may still be running. [`RetryState`] decides what follows.
    pub async fn turn(
        &mut self,
        directory: &Path,
        request: Request,
        caller: &mut impl Caller,
    ) -> Result<Turn, StageError> {
        let observation = match self.executor.attach(directory).await {
            Ok(observation) => observation,
            Err(error) => return self.unobservable(directory, request, error).await,
        };
        match &observation {
            Observation::Running(running) => caller.observe(running),
            _ => self.first_kill = None,
        }
        let since_kill = self.first_kill.map(|at| at.elapsed()).unwrap_or_default();
        let done = match decide::next(observation, request, since_kill) {
            Step::Report(ended) => return Ok(Turn::Ended(ended)),
            Step::Launch => return self.launch(directory, caller).await,
            Step::Revoke => match self.revoke(directory).await {
                Ok(_) => Ok(()),
                Err(error) => return self.unobservable(directory, request, error).await,
            },
            Step::Wait => self.wait(directory, caller).await,
            Step::Interrupt => match self.executor.interrupt(directory, request.grace).await {
                Ok(Delivery::Accepted) => self.wait(directory, caller).await,
                undelivered => undelivered.map(drop),
            },
            Step::Kill(limit) => self.kill(directory, limit, caller).await,
            Step::Destroy => self.destroy(directory).await,
        };
        done.map(|()| Turn::Again).map_err(stage_error)
    }

    /// Waits until the executor of an ended execution has exited, which makes its result durable.
    ///
    /// # Errors
    /// It has not exited, and the caller has not given up.
    pub async fn wait_for_exit(&self, directory: &Path, request: Request) -> Result<(), StageError> {
        let is_forced = request.effective_action() == Execution::ForceCanceling;
        let limit = if is_forced { KILL_TIMEOUT } else { EXIT_TIMEOUT };
        let exited = match timeout(limit, self.executor.settle(directory)).await {
            Ok(exited) => exited.map_err(stage_error),
            Err(_) if is_forced => self.destroy(directory).await.map_err(stage_error),
            Err(_) => {
                Err(StageError::Transient("its result exists, but its executor has not exited".to_owned()))
            }
        };
        if request.has_given_up { Ok(()) } else { exited }
    }

    async fn launch(&self, directory: &Path, caller: &mut impl Caller) -> Result<Turn, StageError> {
        match caller.prepare().await {
            Ok(Some(spec)) => tokio::select! {
                launched = self.executor.launch(directory, &spec) => {
                    launched.map_err(stage_error)?;
                    tracing::info!("launched");
                }
                // A cancel does not wait for a slow launch.
                () = caller.request_changed() => {}
            },
            Ok(None) => {}
            Err(StageError::Permanent(why)) => {
                if self.revoke(directory).await.map_err(stage_error)? {
                    return Ok(Turn::Refused(why));
                }
            }
            Err(transient) => return Err(transient),
        }
        Ok(Turn::Again)
    }

    async fn revoke(&self, directory: &Path) -> Result<bool, executor::Error> {
        let is_revoked = self.executor.revoke(directory).await?;
        if !is_revoked {
            sleep(CLAIM_PAUSE).await;
        }
        Ok(is_revoked)
    }

    async fn wait(&self, directory: &Path, caller: &mut impl Caller) -> Result<(), executor::Error> {
        tokio::select! {
            biased;
            ended = self.executor.wait(directory) => ended.map(drop),
            () = caller.woken() => Ok(()),
        }
    }

    async fn kill(
        &mut self,
        directory: &Path,
        limit: Duration,
        caller: &mut impl Caller,
    ) -> Result<(), executor::Error> {
        let first_kill = *self.first_kill.get_or_insert_with(Instant::now);
        match self.executor.kill(directory).await {
            Ok(Delivery::Accepted) => timeout(limit, self.wait(directory, caller)).await.unwrap_or(Ok(())),
            Err(_) if first_kill.elapsed() >= KILL_REPLY_TIMEOUT => self.destroy(directory).await,
            undelivered => undelivered.map(drop),
        }
    }

    async fn destroy(&self, directory: &Path) -> Result<(), executor::Error> {
        tracing::warn!("the executor did not exit after the kill request, and is being killed");
        self.executor.destroy(directory).await
    }

    async fn unobservable(
        &self,
        directory: &Path,
        request: Request,
        error: executor::Error,
    ) -> Result<Turn, StageError> {
        let may_be_alive =
            self.executor.is_alive(directory).await.unwrap_or_else(|error| error.is_transient());
        if !decide::may_abandon(request, may_be_alive) {
            return Err(stage_error(error));
        }
        if request.effective_action() == Execution::ForceCanceling
            && let Err(error) = self.executor.destroy(directory).await
        {
            tracing::error!(%error, "cannot kill the execution");
        }
        Ok(Turn::Ended(Ended::Unknown(error.to_string())))
    }
}

fn stage_error(error: executor::Error) -> StageError {
    if error.is_transient() {
        StageError::Transient(error.to_string())
    } else {
        StageError::Permanent(error.to_string())
    }
}

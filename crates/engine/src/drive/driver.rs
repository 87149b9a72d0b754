//! The loop that drives one run to completion.
//!
//! A [`Driver`] is level-triggered: each turn reads the stored run, does the work that is due, and records the result.
//! It can therefore resume after a crash of another driver or of the daemon.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use lifecycle::consent::Decision;
use lifecycle::id::RunId;
use lifecycle::{Due, Event, Execution, Stage, StageError, TaskStage, due};
use runner::supervisor::{Request, RetryState, Supervisor, Turn};
use runner::{Ended, checkouts};
use store::{RecordError, Run, RunUpdate};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::agents::turn::{self, Progress};
use crate::consent::follow::Followed;
use crate::context::Context;
use crate::drive::error::DriverError;
use crate::drive::local_stage::{LocalStage, run_changed};
use crate::drive::parking;
use crate::drive::slot_loan::SlotLoan;
use crate::drive::stall::Stalls;
use crate::logs::log;
use crate::stage::{self, Conclusion, Job};
use crate::state::printed;
use crate::{check_results, fault, run_tasks};
use runner::RunDir;

/// How a run is driven.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Normal operation.
    Normal,
    /// Ends the run after repeated driver failures: launches nothing, kills a plan or policy check, and marks the run
    /// errored. A running apply is left to finish and determines the outcome, unless a user cancels it.
    LastResort {
        /// The error that caused the driver to give up.
        reason: String,
    },
}

/// Drives one run.
pub(crate) struct Driver {
    context: Arc<Context>,
    run: RunId,
    mode: Mode,
    /// Notified when the run may have changed.
    wake: Arc<Notify>,
    /// The action that the last turn requested of the execution.
    requested: Execution,
    supervisor: Supervisor,
    loan: SlotLoan,
    stalls: Stalls,
    /// Whether the last turn found the run idle, and parked it.
    was_idle: bool,
}

/// The driver's next step after a turn.
enum Next {
    /// Take another turn immediately.
    Again,
    /// Wait for a user or for the queue.
    Wait,
    /// The run is finished and cleaned up.
    Finished,
}

/// The minimum delay after a failed turn.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(250);

/// The polling interval for run task results.
const TASK_POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Driver {
    pub(crate) fn new(context: Arc<Context>, run: RunId, mode: Mode, wake: Arc<Notify>) -> Self {
        let supervisor = Supervisor::new(context.executor.clone());
        Self {
            context,
            run,
            mode,
            wake,
            requested: Execution::Running,
            supervisor,
            loan: SlotLoan::default(),
            stalls: Stalls::default(),
            was_idle: false,
        }
    }

    /// Drives the run until it is finished and cleaned up.
    #[tracing::instrument(name = "run", parent = None, skip_all, fields(run = %self.run))]
    pub(crate) async fn drive(mut self) {
        let mut retries = RetryState::default();
        loop {
            let began = Instant::now();
            match Box::pin(self.turn()).await {
                Ok(Next::Again) => {}
                Ok(Next::Wait) => {
                    retries = RetryState::default();
                    self.wake.notified().await;
                }
                Ok(Next::Finished) => return,
                Err(error) => {
                    let retry = retries.failed(Instant::now(), error.is_transient(), self.requested);
                    self.stalls.driver_failed(&self.context, &error, retry.failing_for.max(began.elapsed()));
                    if retry.give_up && self.mode == Mode::Normal {
                        tracing::error!(%error, "the run can't continue, and is being ended");
                        self.mode = Mode::LastResort { reason: error.to_string() };
                        retries = RetryState::default();
                        continue;
                    }
                    // Even after giving up, because the run's end has to be recorded.
                    let pause = retry.pause;
                    tracing::error!(%error, ?pause, "can't continue the run; trying again");
                    // Ignore wakeups briefly, so that they cannot cause a busy loop.
                    sleep(MIN_RETRY_DELAY).await;
                    tokio::select! {
                        () = sleep(pause.saturating_sub(MIN_RETRY_DELAY)) => {}
                        () = self.wake.notified() => {}
                    }
                }
            }
        }
    }

    async fn turn(&mut self) -> Result<Next, DriverError> {
        fault::point(&self.context.data_dir, "run-actor");
        self.context.authz.reload_if_stale().await?;
        let run = self.context.store.run(self.run).await?;
        self.stalls.publish(&self.context, &run).await;
        // The user's cancel follows the repair. If the run ended before it, nothing would record that a user had stopped it.
        let is_canceled = run.state.execution().is_some_and(|(_, requested)| requested != Execution::Running);
        if run.damaged.is_some() && !is_canceled && !run.state.is_final() {
            return Ok(Next::Wait);
        }
        if let (Some(words), Mode::Normal) = (&run.damaged, &self.mode) {
            self.mode = Mode::LastResort { reason: words.clone() };
        }
        let followed = match self.mode {
            Mode::Normal => Box::pin(self.context.follow_consent(&run)).await?,
            Mode::LastResort { .. } => Followed::Unchanged(Decision::OFF),
        };
        let Followed::Unchanged(auto_apply) = followed else { return Ok(Next::Again) };
        let due = due(run.state, run.facts.under(&auto_apply));
        let is_idle = self.mode == Mode::Normal && parking::is_idle(&run, due.as_ref(), self.context.now());
        if is_idle && !self.was_idle {
            checkouts::park(&self.context.runner.run_dir(run.id)).await;
        }
        self.was_idle = is_idle;
        match due {
            Some(Due::WaitInQueue) if let Some(stage) = run.entry().awaits_agent() => {
                Box::pin(self.delegate(&run, stage, Execution::Running)).await
            }
            // The workspace actor starts queued runs.
            None | Some(Due::WaitInQueue) => Ok(Next::Wait),
            Some(Due::AutoApply) => {
                let (by, update) = (store::Actor::System, RunUpdate::default());
                after(
                    &run,
                    self.context.record_with(&run, Event::AutoApply, by, None, update, auto_apply).await,
                )
            }
            Some(Due::RunTasks(stage)) => self.await_run_tasks(&run, stage).await,
            Some(Due::Execute(stage, requested)) => Box::pin(self.execute(&run, stage, requested)).await,
            Some(Due::CleanUp) => {
                if run.facts.on_agent
                    && let Err(error) = turn::withdraw(&self.context, &run).await
                {
                    tracing::warn!(%error, "cannot withdraw the jobs of a finished run; no agent can start them");
                }
                let logs = run.logs.into_keys().collect();
                self.context.clean_up(run.id, logs).await;
                Ok(Next::Finished)
            }
        }
    }

    /// Calls the stage's run tasks, and records the outcome once all have finished.
    #[tracing::instrument(name = "tasks", skip_all, fields(stage = stage.as_str()))]
    async fn await_run_tasks(&self, run: &Run, stage: TaskStage) -> Result<Next, DriverError> {
        let answer = match &self.mode {
            Mode::Normal => {
                match self.unless_changed(run, run_tasks::turn(&self.context, run, stage)).await? {
                    // The run changed, and may have been canceled.
                    None => return Ok(Next::Again),
                    Some(answer) => answer?,
                }
            }
            Mode::LastResort { reason } => {
                Some(Err(format!("signalbox could not continue this run: {reason}")))
            }
        };
        let Some(answer) = answer else {
            // Poll, because storing a task result does not wake the driver.
            let _ = tokio::time::timeout(TASK_POLL_INTERVAL, self.wake.notified()).await;
            return Ok(Next::Again);
        };
        let workspace = self.context.store.workspace(run.workspace).await?;
        let policies = self.context.authorizer().has_policies(&workspace);
        let event = Event::TasksEnded { stage, passed: answer.is_ok(), policies };
        let why = answer.err();
        // A post-apply task cannot fail the run.
        let error = why.clone().filter(|_| stage != TaskStage::PostApply);
        let log = match &error {
            Some(why) => run_tasks::failure_log(&self.context, stage, why).await?,
            None => None,
        };
        self.record(
            run,
            event,
            why,
            RunUpdate { failure: error.map(Into::into), log, ..RunUpdate::default() },
        )
        .await
    }

    /// Reconciles the stage's execution with the requested action, and concludes the stage once it ends.
    #[tracing::instrument(name = "stage", skip_all, fields(%stage))]
    async fn execute(&mut self, run: &Run, stage: Stage, requested: Execution) -> Result<Next, DriverError> {
        let job = Job::of(run, stage);
        let run_dir = RunDir::new(&self.context.data_dir, run.id);
        let directory = job.directory(&run_dir);
        let last_resort = self.mode != Mode::Normal;
        let grace = self.context.config().server.cancel_grace;
        let request = Request { stage, action: requested, grace, has_given_up: last_resort };
        self.requested = request.effective_action();
        // A damaged record may have lost its facts.
        if matches!(job, Job::Stage(Stage::Plan | Stage::Apply))
            && (run.facts.on_agent
                || last_resort && self.context.store.job(run.id, stage).await.is_ok_and(|job| job.is_some()))
        {
            return Box::pin(self.delegate(run, stage, self.requested)).await;
        }
        let mut caller =
            LocalStage { context: &self.context, run, job, wake: &self.wake, loan: &mut self.loan };
        match self.supervisor.turn(&directory, request, &mut caller).await? {
            Turn::Again => Ok(Next::Again),
            Turn::Refused(why) => self.refuse(run, why).await,
            Turn::Ended(ended) => {
                Box::pin(self.conclude(run, stage, job, Some((&directory, request)), &ended)).await
            }
        }
    }

    /// Ends a stage that cannot be executed.
    async fn refuse(&self, run: &Run, why: String) -> Result<Next, DriverError> {
        let stage = run.state.stage();
        let so_far = log::persist(&self.context, run, stage).await.unwrap_or_default();
        let log = log::with_message(&self.context, stage, so_far, &[format!("Error: {why}")]).await;
        let Conclusion { event, why, update } = stage::failed(stage, why);
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Delegates the stage to an agent, and concludes it once it ends.
    async fn delegate(&mut self, run: &Run, stage: Stage, requested: Execution) -> Result<Next, DriverError> {
        match turn::turn(&self.context, run, stage, requested, self.mode == Mode::Normal).await? {
            Progress::Changed => Ok(Next::Again),
            Progress::Waiting(stall) => {
                self.stalls.of_agent = stall;
                Ok(Next::Wait)
            }
            // Only a launched stage can fail.
            _ if run.state.execution().is_none() => {
                self.record(run, Event::Launch, None, RunUpdate::default()).await
            }
            Progress::Refused(why) => self.refuse(run, why).await,
            Progress::Ended(ended) => {
                Box::pin(self.conclude(run, stage, Job::Stage(stage), None, &ended)).await
            }
        }
    }

    /// Stores an ended stage's results and records its event. `local` is set if it executed on this machine.
    async fn conclude(
        &self,
        run: &Run,
        stage: Stage,
        job: Job,
        local: Option<(&Path, Request)>,
        ended: &Ended,
    ) -> Result<Next, DriverError> {
        let context = &self.context;
        fault::point(&context.data_dir, "run-actor-conclude");
        // First, because storing the log erases a printed state from it.
        let rescued = match printed::rescue(context, run, stage, ended).await {
            Err(error) if error.is_transient() => return Err(error.into()),
            rescued => rescued,
        };
        // Before anything is masked.
        let unmasked = match job {
            Job::Stage(Stage::Plan) => self.learn_secrets(run).await?,
            _ => None,
        };
        let conclude = async {
            if let Some(why) = unmasked {
                return Ok(stage::failed(stage, why));
            }
            match &self.mode {
                // An apply that never started has no outcome of its own.
                Mode::LastResort { reason } if stage != Stage::Apply || ended.never_ran() => {
                    Ok(stage::failed(stage, format!("signalbox could not continue this run: {reason}")))
                }
                _ => stage::conclude(context, run, job, ended).await,
            }
        };
        // These run concurrently, since all wait for the disk. Every process must exit before the end is recorded.
        let settle = self.unless_changed(run, async {
            let Some((directory, request)) = local else { return Ok(()) };
            self.supervisor.wait_for_exit(directory, request).await
        });
        let keep_log = async {
            rescued?;
            match job {
                // After a successful fetch, the plan continues the same log.
                Job::Fetch => Ok(None),
                // The log is masked with the secrets of the new state, which is not stored yet.
                Job::Stage(Stage::Apply) => Ok(None),
                Job::Stage(stage) => log::persist(context, run, stage).await,
            }
        };
        let (conclusion, log, settled) = tokio::join!(conclude, keep_log, settle);
        match settled? {
            // The run changed, and may have been canceled.
            None => return Ok(Next::Again),
            Some(exited) => exited?,
        }
        // A stage that may have written state ends only once that state is stored.
        let Conclusion { event, why, update } = conclusion?;
        let is_log_due = match job {
            Job::Fetch => event != Event::Fetched,
            Job::Stage(stage) => stage == Stage::Apply && log.is_ok(),
        };
        let log = if is_log_due { log::persist(context, run, stage).await } else { log };
        let log = match log {
            Err(error) if error.is_transient() && self.mode == Mode::Normal => return Err(error.into()),
            // The log stays in the run directory.
            Err(error) => {
                tracing::error!(%error, "the log of the stage can't be stored");
                None
            }
            Ok(log) => log,
        };
        let closing = stage::closing_message(context, run, &update, ended).await?;
        let log = if log.is_none() || closing.is_empty() {
            log
        } else {
            log::with_message(context, stage, log, &closing).await
        };
        match Box::pin(check_results::hooks::keep(context, run, stage, ended)).await {
            Err(error) if error.is_transient() && self.mode == Mode::Normal => return Err(error.into()),
            Err(error) => tracing::error!(%error, "the results of the stage's hooks can't be stored"),
            Ok(()) => {}
        }
        let took = context.now().duration_since(run.state_changed_at);
        crate::measure::stage(job.name(), Duration::try_from(took).unwrap_or_default());
        fault::point(&context.data_dir, "run-actor-record");
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Adds the secrets in the outputs that an ended plan has read. If that fails, withholds its log, and returns the plan's error.
    async fn learn_secrets(&self, run: &Run) -> Result<Option<String>, DriverError> {
        let is_retried = |error: &StageError| error.is_transient() && self.mode == Mode::Normal;
        let error = match Box::pin(stage::read_states::mask_outputs(&self.context, run)).await {
            Ok(()) => return Ok(None),
            Err(error) if is_retried(&error) => return Err(error.into()),
            Err(error) => error,
        };
        match log::withhold(&self.context, run, Stage::Plan).await {
            Err(error) if is_retried(&error) => return Err(error.into()),
            Err(error) => tracing::error!(%error, "the log of the plan can't be withheld"),
            Ok(()) => {}
        }
        Ok(Some(format!(
            "the secrets of the states that the plan reads are unknown, so its log is withheld: {error}"
        )))
    }

    /// Records a system event.
    async fn record(
        &self,
        run: &Run,
        event: Event,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<Next, DriverError> {
        let by = store::Actor::System;
        let recorded = match self.mode {
            Mode::Normal => self.context.record(run, event, by, why, update).await,
            // Skip the permission lookup, which may be the cause of the failures.
            Mode::LastResort { .. } => {
                self.context.record_with(run, event, by, why, update, Decision::OFF).await
            }
        };
        after(run, recorded)
    }

    /// Awaits `work`, or drops it and returns `None` if the run changes first.
    async fn unless_changed<T>(
        &self,
        run: &Run,
        work: impl Future<Output = T>,
    ) -> Result<Option<T>, store::Error> {
        tokio::select! {
            done = work => Ok(Some(done)),
            changed = run_changed(&self.context, &self.wake, run) => changed.map(|()| None),
        }
    }
}

/// The step after recording an event of `run`. If the run changed concurrently, the driver takes another turn.
fn after(run: &Run, recorded: Result<Run, RecordError>) -> Result<Next, DriverError> {
    match recorded {
        Ok(_) => Ok(Next::Again),
        Err(RecordError::Illegal(illegal)) if illegal.state != run.state => Ok(Next::Again),
        Err(error) => Err(error.into()),
    }
}

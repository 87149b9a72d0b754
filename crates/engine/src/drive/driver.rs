//! Driving one run: see what is due in its state, do it, record what came of it, until it is over.
//!
//! A [`Driver`] is a level-triggered loop. It remembers nothing of the run: each turn reads the record, and does what that
//! asks for. So it makes no difference whether it is the first that drives this run, or goes on where another died, in
//! this daemon or the last one.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use lifecycle::id::RunId;
use lifecycle::{Due, Event, Execution, Stage, TaskStage, WorkspaceRights, due};
use runner::Ended;
use runner::supervisor::{Request, RetryState, Supervisor, Turn};
use store::{RecordError, Run, RunUpdate};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::agents::turn::{self, Progress};
use crate::context::Context;
use crate::drive::error::DriverError;
use crate::drive::local_stage::{LocalStage, run_changed};
use crate::drive::slot_loan::SlotLoan;
use crate::drive::stall::Stalls;
use crate::logs::log;
use crate::stage::{self, Conclusion, Job};
use crate::state::printed;
use crate::{fault, run_tasks};
use lifecycle::StageError;
use runner::RunDir;

/// How a run is driven.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Mode {
    /// As it should be.
    Ordinary,
    /// To its end, since its driver failed again and again: nothing more is launched, a plan or a policy check is killed, and
    /// the run ends errored. An apply is never killed for a fault of ours: it goes on to its own end, which decides,
    /// unless somebody cancels it.
    LastResort {
        /// Why, in words.
        reason: String,
    },
}

/// Drives one run.
pub(crate) struct Driver {
    context: Arc<Context>,
    run: RunId,
    mode: Mode,
    /// Somebody asks to look again.
    wake: Arc<Notify>,
    /// The action that the last turn requested of the execution.
    requested: Execution,
    supervisor: Supervisor,
    loan: SlotLoan,
    stalls: Stalls,
}

/// What comes after a turn.
enum Next {
    /// There may be more to do at once.
    Again,
    /// A person is waited for, or the run's turn.
    Wait,
    /// The run is over, and nothing is left to do.
    Over,
}

/// The least time between two turns of which the first failed.
const LEAST_PAUSE: Duration = Duration::from_millis(250);

/// How often the answers of other systems are looked for.
const TASKS_PAUSE: Duration = Duration::from_secs(1);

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
        }
    }

    /// Drives the run until it is over and cleaned up after.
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
                Ok(Next::Over) => return,
                Err(error) => {
                    let retry = retries.failed(Instant::now(), error.is_transient(), self.requested);
                    self.stalls.driver_failed(&self.context, &error, retry.failing_for.max(began.elapsed()));
                    if retry.give_up && self.mode == Mode::Ordinary {
                        tracing::error!(%error, "the run can't continue, and is being ended");
                        self.mode = Mode::LastResort { reason: error.to_string() };
                        retries = RetryState::default();
                        continue;
                    }
                    // Even after giving up, because the run's end has to be recorded.
                    let pause = retry.pause;
                    tracing::error!(%error, ?pause, "can't continue the run; trying again");
                    // whoever wakes it may have caused the failure, and must not make it spin
                    sleep(LEAST_PAUSE).await;
                    tokio::select! {
                        () = sleep(pause.saturating_sub(LEAST_PAUSE)) => {}
                        () = self.wake.notified() => {}
                    }
                }
            }
        }
    }

    async fn turn(&mut self) -> Result<Next, DriverError> {
        fault::point(&self.context.data_dir, "run-actor");
        self.context.refresh_stale_directory().await?;
        let run = self.context.store.run(self.run).await?;
        self.stalls.publish(&self.context, &run).await;
        if let (Some(words), Mode::Ordinary) = (&run.damaged, &self.mode) {
            self.mode = Mode::LastResort { reason: words.clone() };
        }
        let facts = match self.mode {
            Mode::Ordinary => self.context.facts_now(&run).await?,
            // nothing is applied any more that was not approved already
            Mode::LastResort { .. } => run.facts.held_by(WorkspaceRights::NONE),
        };
        match due(run.state, facts) {
            Some(Due::Turn) if let Some(stage) = run.entry().awaits_agent() => {
                self.delegate(&run, stage, Execution::Running).await
            }
            // its workspace's actor lets it go
            None | Some(Due::Turn) => Ok(Next::Wait),
            Some(Due::AutoApply) => {
                let applied = self.record(&run, Event::AutoApply, None, RunUpdate::default()).await;
                match applied {
                    // who queued it has lost the right since a moment ago: a person decides
                    Err(DriverError::Record(RecordError::Illegal(_))) => Ok(Next::Again),
                    applied => applied,
                }
            }
            Some(Due::AskOthers(stage)) => self.ask_others(&run, stage).await,
            Some(Due::Execute(stage, wish)) => self.execute(&run, stage, wish).await,
            Some(Due::CleanUp) => {
                if run.facts.on_agent
                    && let Err(error) = turn::withdraw(&self.context, &run).await
                {
                    tracing::warn!(%error, "cannot withdraw the jobs of a finished run; no agent can start them");
                }
                let logs = run.logs.into_keys().collect();
                self.context.clean_up(run.id, logs).await;
                Ok(Next::Over)
            }
        }
    }

    /// Asks other systems what is to be asked now, and goes on when all of them have answered.
    #[tracing::instrument(name = "tasks", skip_all, fields(stage = stage.as_str()))]
    async fn ask_others(&self, run: &Run, stage: TaskStage) -> Result<Next, DriverError> {
        let answer = match &self.mode {
            Mode::Ordinary => {
                match self.unless_changed(run, run_tasks::turn(&self.context, run, stage)).await? {
                    // somebody may not want to wait any longer
                    None => return Ok(Next::Again),
                    Some(answer) => answer?,
                }
            }
            Mode::LastResort { reason } => {
                Some(Err(format!("signalbox could not continue this run: {reason}")))
            }
        };
        let Some(answer) = answer else {
            // what they answer is recorded beside the run, which wakes nobody
            let _ = tokio::time::timeout(TASKS_PAUSE, self.wake.notified()).await;
            return Ok(Next::Again);
        };
        let workspace = self.context.store.workspace(run.workspace).await?;
        let policies = self.context.directory().has_policies(&workspace);
        let event = Event::TasksEnded { stage, passed: answer.is_ok(), policies };
        let why = answer.err();
        // an apply that is over has no error, whoever objects
        let error = why.clone().filter(|_| stage != TaskStage::PostApply);
        let log = match &error {
            Some(why) => run_tasks::log_of_objection(&self.context, stage, why).await?,
            None => None,
        };
        self.record(run, event, why, RunUpdate { error, log, ..RunUpdate::default() }).await
    }

    /// Sees that the stage's execution is as the run's state wants it, and concludes it when it is over.
    #[tracing::instrument(name = "stage", skip_all, fields(%stage))]
    async fn execute(&mut self, run: &Run, stage: Stage, wish: Execution) -> Result<Next, DriverError> {
        let job = Job::of(run, stage);
        let run_dir = RunDir::new(&self.context.data_dir, run.id);
        let directory = job.directory(&run_dir);
        let last_resort = self.mode != Mode::Ordinary;
        let grace = self.context.config().server.cancel_grace;
        let request = Request { stage, action: wish, grace, has_given_up: last_resort };
        self.requested = request.effective_action();
        // a damaged record may have lost its facts
        if matches!(job, Job::Stage(Stage::Plan | Stage::Apply))
            && (run.facts.on_agent
                || last_resort && self.context.store.job(run.id, stage).await.is_ok_and(|job| job.is_some()))
        {
            return self.delegate(run, stage, self.requested).await;
        }
        let mut caller =
            LocalStage { context: &self.context, run, job, wake: &self.wake, loan: &mut self.loan };
        match self.supervisor.turn(&directory, request, &mut caller).await? {
            Turn::Again => Ok(Next::Again),
            Turn::Refused(why) => self.refuse(run, why).await,
            Turn::Ended(ended) => self.conclude(run, stage, job, Some((&directory, request)), &ended).await,
        }
    }

    /// Ends a stage that cannot be executed.
    async fn refuse(&self, run: &Run, why: String) -> Result<Next, DriverError> {
        let stage = run.state.stage();
        let so_far = log::keep(&self.context, run, stage).await.unwrap_or_default();
        let log = log::with_message(&self.context, stage, so_far, &format!("Error: {why}")).await;
        let Conclusion { event, why, update } = stage::failed(stage, why);
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Has an agent execute the stage, and concludes it when it is over.
    async fn delegate(&mut self, run: &Run, stage: Stage, wish: Execution) -> Result<Next, DriverError> {
        match turn::turn(&self.context, run, stage, wish, self.mode == Mode::Ordinary).await? {
            Progress::Changed => Ok(Next::Again),
            Progress::Waiting(stall) => {
                self.stalls.of_agent = stall;
                Ok(Next::Wait)
            }
            // only a launched stage can fail
            _ if run.state.execution().is_none() => {
                self.record(run, Event::Launch, None, RunUpdate::default()).await
            }
            Progress::Refused(why) => self.refuse(run, why).await,
            Progress::Ended(ended) => self.conclude(run, stage, Job::Stage(stage), None, &ended).await,
        }
    }

    /// `local`: the execution's directory and request, if it is on this machine.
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
        let conclude = async {
            match &self.mode {
                // an apply that was never started has no end of its own that could decide
                Mode::LastResort { reason } if stage != Stage::Apply || ended.never_ran() => {
                    Ok(stage::failed(stage, format!("signalbox could not continue this run: {reason}")))
                }
                _ => stage::conclude(context, run, job, ended).await,
            }
        };
        // side by side, since all wait for the disk; when the end is recorded, no process of the execution is alive
        let settle = self.unless_changed(run, async {
            let Some((directory, request)) = local else { return Ok(()) };
            self.supervisor.wait_for_exit(directory, request).await
        });
        let keep_log = async {
            rescued?;
            match job {
                // it goes on in the plan, unless there is none
                Job::Fetch => Ok(None),
                Job::Stage(stage) => log::keep(context, run, stage).await,
            }
        };
        let (conclusion, log, settled) = tokio::join!(conclude, keep_log, settle);
        match settled? {
            // somebody may not want to wait any longer
            None => return Ok(Next::Again),
            Some(exited) => exited?,
        }
        // a stage that could have written state is over only when that is kept
        let Conclusion { event, why, update } = conclusion?;
        let log = if job == Job::Fetch && event != Event::Fetched {
            log::keep(context, run, stage).await
        } else {
            log
        };
        let log = match log {
            Err(StageError::NotNow(why)) if self.mode == Mode::Ordinary => {
                return Err(StageError::NotNow(why).into());
            }
            // it stays where it is
            Err(error) => {
                tracing::error!(%error, "the log of the stage can't be stored");
                None
            }
            Ok(log) => log,
        };
        let log = match stage::closing_message(&update, ended).filter(|_| log.is_some()) {
            Some(message) => log::with_message(context, stage, log, &message).await,
            None => log,
        };
        let took = context.now().duration_since(run.state_changed_at);
        crate::measure::stage(job.name(), Duration::try_from(took).unwrap_or_default());
        fault::point(&context.data_dir, "run-actor-record");
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Records an event that happened by itself. A run that has moved meanwhile is simply looked at again.
    async fn record(
        &self,
        run: &Run,
        event: Event,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<Next, DriverError> {
        let by = store::Actor::System;
        let recorded = match self.mode {
            Mode::Ordinary => self.context.record(run, event, by, why, update).await,
            // what else would have to be read may be what is broken
            Mode::LastResort { .. } => {
                self.context.record_with(run, event, by, why, update, WorkspaceRights::NONE).await
            }
        };
        match recorded {
            Ok(_) => Ok(Next::Again),
            Err(RecordError::Illegal(illegal)) if illegal.state != run.state => Ok(Next::Again),
            Err(error) => Err(error.into()),
        }
    }

    /// Does the work, unless the run's record changes before it is done: then it is dropped.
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

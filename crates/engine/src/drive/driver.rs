//! Driving one run: see what is due in its state, do it, record what came of it, until it is over.
//!
//! A [`Driver`] is a level-triggered loop. It remembers nothing of the run: each turn reads the record, and does what that
//! asks for. So it makes no difference whether it is the first that drives this run, or goes on where another died, in
//! this daemon or the last one.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use executor::{Delivery, Observation, Running};
use lifecycle::id::RunId;
use lifecycle::{Due, Event, Execution, Stage, TaskStage, WorkspaceRights, due};
use runner::Ended;
use store::{RecordError, Run, RunUpdate};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::agents::turn::{self, Progress};
use crate::context::Context;
use crate::drive::slot_loan::SlotLoan;
use crate::drive::trouble::{Past, Trouble, Verdict, pause_after, verdict};
use crate::logs::log;
use crate::stage::{self, Conclusion, Job};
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
    /// What the run's execution was wished for when it was looked at last.
    wish: Option<Execution>,
    /// Since when an execution that runs on is told to end at once.
    killed_at: Option<Instant>,
    loan: SlotLoan,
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

/// How long an executor may leave a kill without an answer.
const ANSWER_PATIENCE: Duration = Duration::from_secs(10);

/// How long an execution may take to end that was told to end at once: the kernel has to take its processes apart.
const KILL_PATIENCE: Duration = Duration::from_secs(30);

/// How long an executor may take to end after its result is there: a disk that is full keeps it for two minutes.
const SETTLE_PATIENCE: Duration = Duration::from_secs(180);

/// How often the answers of other systems are looked for.
const TASKS_PAUSE: Duration = Duration::from_secs(1);

/// How long an executor is given that is about to claim its execution.
const CLAIM_PAUSE: Duration = Duration::from_millis(50);

impl Driver {
    pub(crate) fn new(context: Arc<Context>, run: RunId, mode: Mode, wake: Arc<Notify>) -> Self {
        Self { context, run, mode, wake, wish: None, killed_at: None, loan: SlotLoan::default() }
    }

    /// Drives the run until it is over and cleaned up after.
    #[tracing::instrument(name = "run", parent = None, skip_all, fields(run = %self.run))]
    pub(crate) async fn drive(mut self) {
        let mut past = Past::default();
        loop {
            match Box::pin(self.turn()).await {
                Ok(Next::Again) => {}
                Ok(Next::Wait) => {
                    past = Past::default();
                    self.wake.notified().await;
                }
                Ok(Next::Over) => return,
                Err(trouble) => {
                    let forced = self.wish == Some(Execution::ForceCanceling);
                    let (failures, lasts) = past.failed(Instant::now().into_std());
                    let pause = match verdict(&trouble, failures, lasts, forced) {
                        Verdict::GiveUp if self.mode == Mode::Ordinary => {
                            tracing::error!(error = %trouble, "the run can't continue, and is being ended");
                            self.mode = Mode::LastResort { reason: trouble.to_string() };
                            past = Past::default();
                            continue;
                        }
                        // a full disk, a busy database: the run waits until it is better, and its terraform runs on
                        Verdict::Again(pause) => pause,
                        // there is no end without a record of it
                        Verdict::GiveUp => pause_after(failures),
                    };
                    tracing::error!(error = %trouble, ?pause, "can't continue the run; trying again");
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

    async fn turn(&mut self) -> Result<Next, Trouble> {
        fault::point(&self.context.data_dir, "run-actor");
        self.context.refresh_stale_directory().await?;
        let run = self.context.store.run(self.run).await?;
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
                    Err(Trouble::Record(RecordError::Illegal(_))) => Ok(Next::Again),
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
    async fn ask_others(&self, run: &Run, stage: TaskStage) -> Result<Next, Trouble> {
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
    async fn execute(&mut self, run: &Run, stage: Stage, wish: Execution) -> Result<Next, Trouble> {
        let job = Job::of(run, stage);
        let run_dir = RunDir::new(&self.context.data_dir, run.id);
        let directory = job.directory(&run_dir);
        let last_resort = self.mode != Mode::Ordinary;
        let wish = if last_resort && stage != Stage::Apply { Execution::ForceCanceling } else { wish };
        self.wish = Some(wish);
        // a damaged record may have lost its facts
        if matches!(job, Job::Stage(Stage::Plan | Stage::Apply))
            && (run.facts.on_agent
                || last_resort && self.context.store.job(run.id, stage).await.is_ok_and(|job| job.is_some()))
        {
            return self.delegate(run, stage, wish).await;
        }
        let ended = match self.context.executor.attach(&directory).await {
            Ok(Observation::NotStarted) if wish == Execution::Running && !last_resort => {
                // it is woken when it has one
                let has = |pool| self.context.slots.borrow().has(run.id, pool);
                return if job.needs(run).is_none_or(has) {
                    self.launch(run, job, &directory).await
                } else {
                    Ok(Next::Wait)
                };
            }
            // a launch whose caller died may still be under way: from here on it can't start anything
            Ok(Observation::NotStarted) => match self.revoke(&directory).await {
                Ok(_) => return Ok(Next::Again),
                Err(error) if last_resort => Ended::Unknown(error.to_string()),
                Err(error) => return Err(error.into()),
            },
            Ok(Observation::Running(running)) => {
                if job == Job::Stage(Stage::Plan) {
                    let downloading = running.step.as_deref().is_some_and(runner::steps::is_download);
                    self.loan.update(&self.context.slots, run.id, &run_dir.slot_lock(), downloading);
                }
                self.steer(&directory, &running, wish).await?;
                return Ok(Next::Again);
            }
            Ok(Observation::Finished(result)) => Ended::Finished(result),
            Ok(Observation::Lost(lost)) => Ended::Lost(lost),
            Err(error) if last_resort => {
                if wish == Execution::ForceCanceling {
                    let destroyed = self.context.executor.destroy(&directory).await;
                    let _ =
                        destroyed.inspect_err(|error| tracing::error!(%error, "can't kill the execution"));
                }
                Ended::Unknown(error.to_string())
            }
            Err(error) => return Err(error.into()),
        };
        self.killed_at = None;
        self.conclude(run, stage, job, Some(&directory), &ended).await
    }

    /// Tells a running execution what is wanted of it, and waits until there is something new. One that does not end
    /// although it must is ended without its help.
    async fn steer(
        &mut self,
        directory: &Path,
        running: &Running,
        wish: Execution,
    ) -> Result<(), executor::Error> {
        let executor = self.context.executor.clone();
        let forced = wish == Execution::ForceCanceling;
        if !forced {
            self.killed_at = None;
        }
        let killed_at = *self.killed_at.get_or_insert_with(Instant::now);
        match self.deliver(directory, running, wish).await {
            Ok(Delivery::Accepted) => {}
            Ok(Delivery::NotRunning) => return Ok(()),
            Err(error) if forced && killed_at.elapsed() >= ANSWER_PATIENCE => {
                tracing::warn!(%error, "the executor did not accept the kill request, and is being killed");
                return executor.destroy(directory).await;
            }
            Err(error) => return Err(error),
        }
        let give_up_at = forced.then(|| killed_at + KILL_PATIENCE);
        let gives_up = async {
            match give_up_at {
                Some(at) => tokio::time::sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            over = executor.wait(directory) => drop(over?),
            () = self.wake.notified() => {}
            () = gives_up => {
                tracing::warn!("the executor did not exit after the kill request, and is being killed");
                executor.destroy(directory).await?;
            }
        }
        Ok(())
    }

    async fn launch(&self, run: &Run, job: Job, directory: &Path) -> Result<Next, Trouble> {
        let workspace = self.context.store.workspace(run.workspace).await?;
        match stage::prepare(&self.context, run, &workspace, job).await {
            Ok(spec) => {
                fault::point(&self.context.data_dir, "run-actor-launch");
                let launch = self.context.executor.launch(directory, &spec);
                // a launch may take long, and a cancel does not wait for it
                if self.unless_changed(run, launch).await?.transpose()?.is_some() {
                    tracing::info!("launched");
                }
                Ok(Next::Again)
            }
            Err(StageError::Impossible(why)) => {
                // a launch whose caller died may still be under way
                if self.revoke(directory).await? { self.refuse(run, why).await } else { Ok(Next::Again) }
            }
            Err(error @ StageError::NotNow(_)) => Err(error.into()),
        }
    }

    /// Ends a stage that cannot be executed.
    async fn refuse(&self, run: &Run, why: String) -> Result<Next, Trouble> {
        let stage = run.state.stage();
        let so_far = log::keep(&self.context, run, stage).await.unwrap_or_default();
        let log = log::with_error(&self.context, stage, so_far, &why).await;
        let Conclusion { event, why, update } = stage::failed(stage, why);
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Has an agent execute the stage, and concludes it when it is over.
    async fn delegate(&self, run: &Run, stage: Stage, wish: Execution) -> Result<Next, Trouble> {
        match turn::turn(&self.context, run, stage, wish, self.mode == Mode::Ordinary).await? {
            Progress::Changed => Ok(Next::Again),
            Progress::Waiting => Ok(Next::Wait),
            // only a launched stage can fail
            _ if run.state.execution().is_none() => {
                self.record(run, Event::Launch, None, RunUpdate::default()).await
            }
            Progress::Refused(why) => self.refuse(run, why).await,
            Progress::Ended(ended) => self.conclude(run, stage, Job::Stage(stage), None, &ended).await,
        }
    }

    /// `directory`: of the execution, if it is on this machine.
    async fn conclude(
        &self,
        run: &Run,
        stage: Stage,
        job: Job,
        directory: Option<&Path>,
        ended: &Ended,
    ) -> Result<Next, Trouble> {
        let context = &self.context;
        fault::point(&context.data_dir, "run-actor-conclude");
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
        let settle = self.unless_changed(run, self.settle(directory));
        let keep_log = async {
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
            Some(Err(trouble)) if self.mode == Mode::Ordinary => return Err(trouble),
            Some(_) => {}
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
        let log = match &update.error {
            // every step succeeded, so the log does not explain the error
            Some(why) if ended.failure().is_none() && log.is_some() => {
                log::with_error(context, stage, log, why).await
            }
            _ => log,
        };
        let took = context.now().duration_since(run.state_changed_at);
        crate::measure::stage(job.name(), Duration::try_from(took).unwrap_or_default());
        fault::point(&context.data_dir, "run-actor-record");
        self.record(run, event, why, RunUpdate { log, ..update }).await
    }

    /// Waits until the executor of an execution that is over is gone. It has nothing to do any more but to have its result
    /// made durable.
    async fn settle(&self, directory: Option<&Path>) -> Result<(), Trouble> {
        let Some(directory) = directory else { return Ok(()) };
        let executor = &self.context.executor;
        let forced = self.wish == Some(Execution::ForceCanceling);
        let patience = if forced { KILL_PATIENCE } else { SETTLE_PATIENCE };
        match tokio::time::timeout(patience, executor.settle(directory)).await {
            Ok(settled) => Ok(settled?),
            Err(_) if forced => Ok(executor.destroy(directory).await?),
            Err(_) => {
                Err(StageError::NotNow("its result exists, but its executor has not exited".to_owned())
                    .into())
            }
        }
    }

    /// Records an event that happened by itself. A run that has moved meanwhile is simply looked at again.
    async fn record(
        &self,
        run: &Run,
        event: Event,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<Next, Trouble> {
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

    /// Tells a running execution what is wanted of it. Telling it again changes nothing.
    async fn deliver(
        &self,
        directory: &Path,
        running: &Running,
        wish: Execution,
    ) -> Result<Delivery, executor::Error> {
        let executor = &self.context.executor;
        match wish {
            Execution::Running => Ok(Delivery::Accepted),
            Execution::Canceling if running.interrupted => Ok(Delivery::Accepted),
            Execution::Canceling => {
                executor.interrupt(directory, self.context.config().server.cancel_grace).await
            }
            Execution::ForceCanceling => executor.kill(directory).await,
        }
    }

    /// Sees that an execution which was not started can't be any more; false: it was, or is about to be.
    async fn revoke(&self, directory: &Path) -> Result<bool, executor::Error> {
        let revoked = self.context.executor.revoke(directory).await?;
        if !revoked {
            sleep(CLAIM_PAUSE).await;
        }
        Ok(revoked)
    }

    /// Does the work, unless the run's record changes before it is done: then it is dropped.
    async fn unless_changed<T>(
        &self,
        run: &Run,
        work: impl Future<Output = T>,
    ) -> Result<Option<T>, store::Error> {
        tokio::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return Ok(Some(done)),
                () = self.wake.notified() => {
                    if self.context.store.run(run.id).await?.version != run.version {
                        return Ok(None);
                    }
                }
            }
        }
    }
}

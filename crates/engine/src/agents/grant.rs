//! Starts a job: builds its spec, and serves its inputs.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};

use lifecycle::job::{JobEvent, JobState};
use lifecycle::{Execution, Stage, StageError};
use runner::protocol::{Grant, Ticket};
use runner::run_files::{blocking, create_directory, open_optional, read_sealed, write_sealed};
use runner::transfer::{FileId, JobResult};
use runner::{RunDir, identity};
use store::{Blob, JobRecord, JobUpdate, RecordError, Run};

use super::caller::{AgentCaller, AgentError};
use super::{result, turn};
use crate::context::Context;
use crate::logs::secrets;
use crate::run_data::job_result;
use crate::run_data::shared_files;
use crate::stage::checkouts;
use crate::stage::job::{self, Target};
use crate::{Engine, fault};

/// A file that a job reads.
pub enum JobInput {
    /// A configuration, a state or a plan.
    Blob(Blob),
    /// A snapshot.
    File(File),
}

impl Engine {
    /// Starts a claimed job, and launches the run's stage in the same transaction. Idempotent.
    pub async fn start_job(&self, caller: AgentCaller, ticket: Ticket) -> Result<Grant, AgentError> {
        // An earlier claim, or the token of a single job, may name a run that is being ended.
        self.context.capacity.withheld.released(ticket.run).await;
        let grant = self.grant_job(caller, ticket).await?;
        self.context.store.mark_launch(ticket.run, ticket.stage).await?;
        Ok(grant)
    }

    async fn grant_job(&self, caller: AgentCaller, ticket: Ticket) -> Result<Grant, AgentError> {
        let context = &*self.context;
        let _guard = context.capacity.board.lock(ticket.run).await;
        let record = caller.job(context, ticket).await?;
        let run_dir = RunDir::new(&context.data_dir, ticket.run);
        match record.job.state {
            JobState::Claimed(..) => {}
            // The agent has restarted, or missed the reply.
            JobState::Started(..) => return stored(context, ticket)?.ok_or(AgentError::Withdrawn),
            _ => return Err(AgentError::Withdrawn),
        }
        let run = context.store.run(ticket.run).await?;
        if run.state.is_final() {
            return Err(AgentError::Withdrawn);
        }
        let name = caller.name(context).await?;
        let claim = caller.claim(ticket);
        let change = async |event, update| {
            context.store.change_job(run.id, ticket.stage, event, context.now(), update).await
        };
        let grant = match build(context, &run, &record, ticket, &name).await {
            Err(StageError::Permanent(why)) => {
                let result = Some(job_result::encode(&JobResult::Refused(why))?);
                change(JobEvent::End(claim), JobUpdate { result, ..JobUpdate::default() }).await?;
                return Err(AgentError::Withdrawn);
            }
            grant => grant?,
        };
        let log_start = save(context, &run_dir, &record, &grant).await?;
        let paths = vec![run_dir.job(ticket.stage), run_dir.log(ticket.stage), run_dir.planned_on()];
        shared_files::share(&context.store, &run_dir, paths).await?;
        let start = |launch| context.store.start_job(ticket.stage, claim, log_start, launch);
        let started = match Box::pin(context.launch_with(&run, Some(format!("on agent {name}")), start)).await
        {
            Ok(started) => started,
            Err(RecordError::Store(error)) => return Err(error.into()),
            Err(other) => return Err(store::Error::Refused(other.to_string()).into()),
        };
        if started.is_none() {
            // The run may have been canceled and cleaned up while its secrets were written.
            let run = context.store.run(run.id).await?;
            if run.state.is_final() {
                context.clean_up(run.id, run.logs.into_keys().collect()).await;
            } else {
                Box::pin(turn::set_aside_if_blocked(context, &run)).await?;
            }
            return Err(AgentError::Withdrawn);
        }
        tracing::info!(run = %run.id, stage = %ticket.stage, agent = name, "started on an agent");
        fault::point(&context.data_dir, "job-started");
        Ok(grant)
    }

    /// Lets one execution of a started job launch. A copy of the agent's disk yields a different `execution` ID, so it
    /// cannot repeat the request.
    ///
    /// # Errors
    /// [`AgentError::Withdrawn`] if another execution was allowed to launch, or the run no longer wants one.
    pub async fn launch_job(
        &self,
        caller: AgentCaller,
        ticket: Ticket,
        execution: String,
    ) -> Result<(), AgentError> {
        if !(32..=64).contains(&execution.len()) || !execution.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(AgentError::Rejected("an execution ID has 32 to 64 hexadecimal digits".to_owned()));
        }
        let context = &*self.context;
        let _guard = context.capacity.board.lock(ticket.run).await;
        let record = caller.job(context, ticket).await?;
        let run = context.store.run(ticket.run).await?;
        if !matches!(record.job.state, JobState::Started(..))
            || run.state.execution() != Some((ticket.stage, Execution::Running))
        {
            return Err(AgentError::Withdrawn);
        }
        let (mut event, mut result) = (JobEvent::Renew(caller.claim(ticket)), None);
        if ticket.stage == Stage::Apply && record.execution.is_none_or(|granted| granted == execution) {
            match job::check_still_valid(context, &run).await {
                Err(StageError::Permanent(why)) => {
                    (event, result) = (
                        JobEvent::End(caller.claim(ticket)),
                        Some(job_result::encode(&JobResult::Refused(why))?),
                    );
                }
                checked => checked?,
            }
        }
        let update = JobUpdate { execution: Some(execution), result, ..JobUpdate::default() };
        let changed = context.store.change_job(run.id, ticket.stage, event, context.now(), update).await?;
        if !changed.is_some_and(|record| matches!(record.job.state, JobState::Started(..))) {
            return Err(AgentError::Withdrawn);
        }
        context.capacity.board.health().record_running(run.id, context.now());
        Ok(())
    }

    /// Opens an input file listed in the job's spec.
    ///
    /// # Errors
    /// [`AgentError::Withdrawn`] for any other file.
    pub async fn job_input(
        &self,
        caller: AgentCaller,
        ticket: Ticket,
        id: &FileId,
    ) -> Result<JobInput, AgentError> {
        let context = &*self.context;
        let is_started = matches!(caller.job(context, ticket).await?.job.state, JobState::Started(..));
        if !is_started
            || stored(context, ticket)?.is_none_or(|grant| !grant.spec.inputs().contains(&id.as_str()))
        {
            return Err(AgentError::Withdrawn);
        }
        if let Some(file) = open_optional(&id.path(&RunDir::new(&context.data_dir, ticket.run)))? {
            return Ok(JobInput::File(file));
        }
        let digest = id.as_str().parse().map_err(|_| AgentError::Withdrawn)?;
        match context.store.blobs().open_verified(digest).await {
            Err(error) if !error.is_transient() => {
                tracing::error!(%error, run = %ticket.run, "cannot read an input of a job");
                Err(AgentError::Withdrawn)
            }
            blob => Ok(JobInput::Blob(blob?)),
        }
    }
}

fn stored(context: &Context, ticket: Ticket) -> Result<Option<Grant>, StageError> {
    let path = RunDir::new(&context.data_dir, ticket.run).job(ticket.stage);
    match read_sealed::<Grant>(&context.cipher(), &path) {
        Err(StageError::Permanent(error)) => {
            tracing::error!(%error, "cannot read a job");
            Ok(None)
        }
        grant => Ok(grant?.filter(|grant| grant.ticket == ticket)),
    }
}

async fn build(
    context: &Context,
    run: &Run,
    record: &JobRecord,
    ticket: Ticket,
    agent: &str,
) -> Result<Grant, StageError> {
    if ticket.stage == Stage::Plan {
        // The run may have waited long for an agent.
        Box::pin(context.refresh_credentials(run)).await?;
    }
    let settings = job::settings_of(context, run)?;
    let workspace = context.store.workspace(run.workspace).await?;
    context.settings.pool_for(&workspace, record.pool).await?;
    let mut spec = if ticket.stage == Stage::Apply {
        let base = checkouts::base(context, run, &workspace, &settings).await?;
        let snapshot = result::unpack_plan(context, run.id, base).await?;
        job::apply(context, run, &workspace, Some((agent, snapshot))).await?
    } else {
        job::plan(context, run, &workspace, Target::Agent(agent)).await?
    };
    if context.store.blobs().keys().current().is_some() {
        spec.make_checkout_temporary();
    }
    Ok(Grant {
        ticket,
        spec,
        // The daemon masks the others itself, because they can be another workspace's.
        secrets: secrets::secret_texts(&settings),
        run_variables: settings.run_variables,
        snapshot: ticket.stage == Stage::Plan && !run.facts.plan_only,
    })
}

/// Writes the grant durably. Returns where the job's output begins in the stage's log.
async fn save(
    context: &Context,
    run_dir: &RunDir,
    record: &JobRecord,
    grant: &Grant,
) -> Result<u64, StageError> {
    let (stage, path) = (record.job.stage, run_dir.job(record.job.stage));
    write_sealed(&context.cipher(), &path, grant)
        .map_err(|error| StageError::file("write", &path, &error))?;
    // The daemon needs the identity tokens to mask them in the plan.
    identity::provide(&grant.spec.identity, run_dir, &mut Default::default())?;
    let (run_dir, earlier_start) = (run_dir.clone(), record.log_start);
    blocking(move || {
        create_directory(&run_dir.execution(stage))?;
        let write = || -> io::Result<u64> {
            let mut log = OpenOptions::new().create(true).append(true).open(run_dir.log(stage))?;
            if earlier_start.is_some_and(|start| log.metadata().is_ok_and(|log| log.len() > start)) {
                log.write_all(b"\nThe agent stopped responding. Planning again.\n\n")?;
            }
            executor::sync_together(&[File::open(&path)?, File::open(run_dir.root())?])?;
            Ok(log.metadata()?.len())
        };
        write().map_err(|error| StageError::file("write to", run_dir.root(), &error))
    })
    .await
}

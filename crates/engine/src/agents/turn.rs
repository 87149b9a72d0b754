//! The driver's turn for a stage that runs on an agent.

use lifecycle::job::{JobEvent, JobState, LEASE};
use lifecycle::readiness::Stall;
use lifecycle::{Execution, Stage, StageError};
use runner::protocol::Order;
use runner::run_files::create_directory;
use runner::transfer::JobResult;
use runner::{Ended, RunDir};
use store::{JobRecord, JobUpdate, Run};

use super::result;
use crate::capacity::health::agent_stall;
use crate::context::Context;
use crate::run_data::job_result;

/// The progress of a delegated stage.
pub(crate) enum Progress {
    /// The job has just changed.
    Changed,
    /// The job is queued or running, and possibly stalled.
    Waiting(Option<Stall>),
    /// The stage cannot be executed, for this reason.
    Refused(String),
    /// The stage has ended, and its files are in the run directory.
    Ended(Ended),
}

/// Offers the stage to agents, forwards cancel requests, and expires leases. Launches nothing unless `may_start`.
pub(crate) async fn turn(
    context: &Context,
    run: &Run,
    stage: Stage,
    requested: Execution,
    may_start: bool,
) -> Result<Progress, StageError> {
    let may_start = may_start && requested == Execution::Running;
    if set_aside_if_blocked(context, run).await? {
        return Ok(Progress::Waiting(None));
    }
    let never_started = || Progress::Ended(Ended::never_started(context.now()));
    let record = match (context.store.job(run.id, stage).await?, &run.options.agent_pool) {
        (Some(record), _) => record,
        (None, Some(pool)) if may_start => context.store.offer_job(run.id, stage, pool.id).await?,
        (None, _) => return Ok(never_started()),
    };
    let change = async |event, update| {
        context.store.change_job(run.id, stage, event, context.now(), update).await.map(|_| Progress::Changed)
    };
    let is_unstarted = matches!(record.job.state, JobState::Offered | JobState::Claimed(..));
    let due = record.job.due(requested, context.now(), context.listening_since);
    if let Some(event) = due.or((is_unstarted && !may_start).then_some(JobEvent::Revoke)) {
        if matches!(event, JobEvent::Expire | JobEvent::Abandon) {
            tracing::warn!(%stage, "the agent has not renewed its lease");
        }
        return Ok(change(event, JobUpdate::default()).await?);
    }
    if record.job.state == JobState::Offered {
        if run.entry().awaits_agent() == Some(Stage::Plan) && Box::pin(context.follow_pool(run)).await? {
            return Ok(Progress::Changed);
        }
        let workspace = context.store.workspace(run.workspace).await?;
        if let Err(refusal) = context.settings.pool_for(&workspace, record.pool).await {
            let why = match refusal.into() {
                StageError::Permanent(why) => why,
                transient => return Err(transient),
            };
            let result = Some(job_result::encode(&JobResult::Refused(why))?);
            return Ok(change(JobEvent::Revoke, JobUpdate { result, ..JobUpdate::default() }).await?);
        }
    }
    let order = match requested {
        Execution::Running => Order::Run,
        Execution::Canceling => Order::Interrupt,
        Execution::ForceCanceling => Order::Kill,
    };
    context.capacity.board.post(run, &record, order);
    let unpacked = async || match job_result::decode(&record)? {
        JobResult::Refused(why) => Ok(Progress::Refused(why)),
        JobResult::Executed(executed) => {
            result::unpack(context, run.id, stage, executed).await.map(Progress::Ended)
        }
    };
    match record.job.state {
        JobState::Offered | JobState::Claimed(..) | JobState::Started(..) => {
            Ok(Progress::Waiting(stall(context, run, &record).await?))
        }
        JobState::Revoked if record.result.is_none() => Ok(never_started()),
        JobState::Revoked | JobState::Ended(_) => match unpacked().await {
            Err(StageError::Permanent(why)) => Ok(Progress::Ended(Ended::Unknown(why))),
            progress => progress,
        },
        JobState::Lost(agent) => {
            // The run directory is missing after a restore.
            create_directory(RunDir::new(&context.data_dir, run.id).root())?;
            let name = job_result::agent_name(&context.store, agent).await?;
            Ok(Progress::Ended(Ended::Unknown(format!("agent {name} did not report a result"))))
        }
    }
}

/// Takes the job of a run that has to wait off the board, and says whether it did. Otherwise an agent would claim the job
/// again and again. [`turn`] posts it when the run may start.
pub(super) async fn set_aside_if_blocked(context: &Context, run: &Run) -> Result<bool, store::Error> {
    let is_blocked = context.is_blocked(run).await?;
    if is_blocked {
        context.capacity.board.remove(run.id);
    }
    Ok(is_blocked)
}

/// The fault that holds up an open job.
async fn stall(context: &Context, run: &Run, record: &JobRecord) -> Result<Option<Stall>, store::Error> {
    const SILENT: &str =
        "it has stopped reporting on this apply. Restore the agent, or cancel and then force-cancel the run";
    let now = context.now();
    Ok(match record.job.agent() {
        Some(agent) if record.job.has_expired(now, context.listening_since) => {
            Some(agent_stall(&job_result::agent_name(&context.store, agent).await?, SILENT))
        }
        Some(_) => context.capacity.board.health().job_problem(run.id, record.job.epoch),
        // A healthy agent may be about to claim it.
        None if now.duration_since(run.state_changed_at) < LEASE / 3 => None,
        None => context.capacity.board.health().disk_problem(record.pool, now),
    })
}

/// Revokes the unstarted jobs of a finished run.
pub(crate) async fn withdraw(context: &Context, run: &Run) -> Result<(), store::Error> {
    context.capacity.board.remove(run.id);
    for stage in [Stage::Plan, Stage::Apply] {
        let job = context.store.job(run.id, stage).await?.map(|record| record.job);
        if job.is_some_and(|job| job.after(JobEvent::Revoke, context.now()).is_some()) {
            context
                .store
                .change_job(run.id, stage, JobEvent::Revoke, context.now(), JobUpdate::default())
                .await?;
        }
    }
    Ok(())
}

//! What a run's driver does about a stage that an agent executes.

use lifecycle::job::{JobEvent, JobState};
use lifecycle::{Execution, Stage, StageError};
use runner::protocol::Order;
use runner::run_files::create_directory;
use runner::transfer::JobResult;
use runner::{Ended, RunDir};
use store::{JobUpdate, Run};

use super::caller::name_of;
use super::result;
use crate::context::Context;

/// Where the stage is.
pub(crate) enum Progress {
    /// Its job has just changed.
    Changed,
    /// An agent is awaited, or is working.
    Waiting,
    /// It cannot be executed, for this reason.
    Refused(String),
    /// It is over, and its files are in the run's directory.
    Ended(Ended),
}

/// Offers the stage, passes on the run's wish, and expires leases. `may_start` is false if nothing may be launched any more.
pub(crate) async fn turn(
    context: &Context,
    run: &Run,
    stage: Stage,
    wish: Execution,
    may_start: bool,
) -> Result<Progress, StageError> {
    let may_start = may_start && wish == Execution::Running;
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
    let due = record.job.due(wish, context.now(), context.hears_since);
    if let Some(event) = due.or((is_unstarted && !may_start).then_some(JobEvent::Revoke)) {
        if matches!(event, JobEvent::Expire | JobEvent::Abandon) {
            tracing::warn!(%stage, "the agent has not renewed its lease");
        }
        return Ok(change(event, JobUpdate::default()).await?);
    }
    if record.job.state == JobState::Offered {
        let workspace = context.store.workspace(run.workspace).await?;
        if let Err(refusal) = context.pool_for(&workspace, record.pool).await {
            let why = match refusal.into() {
                StageError::Impossible(why) => why,
                transient => return Err(transient),
            };
            let result = Some(result::encode(&JobResult::Refused(why))?);
            return Ok(change(JobEvent::Revoke, JobUpdate { result, ..JobUpdate::default() }).await?);
        }
    }
    let order = match wish {
        Execution::Running => Order::Run,
        Execution::Canceling => Order::Interrupt,
        Execution::ForceCanceling => Order::Kill,
    };
    context.agents.post(run, &record, order);
    let unpacked = async || match result::decode(&record)? {
        JobResult::Refused(why) => Ok(Progress::Refused(why)),
        JobResult::Executed(executed) => {
            result::unpack(context, run.id, stage, executed).await.map(Progress::Ended)
        }
    };
    match record.job.state {
        JobState::Offered | JobState::Claimed(..) | JobState::Started(..) => Ok(Progress::Waiting),
        JobState::Revoked if record.result.is_none() => Ok(never_started()),
        JobState::Revoked | JobState::Ended(_) => match unpacked().await {
            Err(StageError::Impossible(why)) => Ok(Progress::Ended(Ended::Unknown(why))),
            progress => progress,
        },
        JobState::Lost(agent) => {
            // a restored data directory has none
            create_directory(RunDir::new(&context.data_dir, run.id).root())?;
            let name = name_of(context, agent).await?;
            Ok(Progress::Ended(Ended::Unknown(format!("agent {name} did not report a result"))))
        }
    }
}

/// Withdraws the offers of a run that is over.
pub(crate) async fn withdraw(context: &Context, run: &Run) -> Result<(), store::Error> {
    context.agents.remove(run.id);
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

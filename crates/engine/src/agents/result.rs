//! Reads the results that agents reported.

use lifecycle::id::RunId;
use lifecycle::{Stage, StageError};
use runner::checkouts::Base;
use runner::run_files::blocking;
use runner::transfer::{Executed, JobResult, Snapshot};
use runner::{Ended, RunDir};
use store::JobRecord;

use super::caller::name_of;
use crate::context::Context;
use crate::runs::shared_files;

pub(super) fn encode(result: &JobResult) -> Result<String, StageError> {
    serde_json::to_string(result)
        .map_err(|error| StageError::Permanent(format!("cannot store the agent's result: {error}")))
}

pub(super) fn decode(record: &JobRecord) -> Result<JobResult, StageError> {
    serde_json::from_str(record.result.as_deref().unwrap_or_default())
        .map_err(|error| StageError::Permanent(format!("the agent's result is damaged: {error}")))
}

/// Unpacks the result's files into the layout of a local execution.
pub(super) async fn unpack(
    context: &Context,
    run: RunId,
    stage: Stage,
    executed: Box<Executed>,
) -> Result<Ended, StageError> {
    context.runner.release_workdir(run).await;
    let run_dir = RunDir::new(&context.data_dir, run);
    shared_files::restore_transfers(context, &run_dir, executed.files().cloned().collect()).await?;
    blocking(move || executed.unpack(&run_dir, stage)).await
}

/// Unpacks the plan's result again, because only its transferred files survive a power cut. Returns its working directory.
pub(super) async fn unpack_plan(
    context: &Context,
    run: RunId,
    base: Option<Base>,
) -> Result<Snapshot, StageError> {
    let missing =
        || StageError::Permanent("the plan's working directory is missing; start a new run".to_owned());
    let record = context.store.job(run, Stage::Plan).await?.ok_or_else(missing)?;
    let JobResult::Executed(executed) = decode(&record)? else { return Err(missing()) };
    let snapshot = executed.snapshot(base).ok_or_else(missing)?;
    unpack(context, run, Stage::Plan, executed).await?;
    Ok(snapshot)
}

/// The agent of an apply whose files have not arrived, and the directory in which it retains them.
pub(crate) async fn undelivered(context: &Context, run: RunId) -> Result<Option<String>, StageError> {
    let Some(record) = context.store.job(run, Stage::Apply).await? else { return Ok(None) };
    let has_arrived =
        record.result.is_some() && !decode(&record).is_ok_and(|result| result.files().is_empty());
    let Some(agent) = record.job.agent().filter(|_| !has_arrived) else { return Ok(None) };
    let (_, data_dir) = record.site.as_deref().and_then(|site| site.split_once(' ')).unwrap_or_default();
    let directory = RunDir::new(data_dir.as_ref(), run).work();
    Ok(Some(format!("{} on agent {}", directory.display(), name_of(context, agent).await?)))
}

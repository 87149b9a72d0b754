//! Stores agents and their jobs.

use jiff::Timestamp;
use lifecycle::id::{AgentId, AgentPoolId, RunId, WorkspaceId};
use lifecycle::job::{Claim, Job, JobEvent};
use lifecycle::{Execution, Stage};

use super::{Change, Records, Store, runs};
use crate::consent_inputs::Lapses;
use crate::db::Statement;
use crate::record::{Agent, JobRecord, JobUpdate, Launch};
use crate::sql::read::Record;
use crate::writer::Tx;
use crate::{Error, RecordError, sql};

impl Store {
    /// Records an agent's contact.
    pub async fn put_agent(&self, agent: Agent) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_nothing();
            Box::pin(async move { sql::agents::put(tx.sql(), &agent).await })
        })
        .await
    }

    /// Removes idle agents last seen before `since`.
    pub async fn remove_unseen_agents(&self, since: Timestamp) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_nothing();
            Box::pin(sql::agents::remove_unseen(tx.sql(), since))
        })
        .await
    }

    /// Offers a stage to a pool, unless it already has a job. An apply inherits its plan's [`JobRecord::site`].
    pub async fn offer_job(&self, run: RunId, stage: Stage, pool: AgentPoolId) -> Result<JobRecord, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                if let Some(existing) = sql::jobs::of(tx.sql(), run, stage).await? {
                    return Ok(existing);
                }
                let site = sql::jobs::of(tx.sql(), run, Stage::Plan).await?.and_then(|plan| plan.site);
                let record = JobRecord {
                    run,
                    pool,
                    job: Job::offered(stage),
                    site,
                    log_start: None,
                    execution: None,
                    result: None,
                };
                sql::jobs::put(tx.sql(), &record).await?;
                Ok(record)
            })
        })
        .await
    }

    /// Applies an event to a job. Returns `None`, leaving the job unchanged, if the event is not allowed.
    pub async fn change_job(
        &self,
        run: RunId,
        stage: Stage,
        event: JobEvent,
        now: Timestamp,
        update: JobUpdate,
    ) -> Result<Option<JobRecord>, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let Some(record) = job_after(tx, run, stage, event, now, update).await? else {
                    return Ok(None);
                };
                put(tx, &record, event).await.map(|()| Some(record))
            })
        })
        .await
    }

    /// Starts a claimed job, and launches its stage if that is still queued. Returns `None`, leaving the job unchanged, unless the
    /// run then executes this stage.
    ///
    /// # Errors
    /// As [`Store::launch`], except for a run that only has to wait.
    pub async fn start_job(
        &self,
        stage: Stage,
        claim: Claim,
        log_start: u64,
        launch: Launch,
    ) -> Result<Option<JobRecord>, RecordError> {
        let (run, now) = (launch.run, launch.at);
        let event = JobEvent::Start(claim);
        let update = JobUpdate { log_start: Some(log_start), ..JobUpdate::default() };
        self.write(Lapses::AsFound, move |tx| {
            Box::pin(async move {
                let Some(record) = job_after(tx, run, stage, event, now, update).await? else {
                    return Ok(None);
                };
                let mut current = sql::runs::by_id(tx.sql(), run).await?;
                if current.entry().awaits_agent() == Some(stage) {
                    current = match runs::launch(tx, launch).await {
                        Err(RecordError::Held(_)) => return Ok(None),
                        launched => launched?,
                    };
                }
                // The gate may have canceled the run instead.
                if current.state.execution() != Some((stage, Execution::Running)) {
                    return Ok(None);
                }
                put(tx, &record, event).await?;
                Ok(Some(record))
            })
        })
        .await
    }
}

/// The job's record after the event, or `None` if the event is not allowed.
async fn job_after(
    tx: &mut Tx,
    run: RunId,
    stage: Stage,
    event: JobEvent,
    now: Timestamp,
    update: JobUpdate,
) -> Result<Option<JobRecord>, Error> {
    tx.invalidate_nothing();
    let Some(before) = sql::jobs::of(tx.sql(), run, stage).await? else { return Ok(None) };
    let is_in_pool = update.pool.is_none_or(|pool| pool == before.pool);
    let Some(job) = before.job.after(event, now).filter(|_| is_in_pool) else { return Ok(None) };
    let granted = before.execution.filter(|_| job.epoch == before.job.epoch);
    if granted.is_some() && update.execution.is_some() && granted != update.execution {
        return Ok(None);
    }
    Ok(Some(JobRecord {
        job,
        site: update.site.or(before.site),
        log_start: update.log_start.or(before.log_start),
        execution: update.execution.or(granted),
        result: update.result.or(before.result),
        ..before
    }))
}

async fn put(tx: &mut Tx, record: &JobRecord, event: JobEvent) -> Result<(), Error> {
    let workspace = sql::repair::workspace_of(tx.sql(), record.run).await?;
    sql::jobs::put(tx.sql(), record).await?;
    if !matches!(event, JobEvent::Renew(_)) {
        tx.invalidate_only(workspace);
        tx.changed(Change::Run { workspace, run: record.run });
    }
    Ok(())
}

impl Records {
    /// Returns the agent with this ID, if any.
    pub async fn agent(&self, id: AgentId) -> Result<Option<Agent>, Error> {
        sql::agents::by_id(&mut self.reader().await?, id).await
    }

    /// The agents of all pools.
    pub async fn agents(&self) -> Result<Vec<Agent>, Error> {
        sql::agents::all(&mut self.reader().await?).await
    }

    /// The job of a run's stage.
    pub async fn job(&self, run: RunId, stage: Stage) -> Result<Option<JobRecord>, Error> {
        sql::jobs::of(&mut self.reader().await?, run, stage).await
    }

    /// The offered, claimed and started jobs of unfinished runs.
    pub async fn open_jobs(&self) -> Result<Vec<JobRecord>, Error> {
        sql::jobs::open(&mut self.reader().await?).await
    }

    /// The API-managed workspaces that use a pool.
    pub async fn workspaces_of_pool(&self, pool: AgentPoolId) -> Result<Vec<WorkspaceId>, Error> {
        let mut select = Statement::new("SELECT id FROM workspaces WHERE removed_at IS NULL AND ");
        select.push_json_text("settings", "execution-mode", "agent").push(" = ").push_bind(pool.to_string());
        let rows = select.push(" ORDER BY name").fetch_all(&mut self.reader().await?).await?;
        rows.iter().map(|row| Record::new(row)?.parse("id")).collect()
    }
}

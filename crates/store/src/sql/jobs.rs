//! The `jobs` table.

use lifecycle::Stage;
use lifecycle::id::RunId;
use lifecycle::job::{Job, JobState};

use super::read::{Record, integer, time};
use crate::Error;
use crate::db::{Db, Row, query};
use crate::record::JobRecord;

fn read(row: &Row) -> Result<JobRecord, Error> {
    let record = Record::new(row)?;
    let state = match record.get("state")? {
        "offered" => JobState::Offered,
        "claimed" => JobState::Claimed(record.parse("agent")?, record.parse("lease_until")?),
        "started" => JobState::Started(record.parse("agent")?, record.parse("lease_until")?),
        "ended" => JobState::Ended(record.parse("agent")?),
        "revoked" => JobState::Revoked,
        "lost" => JobState::Lost(record.parse("agent")?),
        other => return Err(record.damaged("state", other)),
    };
    let stage = match record.get("stage")? {
        "plan" => Stage::Plan,
        "apply" => Stage::Apply,
        other => return Err(record.damaged("stage", other)),
    };
    Ok(JobRecord {
        run: record.parse("id")?,
        pool: record.parse("pool")?,
        job: Job { stage, epoch: record.count("epoch")?, state },
        site: record.get("site")?,
        log_start: record.get::<Option<i64>>("log_start")?.map(i64::unsigned_abs),
        execution: record.get("execution")?,
        result: record.get("result")?,
    })
}

pub(crate) async fn of(db: &mut Db, run: RunId, stage: Stage) -> Result<Option<JobRecord>, Error> {
    let select = query("SELECT run AS id, jobs.* FROM jobs WHERE run = $1 AND stage = $2");
    select.bind(run.to_string()).bind(stage.as_str()).fetch_optional(db).await?.as_ref().map(read).transpose()
}

pub(crate) async fn remove(db: &mut Db, run: RunId) -> Result<(), Error> {
    query("DELETE FROM jobs WHERE run = $1").bind(run.to_string()).execute(db).await.map(drop)
}

pub(crate) async fn open(db: &mut Db) -> Result<Vec<JobRecord>, Error> {
    let select = "SELECT run AS id, jobs.* FROM jobs WHERE state IN ('offered', 'claimed', 'started') \
        AND EXISTS (SELECT 1 FROM runs WHERE runs.id = jobs.run AND runs.final = 0)";
    Ok(query(select).fetch_all(db).await?.iter().filter_map(|row| read(row).ok()).collect())
}

pub(crate) async fn put(db: &mut Db, record: &JobRecord) -> Result<(), Error> {
    let (state, lease) = match record.job.state {
        JobState::Offered => ("offered", None),
        JobState::Claimed(_, until) => ("claimed", Some(until)),
        JobState::Started(_, until) => ("started", Some(until)),
        JobState::Ended(_) => ("ended", None),
        JobState::Revoked => ("revoked", None),
        JobState::Lost(_) => ("lost", None),
    };
    let upsert = "INSERT INTO jobs (run, stage, pool, state, epoch, agent, lease_until, site, log_start, result, execution) \
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) ON CONFLICT (run, stage) \
        DO UPDATE SET state = $4, epoch = $5, agent = $6, lease_until = $7, site = $8, log_start = $9, result = $10, execution = $11";
    query(upsert)
        .bind(record.run.to_string())
        .bind(record.job.stage.as_str())
        .bind(record.pool.to_string())
        .bind(state)
        .bind(i64::from(record.job.epoch))
        .bind(record.job.agent().map(|agent| agent.to_string()))
        .bind(lease.map(time))
        .bind(&record.site)
        .bind(record.log_start.map(integer).transpose()?)
        .bind(&record.result)
        .bind(&record.execution)
        .execute(db)
        .await?;
    Ok(())
}

//! The `agents` table.

use jiff::Timestamp;
use lifecycle::id::AgentId;

use super::read::{Record, json, time};
use crate::Error;
use crate::db::{Db, Row, query};
use crate::record::Agent;

fn read(row: &Row) -> Result<Agent, Error> {
    let record = Record::new(row)?;
    Ok(Agent {
        id: record.parse("id")?,
        pool: record.parse("pool")?,
        description: record.json("description")?,
        last_seen: record.parse("last_seen")?,
    })
}

/// A damaged row counts as absent: the agent's next contact replaces it.
pub(crate) async fn by_id(db: &mut Db, id: AgentId) -> Result<Option<Agent>, Error> {
    let row = query("SELECT * FROM agents WHERE id = $1").bind(id.to_string()).fetch_optional(db).await?;
    Ok(row.and_then(|row| read(&row).ok()))
}

pub(crate) async fn all(db: &mut Db) -> Result<Vec<Agent>, Error> {
    let rows = query("SELECT * FROM agents ORDER BY id").fetch_all(db).await?;
    Ok(rows.iter().filter_map(|row| read(row).ok()).collect())
}

pub(crate) async fn put(db: &mut Db, agent: &Agent) -> Result<(), Error> {
    let upsert = "INSERT INTO agents (id, pool, description, last_seen) VALUES ($1, $2, $3, $4) \
        ON CONFLICT (id) DO UPDATE SET pool = $2, description = $3, last_seen = $4";
    query(upsert)
        .bind(agent.id.to_string())
        .bind(agent.pool.to_string())
        .bind(json(&agent.description)?)
        .bind(time(agent.last_seen))
        .execute(db)
        .await?;
    Ok(())
}

pub(crate) async fn remove_unseen(db: &mut Db, since: Timestamp) -> Result<(), Error> {
    let delete = "DELETE FROM agents WHERE last_seen < $1 \
        AND id NOT IN (SELECT agent FROM jobs WHERE state IN ('offered', 'claimed', 'started') AND agent IS NOT NULL)";
    query(delete).bind(time(since)).execute(db).await?;
    Ok(())
}

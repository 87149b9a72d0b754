//! The `imports` table.

use jiff::Timestamp;
use lifecycle::claims::Import;
use lifecycle::id::{ChangeId, RunId, WorkspaceId};

use super::read::{Record, json, time};
use super::{push_in, readable};
use crate::Error;
use crate::db::{Db, Statement, query};

pub(crate) async fn set(db: &mut Db, run: RunId, import: &Import, is_proposed: bool) -> Result<(), Error> {
    if is_proposed {
        let expired = "DELETE FROM imports WHERE is_proposed = 1 AND NOT EXISTS (SELECT 1 FROM runs r WHERE r.id = imports.run)";
        query(expired).execute(db).await?;
    }
    let upsert = "INSERT INTO imports (run, workspace, at, objects, is_proposed) VALUES ($1, $2, $3, $4, $5) \
        ON CONFLICT (run) DO UPDATE SET at = excluded.at, objects = excluded.objects";
    let upsert = query(upsert).bind(run.to_string()).bind(import.workspace.to_string());
    upsert.bind(time(import.at)).bind(json(&import.objects)?).bind(is_proposed).execute(db).await.map(drop)
}

const SELECT: &str = "SELECT i.run AS id, i.workspace, i.at, i.objects, r.id AS unfinished FROM imports i \
    LEFT JOIN runs r ON r.id = i.run AND r.final = 0 WHERE ";

pub(crate) async fn since(db: &mut Db, since: Timestamp, or_unfinished: bool) -> Result<Vec<Import>, Error> {
    let mut select = Statement::new(SELECT);
    select.push("i.is_proposed = 0 AND (i.at >= ").push_bind(time(since));
    select.push(if or_unfinished { " OR r.id IS NOT NULL)" } else { ")" });
    read(db, select).await
}

pub(crate) async fn of_workspaces(db: &mut Db, workspaces: &[WorkspaceId]) -> Result<Vec<Import>, Error> {
    let mut select = Statement::new(SELECT);
    push_in(select.push("i.is_proposed = 0 AND i.workspace"), workspaces);
    read(db, select).await
}

pub(crate) async fn of_runs(db: &mut Db, runs: &[RunId]) -> Result<Vec<Import>, Error> {
    let mut select = Statement::new(SELECT);
    push_in(select.push("i.run"), runs);
    read(db, select).await
}

pub(crate) async fn of_change(db: &mut Db, change: ChangeId) -> Result<Vec<Import>, Error> {
    let mut select = Statement::new(SELECT);
    select.push("i.run IN (SELECT id FROM runs WHERE change_id = ").push_bind(change.to_string()).push(")");
    read(db, select).await
}

async fn read(db: &mut Db, mut select: Statement) -> Result<Vec<Import>, Error> {
    select.push(" ORDER BY i.at, i.run");
    Ok(readable(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok(Import {
            workspace: record.parse("workspace")?,
            at: record.parse("at")?,
            is_unfinished: record.get::<Option<&str>>("unfinished")?.is_some(),
            objects: record.json("objects")?,
        })
    }))
}

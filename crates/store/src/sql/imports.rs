//! The `imports` table.

use jiff::Timestamp;
use lifecycle::claims::Import;
use lifecycle::id::RunId;

use super::read::{Record, json, time};
use super::readable;
use crate::Error;
use crate::db::{Db, Statement, query};

pub(crate) async fn set(db: &mut Db, run: RunId, import: &Import) -> Result<(), Error> {
    let upsert = "INSERT INTO imports (run, workspace, at, objects) VALUES ($1, $2, $3, $4) \
        ON CONFLICT (run) DO UPDATE SET at = excluded.at, objects = excluded.objects";
    let upsert = query(upsert).bind(run.to_string()).bind(import.workspace.to_string());
    upsert.bind(time(import.at)).bind(json(&import.objects)?).execute(db).await.map(drop)
}

pub(crate) async fn since(db: &mut Db, since: Option<Timestamp>) -> Result<Vec<Import>, Error> {
    let mut select = Statement::new(
        "SELECT i.run AS id, i.workspace, i.at, i.objects, r.id AS unfinished FROM imports i \
         LEFT JOIN runs r ON r.id = i.run AND r.final = 0 WHERE i.at >= ",
    );
    select.push_bind(since.map(time).unwrap_or_default()).push(" ORDER BY i.at, i.run");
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

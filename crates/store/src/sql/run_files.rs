//! The `run_files` table, which only PostgreSQL has. Backups leave it out, because a restore ends unfinished runs.

use lifecycle::id::RunId;

use super::read::Record;
use crate::db::{Db, query};
use crate::{Digest, Error};

/// A file in the directory of a run, and the blob that has its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunFile {
    /// The run.
    pub run: RunId,
    /// Its path in the run's directory.
    pub name: String,
    /// The blob.
    pub digest: Digest,
}

pub(crate) async fn put(db: &mut Db, file: &RunFile) -> Result<(), Error> {
    let upsert = query(
        "INSERT INTO run_files (run, name, digest) VALUES ($1, $2, $3) ON CONFLICT (run, name) DO UPDATE SET digest = $3",
    );
    upsert
        .bind(file.run.to_string())
        .bind(&file.name)
        .bind(file.digest.to_string())
        .execute(db)
        .await
        .map(drop)
}

pub(crate) async fn all(db: &mut Db) -> Result<Vec<RunFile>, Error> {
    let rows = query("SELECT run AS id, name, digest FROM run_files").fetch_all(db).await?;
    let read = |row| {
        let record = Record::new(row)?;
        Ok(RunFile { run: record.parse("id")?, name: record.get("name")?, digest: record.parse("digest")? })
    };
    rows.iter().map(read).collect()
}

pub(crate) async fn delete_finished(db: &mut Db) -> Result<(), Error> {
    db.run("DELETE FROM run_files WHERE EXISTS (SELECT 1 FROM runs WHERE id = run_files.run AND final = 1)")
        .await
}

pub(crate) async fn delete_orphans(db: &mut Db) -> Result<(), Error> {
    db.run(
        "DELETE FROM run_files WHERE NOT EXISTS (SELECT 1 FROM runs WHERE id = run_files.run AND final = 0)",
    )
    .await
}

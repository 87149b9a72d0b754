//! Rows that an earlier release wrote with the values of run variables.

use std::path::Path;

use lifecycle::id::RunId;
use sqlx::{Connection as _, Executor as _, SqliteConnection};

use super::blob_refs::{self, Holder};
use super::read::json;
use crate::Error;
use crate::record::Run;

pub(crate) async fn runs(db: &mut SqliteConnection) -> Result<Vec<RunId>, Error> {
    let ids: Vec<String> = sqlx::query_scalar("SELECT id FROM runs_with_plaintext").fetch_all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

pub(crate) async fn rewrite(db: &mut SqliteConnection, run: &Run) -> Result<(), Error> {
    sqlx::query("UPDATE runs SET options = $2, plan = $3 WHERE id = $1")
        .bind(run.id.to_string())
        .bind(json(&run.options)?)
        .bind(run.plan.as_ref().map(json).transpose()?)
        .execute(&mut *db)
        .await?;
    blob_refs::refresh(db, Holder::Run, run.id).await
}

/// SQLite leaves replaced content in free pages and in its write-ahead log.
pub(crate) async fn erase(database: &Path) -> Result<(), Error> {
    let mut db = super::writer(database).await?;
    db.execute("VACUUM").await?;
    let is_busy: bool = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(&mut db).await?;
    if is_busy {
        return Err(Error::Refused("another process is reading the database".to_owned()));
    }
    db.execute("DELETE FROM runs_with_plaintext").await?;
    super::lengthen_log(&mut db, database).await?;
    Ok(db.close().await?)
}

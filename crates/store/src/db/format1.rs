//! Conversion of format 1, whose four migrations have the same numbers as today's first four but other content.

use sha2::{Digest as _, Sha384};
use sqlx::{Executor as _, SqliteConnection};

use super::migrations::SQLITE;
use crate::Error;

/// The SHA-384 of its first migration.
const FIRST_CHECKSUM: &str =
    "6a4fec46bf96e2207f11ff8c05604016172e2d052650e7f718559e095f86998f4c973f4c75750c736c84c60661fcabb0";

/// Whether the database has all migrations of format 1.
pub(super) async fn is_used(db: &mut SqliteConnection) -> Result<bool, Error> {
    let history = "SELECT 1 FROM sqlite_master WHERE name = '_sqlx_migrations'";
    if db.fetch_optional(history).await?.is_none() {
        return Ok(false);
    }
    let select = "SELECT checksum FROM _sqlx_migrations WHERE success ORDER BY version";
    let applied: Vec<Vec<u8>> = sqlx::query_scalar(select).fetch_all(db).await?;
    Ok(matches!(&applied[..], [first, _, _, _] if hex::encode(first) == FIRST_CHECKSUM))
}

/// Converts the database to migration 1 in one transaction. After an error, close the connection to roll back.
pub(super) async fn convert(db: &mut SqliteConnection) -> Result<(), Error> {
    db.execute("BEGIN IMMEDIATE").await?;
    db.execute(include_str!("format1.sql")).await?;
    let (_, _, first) = SQLITE[0];
    sqlx::query("UPDATE _sqlx_migrations SET checksum = $1")
        .bind(Sha384::digest(first).to_vec())
        .execute(&mut *db)
        .await?;
    db.execute("COMMIT").await?;
    Ok(())
}

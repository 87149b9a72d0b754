//! Read-only checks of a database.

use std::path::Path;

use futures::TryStreamExt as _;
use sha2::{Digest as _, Sha384};
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, SqliteConnection};

use super::{
    MIGRATIONS, configurations, follow_up, journal, object_rows, runs, state_uploads, states, workspaces,
};
use crate::Error;
use crate::record::{ObjectData as _, TeamAccess, TeamProjectAccess, Token};

/// Checks that this release can open the database, and returns whether all migrations have been applied.
pub(crate) async fn is_migrated(db: &mut SqliteConnection, database: &Path) -> Result<bool, Error> {
    if super::format1::is_used(db).await? {
        return Ok(false);
    }
    let select = "SELECT version, checksum, success FROM _sqlx_migrations ORDER BY version";
    let applied: Vec<(i64, Vec<u8>, bool)> = sqlx::query_as(select).fetch_all(db).await?;
    if let Some((migration, ..)) = applied.last().filter(|(newest, ..)| *newest > super::newest_migration()) {
        return Err(Error::NewerRelease { path: database.to_owned(), migration: *migration });
    }
    let matches = applied.iter().zip(MIGRATIONS).all(|((version, checksum, success), (known, _, text))| {
        *success && *version == known && checksum[..] == Sha384::digest(text)[..]
    });
    if applied.is_empty() || !matches {
        return Err(Error::damaged(database.display(), "its migration history is invalid"));
    }
    Ok(applied.len() == MIGRATIONS.len())
}

/// What SQLite finds wrong with the file. `deep` also compares indexes with their tables and checks foreign keys.
pub(crate) async fn structure(db: &mut SqliteConnection, deep: bool) -> Result<Vec<String>, Error> {
    let check = if deep { "PRAGMA integrity_check(20)" } else { "PRAGMA quick_check(20)" };
    let mut found: Vec<String> = sqlx::query_scalar(check).fetch_all(&mut *db).await?;
    found.retain(|line| line != "ok");
    if deep {
        let select = "SELECT DISTINCT \"table\", parent FROM pragma_foreign_key_check";
        let broken: Vec<(String, String)> = sqlx::query_as(select).fetch_all(db).await?;
        let describe = |(table, parent)| format!("{table} refers to rows that are missing from {parent}");
        found.extend(broken.into_iter().map(describe));
    }
    Ok(found)
}

type Decoder = fn(&SqliteRow) -> Result<(), Error>;

/// Rows of `objects` are decoded along with their references.
const TABLES: [(&str, Decoder); 9] = [
    ("runs", |row| runs::read(row).map(drop)),
    ("journal", |row| journal::read(row).map(drop)),
    ("state_versions", |row| states::read(row).map(drop)),
    ("state_uploads", |row| state_uploads::read(row).map(drop)),
    ("configuration_versions", |row| configurations::read(row).map(drop)),
    ("deliveries", |row| follow_up::read(row).map(drop)),
    (Token::TABLE.name, |row| object_rows::read::<Token>(row).map(drop)),
    (TeamAccess::TABLE.name, |row| object_rows::read::<TeamAccess>(row).map(drop)),
    (TeamProjectAccess::TABLE.name, |row| object_rows::read::<TeamProjectAccess>(row).map(drop)),
];

/// The records that cannot be decoded. Requires the current schema.
pub(crate) async fn undecodable(db: &mut SqliteConnection) -> Result<Vec<Error>, Error> {
    let mut found = Vec::from_iter(workspaces::all(db).await.err());
    for (table, decode) in TABLES {
        let mut rows = sqlx::query(AssertSqlSafe(format!("SELECT * FROM {table}"))).fetch(&mut *db);
        while let Some(row) = rows.try_next().await? {
            found.extend(decode(&row).err());
        }
    }
    Ok(found)
}

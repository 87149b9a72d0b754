//! SQLite: connections, migration and checks of the file.

use std::path::Path;
use std::time::Duration;

use sha2::{Digest as _, Sha384};
use sqlx::sqlite::{
    SqliteConnectOptions, SqliteJournalMode, SqlitePool, SqlitePoolOptions, SqliteSynchronous,
};
use sqlx::{ConnectOptions as _, Connection as _, Executor as _, SqliteConnection};

use super::format1;
use super::migrations::{self, SQLITE, migrator};
use crate::Error;

/// Takes the write lock up front, because a later upgrade could fail as busy without waiting.
pub(crate) const BEGIN: &str = "BEGIN IMMEDIATE";

/// The size of the reader pool.
const READERS: u32 = 4;

/// How long to wait for another process that holds the database, or for a free reader.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

fn options(database: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(database).busy_timeout(BUSY_TIMEOUT).foreign_keys(true)
}

/// Opens the single write connection.
pub(crate) async fn writer(database: &Path) -> Result<SqliteConnection, Error> {
    // With FULL, each WAL commit is synced to disk, so acknowledged writes survive a power failure.
    let options = options(database).journal_mode(SqliteJournalMode::Wal).synchronous(SqliteSynchronous::Full);
    Ok(options.connect().await?)
}

/// Keeps a transaction's savepoint journal, and up to 8 MiB of its changed pages, in memory until it ends. Otherwise a
/// batch of deletions writes the same pages to disk several times.
///
/// Not for migrations or `VACUUM`, whose temporary data can be as large as the database.
pub(crate) async fn buffered(mut db: SqliteConnection) -> Result<SqliteConnection, Error> {
    db.execute("PRAGMA temp_store = MEMORY; PRAGMA cache_spill = 2000").await?;
    Ok(db)
}

/// The size at which SQLite checkpoints and restarts its WAL: 1,000 pages of 4 KiB, plus headers.
const LOG_SIZE: u64 = 1000 * (4096 + 24) + 32;

/// Preallocates the WAL.
///
/// Overwriting is much faster than appending, which also waits for the file system's journal. It also reserves space to
/// record run results on a full disk. After an error, discard the connection: its transaction state is unknown.
pub(crate) async fn preallocate_wal(db: &mut SqliteConnection, database: &Path) -> Result<(), Error> {
    if std::fs::metadata(crate::wal::path(database)).is_ok_and(|log| log.len() >= LOG_SIZE) {
        return Ok(());
    }
    // A tiny cache spills the pages to the WAL before the transaction rolls back.
    db.execute("PRAGMA cache_size = 1").await?;
    fill_log(db).await?;
    db.execute("ROLLBACK").await?;
    db.execute("PRAGMA cache_size = -2000").await?;
    Ok(())
}

async fn fill_log(db: &mut SqliteConnection) -> Result<(), Error> {
    db.execute(BEGIN).await?;
    db.execute("CREATE TABLE filler (bytes BLOB)").await?;
    sqlx::query("INSERT INTO filler VALUES (zeroblob(?))").bind(LOG_SIZE.cast_signed()).execute(db).await?;
    Ok(())
}

/// Opens a database for verification or backup, without modifying it.
pub(crate) async fn open_for_inspection(database: &Path) -> Result<SqliteConnection, Error> {
    // Closing a writable connection checkpoints and removes the log, even a damaged one. A read-only connection
    // leaves an empty log behind if there was none.
    let has_log = crate::wal::path(database).exists();
    Ok(options(database).create_if_missing(false).read_only(has_log).connect().await?)
}

/// Creates the pool of read-only connections.
pub(crate) fn reader_pool(database: &Path) -> SqlitePool {
    SqlitePoolOptions::new()
        .max_connections(READERS)
        .test_before_acquire(false)
        .acquire_timeout(BUSY_TIMEOUT)
        .connect_lazy_with(options(database).read_only(true))
}

/// Migrates the database to the current schema.
pub(crate) async fn migrate(db: &mut SqliteConnection, database: &Path) -> Result<(), Error> {
    if format1::is_used(db).await? {
        format1::convert(db).await?;
    }
    // The compiler cannot prove that the future of `run` is `Send`; `run_direct` is sqlx's workaround.
    let migrated = migrator(&SQLITE).run_direct(None, db, false).await;
    migrated.map_err(|error| migrations::failure(error, database, Error::from))
}

/// Creates a database file with the current schema.
pub(crate) async fn create(database: &Path) -> Result<SqliteConnection, Error> {
    let mut db = options(database).create_if_missing(true).connect().await?;
    migrate(&mut db, database).await?;
    Ok(db)
}

/// Checks that this release can open the database, and returns whether all migrations have been applied.
pub(crate) async fn is_migrated(db: &mut SqliteConnection, database: &Path) -> Result<bool, Error> {
    if format1::is_used(db).await? {
        return Ok(false);
    }
    let select = "SELECT version, checksum, success FROM _sqlx_migrations ORDER BY version";
    let applied: Vec<(i64, Vec<u8>, bool)> = sqlx::query_as(select).fetch_all(db).await?;
    if let Some((migration, ..)) =
        applied.last().filter(|(newest, ..)| *newest > migrations::newest_migration())
    {
        return Err(Error::NewerRelease { path: database.to_owned(), migration: *migration });
    }
    let matches = applied.iter().zip(SQLITE).all(|((version, checksum, success), (known, _, text))| {
        *success && *version == known && checksum[..] == Sha384::digest(text)[..]
    });
    if applied.is_empty() || !matches {
        return Err(Error::damaged(database.display(), "its migration history is invalid"));
    }
    Ok(applied.len() == SQLITE.len())
}

/// Runs SQLite's integrity check. `deep` also compares indexes with their tables and checks foreign keys.
pub(crate) async fn check_integrity(db: &mut SqliteConnection, deep: bool) -> Result<Vec<String>, Error> {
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

/// SQLite leaves replaced content in free pages and in its write-ahead log.
pub(crate) async fn erase_plaintext(database: &Path) -> Result<(), Error> {
    let mut db = writer(database).await?;
    db.execute("VACUUM").await?;
    let is_busy: bool = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(&mut db).await?;
    if is_busy {
        return Err(Error::Refused("another process is reading the database".to_owned()));
    }
    db.execute("DELETE FROM runs_with_plaintext").await?;
    preallocate_wal(&mut db, database).await?;
    Ok(db.close().await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn dirty_pages_spill_above_limit() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("test.db");
        std::fs::write(&path, "").unwrap();
        let log_size = || std::fs::metadata(crate::wal::path(&path)).unwrap().len();
        let mut db = buffered(writer(&path).await.unwrap()).await.unwrap();
        db.execute("BEGIN; CREATE TABLE t (bytes BLOB)").await.unwrap();
        let insert = "INSERT INTO t VALUES (zeroblob(6000000))";
        db.execute(insert).await.unwrap();
        assert_eq!(log_size(), 0);
        db.execute(insert).await.unwrap();
        assert!(log_size() > 3_000_000);
    }
}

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

/// Begins a transaction that is the writer from its start: one that became it later could fail as busy without waiting.
pub(crate) const BEGIN: &str = "BEGIN IMMEDIATE";

/// Reads that can go on at once.
const READERS: u32 = 4;

/// How long to wait for another process that holds the database, or for a free reader.
const PATIENCE: Duration = Duration::from_secs(5);

fn options(database: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(database).busy_timeout(PATIENCE).foreign_keys(true)
}

/// The one connection that writes.
pub(crate) async fn writer(database: &Path) -> Result<SqliteConnection, Error> {
    // FULL: in WAL mode each commit waits until the disk has it (one fdatasync), so that what was acknowledged
    // survives a power cut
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

/// Bytes of the log (`signalbox.db-wal`) that SQLite writes before it moves them to the database and begins the log
/// anew: 1,000 pages of 4 KiB with their headers.
const LOG_SIZE: u64 = 1000 * (4096 + 24) + 32;

/// Makes the log as long as it gets, with nothing in it.
///
/// A commit that makes a file longer waits for the file system's own journal as well, which takes milliseconds; one
/// that writes over what is there waits for its bytes alone, a fraction of that. And on a full disk there is still
/// space to write down how runs end. After an error there is no telling what is left of the transaction: the
/// connection is of no use any more.
pub(crate) async fn lengthen_log(db: &mut SqliteConnection, database: &Path) -> Result<(), Error> {
    if std::fs::metadata(crate::wal::path(database)).is_ok_and(|log| log.len() >= LOG_SIZE) {
        return Ok(());
    }
    // without a cache the pages of a transaction go into the log before its end, and count for nothing if that is a
    // rollback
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

/// A connection to read a database as a whole, that changes nothing of it.
pub(crate) async fn to_copy(database: &Path) -> Result<SqliteConnection, Error> {
    // Closing a writable connection checkpoints and removes the log, even a damaged one. A read-only connection
    // leaves an empty log behind if there was none.
    let has_log = crate::wal::path(database).exists();
    Ok(options(database).create_if_missing(false).read_only(has_log).connect().await?)
}

/// Connections that can only read; they see what was committed when their statement began.
pub(crate) fn reader_pool(database: &Path) -> SqlitePool {
    SqlitePoolOptions::new()
        .max_connections(READERS)
        .test_before_acquire(false)
        .acquire_timeout(PATIENCE)
        .connect_lazy_with(options(database).read_only(true))
}

/// Brings the database to the format of this release.
pub(crate) async fn migrate(db: &mut SqliteConnection, database: &Path) -> Result<(), Error> {
    if format1::is_used(db).await? {
        format1::convert(db).await?;
    }
    // not `run`: its future can't cross threads as far as the compiler sees, for which sqlx has this way around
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

/// SQLite leaves replaced content in free pages and in its write-ahead log.
pub(crate) async fn erase_plaintext(database: &Path) -> Result<(), Error> {
    let mut db = writer(database).await?;
    db.execute("VACUUM").await?;
    let is_busy: bool = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(&mut db).await?;
    if is_busy {
        return Err(Error::Refused("another process is reading the database".to_owned()));
    }
    db.execute("DELETE FROM runs_with_plaintext").await?;
    lengthen_log(&mut db, database).await?;
    Ok(db.close().await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn changed_pages_are_buffered_up_to_a_limit() {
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

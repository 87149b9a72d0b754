//! Moves an installation from its data directory to PostgreSQL and a bucket.
//!
//! The binding changes only after everything was copied and read back. Until then the data directory is complete, and the
//! move can be repeated.

use async_util::blocking;

use super::Storage;
use super::binding::{DatabaseBinding, retire_sqlite};
use super::open::{Server, claim};
use super::ownership::Installation;
use crate::blobs::{BlobStore, KeysInUse};
use crate::bucket::Bucket;
use crate::data_dir::DataDir;
use crate::db::{Db, Statement, sqlite};
use crate::{Error, sql};

/// The result of a storage move.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Moved {
    /// Rows, if the records were moved.
    pub records: Option<u64>,
    /// Blobs, if they were moved.
    pub files: Option<u64>,
}

/// Moves local data to the configured database and bucket. The daemon must be stopped.
///
/// # Errors
/// [`Error::DataDirInUse`], or [`Error::NotOwner`] if the database is not empty. After any error, the installation
/// works as before.
pub async fn move_storage(storage: &Storage) -> Result<Moved, Error> {
    let (data_dir, mut binding, local) = claim(storage).await?;
    binding.check_configured(storage)?;
    if !local.records && binding.database.is_none() {
        let path = data_dir.path().display();
        return Err(Error::Refused(format!(
            "{path} has no records to move: check data_dir, or start the daemon"
        )));
    }
    let server = Server::of(storage, &binding).await?;
    let moves_records = server.is_some() && binding.database.is_none();
    let moves_blobs = storage.bucket.is_some() && binding.bucket.is_none();
    let mut moved = Moved::default();
    if !moves_records && !moves_blobs {
        return Ok(moved);
    }
    let id = binding.pending_id(data_dir.path()).await?;
    if let Some(bucket) = Bucket::of(storage.bucket.as_ref().filter(|_| moves_blobs), Some(&id))? {
        let blobs = BlobStore::new(data_dir.blobs(), storage.keys.clone(), None);
        let in_use = KeysInUse::read(data_dir.path())?;
        moved.files =
            Some(blocking(move || in_use.upload(&bucket).and_then(|()| blobs.copy_to(&bucket))).await?);
        binding.bucket = Some(id.clone());
    }
    if let Some(server) = server {
        server.migrate().await?;
        let mut db = Db::Postgres(server.writer.acquire().await?);
        let mut source = if moves_records { Some(records_of(&data_dir).await?) } else { None };
        db.begin().await?;
        let seen = server.stored.as_ref();
        let owner = binding.database.as_ref().map_or(id, |bound| bound.id.clone());
        let epoch = seen.map_or(1, |seen| seen.epoch + 1);
        let row = Installation { owner, epoch, commits: 1, bucket: binding.bucket.clone() };
        let commits = row.replace(&mut db, seen).await?;
        if let Some(mut source) = source.take() {
            moved.records = Some(Box::pin(sql::copy::all(&mut source, &mut db)).await?);
            source.close().await?;
            // Without names, it would warn about the shared catalogs that an ordinary role may not analyze.
            for table in db.tables().await? {
                Statement::new(format!("ANALYZE \"{}\"", table.replace('"', "\"\"")))
                    .execute(&mut db)
                    .await?;
            }
        }
        db.commit().await?;
        binding.database = Some(DatabaseBinding { id: row.owner, commits });
    }
    binding.pending = None;
    binding.save(data_dir.path()).await?;
    if moves_records {
        retire_sqlite(data_dir.path())?;
    }
    Ok(moved)
}

/// The SQLite database, with the current schema.
async fn records_of(data_dir: &DataDir) -> Result<Db, Error> {
    let path = data_dir.database();
    let mut db = sqlite::writer(&path).await?;
    if let Some(damage) = sqlite::check_integrity(&mut db, true).await?.first() {
        return Err(Error::Refused(format!("the database is damaged ({damage}): restore a backup first")));
    }
    sqlite::migrate(&mut db, &path).await?;
    let mut db = Db::Sqlite(db);
    if !sql::plaintext::runs(&mut db).await?.is_empty() {
        let reason = "the data is from an earlier release: start the daemon once without database_url and bucket, then move it";
        return Err(Error::Refused(reason.to_owned()));
    }
    Ok(db)
}

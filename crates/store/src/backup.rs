//! Writes a backup: a `.tar.gz` with a manifest, the database, the list of encryption keys in use, and the blobs.
//!
//! The database is copied first, then each blob that the copy refers to. Blobs never change, and none is removed
//! meanwhile ([`SweepLock`]). The working directories of runs are not included. Records from PostgreSQL are written as
//! a SQLite file, so every backup has the same format.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use async_util::blocking;
use flate2::Compression;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _};

use crate::blobs::checksum;
use crate::data_dir::{DATABASE, KEYS};
use crate::db::{Db, sqlite};
use crate::examine::{self, BlobSource, Findings, IntegrityReport, Inventory, Problem, StoredBlob};
use crate::storage::{Inspected, Storage};
use crate::{Digest, Error, SweepLock, sql};

/// The version of the archive layout.
pub(crate) const FORMAT: u32 = 1;

pub(crate) const MANIFEST: &str = "manifest.json";

/// The first entry of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub(crate) format: u32,
    /// The release that wrote it.
    pub release: String,
    /// When the database was copied.
    pub taken_at: Timestamp,
    /// How many blobs follow.
    pub blobs: u64,
    /// The SHA-256 of the database. Backups of earlier releases have none.
    pub(crate) database: Option<Digest>,
    /// Data that was already missing or damaged at backup time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) problems: Vec<Problem>,
}

/// The result of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "the backup is incomplete if `contents` has problems"]
pub struct BackupReport {
    /// Its manifest.
    pub manifest: Manifest,
    /// The verification report for the backed-up data.
    pub contents: IntegrityReport,
}

/// Verifies the data and writes everything that is intact to `into`. A daemon may be running. `scratch` is a private
/// directory with space for a copy of the database, and of the blobs if they are in a bucket.
///
/// # Errors
/// When the database cannot be copied or the archive cannot be written. The output is then unusable.
pub async fn back_up(
    storage: &Storage,
    into: File,
    scratch: &Path,
    release: &str,
) -> Result<BackupReport, Error> {
    let Storage { data_dir, keys, .. } = storage;
    let database = data_dir.join(DATABASE);
    if !database.is_file() {
        let directory = data_dir.display();
        return Err(Error::Refused(format!(
            "{directory} has no database: check data_dir in the config file"
        )));
    }
    let lock = {
        let data_dir = data_dir.to_owned();
        blocking(move || SweepLock::shared(&data_dir)).await?
    };
    let (copy, taken_at) = (scratch.join(DATABASE), Timestamp::now());
    let Inspected { records, bucket } = Box::pin(storage.inspect()).await?;
    let mut problems = match records {
        Some(records) => Box::pin(export(records, &copy)).await.map(|()| Vec::new())?,
        None => copy_file(&database, &copy).await?,
    };
    let findings = Findings::of_file(&copy, true).await?;
    let stock = match bucket {
        Some(bucket) => BlobSource::in_bucket(bucket, scratch, true).await?,
        None => BlobSource::local(data_dir),
    };
    let mut inventory = Inventory::of(findings, &stock, data_dir, keys, true).await?;
    problems.retain(|problem| !inventory.problems.contains(problem));
    inventory.problems.splice(0..0, problems);
    let release = release.to_owned();
    blocking(move || {
        let _lock = lock;
        let manifest = Manifest {
            format: FORMAT,
            release,
            taken_at,
            blobs: inventory.blobs.len() as u64,
            database: Some(checksum(&copy)?),
            problems: inventory.problems.clone(),
        };
        write(into, &manifest, &copy, &stock.root, &inventory.blobs)
            .map_err(|error| Error::Refused(format!("cannot write the backup: {error}")))?;
        Ok(BackupReport { manifest, contents: inventory.into() })
    })
    .await
}

/// Returns the problems of the original, because copying drops what SQLite cannot reach.
async fn copy_file(database: &Path, copy: &Path) -> Result<Vec<Problem>, Error> {
    let (mut db, problems) = examine::open_checked(database, true).await?;
    let name = copy.display().to_string().replace('\'', "''");
    db.execute(AssertSqlSafe(format!("VACUUM INTO '{name}'"))).await?;
    db.close().await?;
    Ok(problems)
}

/// Writes the records of a snapshot to a new SQLite file.
async fn export(mut records: Db, copy: &Path) -> Result<(), Error> {
    let mut file = Db::Sqlite(sqlite::create(copy).await?);
    file.begin().await?;
    sql::copy::all(&mut records, &mut file).await?;
    file.commit().await?;
    file.close().await
}

fn write(
    into: File,
    manifest: &Manifest,
    database: &Path,
    data_dir: &Path,
    blobs: &[StoredBlob],
) -> io::Result<()> {
    let mut archive = tar::Builder::new(GzEncoder::new(io::BufWriter::new(into), Compression::fast()));
    let text = serde_json::to_vec(manifest)?;
    append(&mut archive, Path::new(MANIFEST), text.len() as u64, &*text)?;
    let database = File::open(database)?;
    append(&mut archive, Path::new(DATABASE), database.metadata()?.len(), database)?;
    // derived from the blobs, so that a restore asks for exactly the keys that it needs
    let keys: BTreeSet<_> = blobs.iter().filter_map(|blob| blob.encryption).collect();
    let keys: String = keys.iter().map(|key| key.to_string() + "\n").collect();
    append(&mut archive, Path::new(KEYS), keys.len() as u64, keys.as_bytes())?;
    for blob in blobs {
        append(&mut archive, &blob.path, blob.size, reopen(data_dir, blob)?)?;
    }
    let buffered = archive.into_inner()?.finish()?;
    buffered.into_inner().map_err(io::IntoInnerError::into_error)?.sync_all()
}

/// Opens the same file that was verified. Key rotation replaces files.
fn reopen(data_dir: &Path, blob: &StoredBlob) -> io::Result<File> {
    let path = data_dir.join(&blob.path);
    let changed = || io::Error::other(format!("{} changed during the backup: try again", path.display()));
    let file = File::open(&path)
        .map_err(|error| if error.kind() == io::ErrorKind::NotFound { changed() } else { error })?;
    let now = file.metadata()?;
    if (now.ino(), now.len()) == (blob.inode, blob.size) { Ok(file) } else { Err(changed()) }
}

fn append(
    archive: &mut tar::Builder<impl Write>,
    path: &Path,
    length: u64,
    content: impl Read,
) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_size(length);
    header.set_mode(0o600);
    archive.append_data(&mut header, path, content.take(length))
}

//! Verifies a data directory without changing it. `doctor`, `backup` and `restore` share these checks.

use std::collections::{BTreeSet, HashMap};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use async_util::blocking;
use encryption::Keyring;
use serde::{Deserialize, Serialize};
use sqlx::SqliteConnection;

use crate::blobs::{BlobStore, EncryptionState, KeysInUse, SEALED};
use crate::bucket::{Bucket, Object};
use crate::data_dir::{BLOBS, DATABASE, private_dir};
use crate::db::{Db, sqlite};
use crate::record::Workspace;
use crate::sql::references::References;
use crate::storage::{Inspected, Storage};
use crate::{Digest, Error, sql, upgrade, wal};

/// A missing or damaged record or blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The blob that is affected, if any.
    pub blob: Option<Digest>,
    message: String,
}

impl Problem {
    pub(crate) fn new(message: impl ToString) -> Self {
        Self { blob: None, message: message.to_string() }
    }

    /// Whether both describe the same loss.
    pub(crate) fn repeats(&self, other: &Self) -> bool {
        self == other || self.blob.is_some() && self.blob == other.blob
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// The result of a verification.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IntegrityReport {
    /// Empty if the data is intact.
    pub problems: Vec<Problem>,
    /// The number of intact blobs that records refer to.
    pub files: usize,
    /// Their size on disk.
    pub bytes: u64,
    /// How many of them are unencrypted.
    pub unencrypted: usize,
}

/// A blob that passed the checks, or that is encrypted with a missing key and could not be checked.
pub(crate) struct StoredBlob {
    /// Relative to the data directory.
    pub(crate) path: PathBuf,
    pub(crate) size: u64,
    /// Zero if there is no file.
    pub(crate) inode: u64,
    /// Known only after a deep check.
    pub(crate) encryption: Option<EncryptionState>,
}

/// The blobs of a data directory, sorted by the result of their checks.
#[derive(Default)]
pub(crate) struct Inventory {
    pub(crate) problems: Vec<Problem>,
    pub(crate) blobs: Vec<StoredBlob>,
    /// Files whose content does not match their name, relative to the data directory.
    pub(crate) corrupt: Vec<PathBuf>,
}

/// Verifies the database and the blobs below `data_dir`; a daemon may be running. `deep` also decodes every record and
/// compares every blob with its digest.
///
/// # Errors
/// When the database cannot be read, or was written by a newer release.
pub async fn examine(storage: &Storage, deep: bool) -> Result<IntegrityReport, Error> {
    let Storage { data_dir, keys, .. } = storage;
    let Inspected { records, bucket } = Box::pin(storage.inspect()).await?;
    let missing_key = KeysInUse::read(data_dir).and_then(|in_use| in_use.check(keys)).err();
    let findings = match records {
        Some(mut db) => Findings::of(&mut db, Vec::new(), deep).await?,
        None => Findings::of_file(&data_dir.join(DATABASE), deep).await?,
    };
    let scratch = bucket.as_ref().map(|_| tempfile::tempdir()).transpose();
    let scratch = scratch.map_err(|error| Error::file(std::env::temp_dir(), &error))?;
    let stock = match bucket.zip(scratch.as_ref()) {
        Some((bucket, scratch)) => BlobSource::in_bucket(bucket, scratch.path(), false).await?,
        None => BlobSource::local(data_dir),
    };
    let mut inventory = Inventory::of(findings, &stock, data_dir, keys, deep).await?;
    inventory.problems.splice(0..0, missing_key.map(Problem::new));
    Ok(inventory.into())
}

/// The runs that have a [`Run::stall`](crate::Run::stall); a daemon may be running.
pub async fn stalled_runs(storage: &Storage) -> Result<Vec<crate::Run>, Error> {
    let mut runs = read_records(storage, sql::runs::non_final).await?;
    runs.retain(|run| run.stall.is_some());
    Ok(runs)
}

/// As [`Records::held_or_orphaned`](crate::Records::held_or_orphaned), without opening the store; a daemon may be running.
pub async fn held_or_orphaned(storage: &Storage) -> Result<Vec<Workspace>, Error> {
    read_records(storage, sql::workspaces::held_or_orphaned).await
}

/// A database that has not been upgraded yet has none of these records.
async fn read_records<T>(
    storage: &Storage,
    read: impl AsyncFnOnce(&mut Db) -> Result<Vec<T>, Error>,
) -> Result<Vec<T>, Error> {
    if let Some(mut db) = Box::pin(storage.inspect()).await?.records {
        return read(&mut db).await;
    }
    let database = storage.data_dir.join(DATABASE);
    let mut db = sqlite::open_for_inspection(&database).await?;
    let is_migrated = sqlite::is_migrated(&mut db, &database).await?;
    let mut db = Db::Sqlite(db);
    let is_current = is_migrated && upgrade::are_rows_current(&mut db).await?;
    let found = if is_current { read(&mut db).await? } else { Vec::new() };
    db.close().await?;
    Ok(found)
}

impl From<Inventory> for IntegrityReport {
    fn from(Inventory { problems, blobs, .. }: Inventory) -> Self {
        Self {
            problems,
            files: blobs.len(),
            bytes: blobs.iter().map(|blob| blob.size).sum(),
            unencrypted: blobs.iter().filter(|blob| blob.path.extension().is_none()).count(),
        }
    }
}

/// The results of checking a database.
pub(crate) struct Findings {
    problems: Vec<Problem>,
    references: References,
}

impl Findings {
    pub(crate) async fn of_file(database: &Path, deep: bool) -> Result<Self, Error> {
        let (mut db, problems) = open_checked(database, deep).await?;
        let is_migrated = sqlite::is_migrated(&mut db, database).await?;
        let mut db = Db::Sqlite(db);
        let is_current = is_migrated && upgrade::are_rows_current(&mut db).await?;
        let findings = Self::of(&mut db, problems, deep && is_current).await?;
        db.close().await?;
        Ok(findings)
    }

    async fn of(db: &mut Db, mut problems: Vec<Problem>, decode_all: bool) -> Result<Self, Error> {
        let mut references = sql::references::of(db).await?;
        if decode_all {
            references.damaged.extend(sql::integrity::undecodable(db).await?);
        }
        let damaged: BTreeSet<String> = references.damaged.iter().map(ToString::to_string).collect();
        problems.extend(damaged.into_iter().map(Problem::new));
        Ok(Self { problems, references })
    }
}

/// The source of the blobs to verify. With a bucket, its objects are checked, never the daemon's cache.
pub(crate) struct BlobSource {
    /// Has `blobs/`, or receives the downloads.
    pub(crate) root: PathBuf,
    bucket: Option<(Bucket, HashMap<PathBuf, Object>)>,
    keeps_files: bool,
}

impl BlobSource {
    pub(crate) fn local(data_dir: &Path) -> Self {
        Self { root: data_dir.to_owned(), bucket: None, keeps_files: true }
    }

    /// Call this after the records were read, so that the listing has every blob that they refer to.
    pub(crate) async fn in_bucket(bucket: Bucket, scratch: &Path, keeps_files: bool) -> Result<Self, Error> {
        let listed =
            blocking(move || bucket.keys().and_then(|_| bucket.list()).map(|objects| (bucket, objects)))
                .await?;
        Ok(Self { root: scratch.to_owned(), bucket: Some(listed), keeps_files })
    }

    /// Finds a blob, optionally downloading it. The outer error is a failure of the bucket or the scratch directory.
    async fn locate(&self, digest: Digest, download: bool) -> Result<io::Result<Option<StoredBlob>>, Error> {
        if let Some((bucket, objects)) = &self.bucket {
            let Some((path, object)) = blob_paths(digest).iter().find_map(|path| objects.get_key_value(path))
            else {
                return Ok(Ok(None));
            };
            if !download {
                return Ok(Ok(Some(StoredBlob {
                    path: path.clone(),
                    size: object.size,
                    inode: 0,
                    encryption: None,
                })));
            }
            let (bucket, name, to) = (bucket.clone(), path.clone(), self.root.join(path));
            let download = move || {
                let file = private_dir(to.parent().unwrap_or(&to)).and_then(|()| files::create_private(&to));
                bucket.download(&name, &mut file.map_err(|error| Error::file(&to, &error))?)
            };
            if !blocking(download).await? {
                return Ok(Ok(None));
            }
        }
        Ok(locate(&self.root, digest))
    }
}

/// Opens a database and checks the structure of its files.
pub(crate) async fn open_checked(
    database: &Path,
    deep: bool,
) -> Result<(SqliteConnection, Vec<Problem>), Error> {
    let (path, log) = (database.to_owned(), wal::path(database));
    // SQLite deletes the log of an empty database file
    if fs::metadata(database).is_ok_and(|file| file.len() == 0) {
        return Err(Error::damaged(database.display(), "the file is empty"));
    }
    let scan = move || wal::is_damaged(&path).map_err(|error| Error::file(wal::path(&path), &error));
    let mut problems = Vec::new();
    if blocking(scan).await? {
        problems.push(Problem::new(format!("{} is damaged: recent changes are lost", log.display())));
    }
    let mut db = sqlite::open_for_inspection(database).await?;
    let found = sqlite::check_integrity(&mut db, deep).await?;
    problems.extend(found.iter().map(|line| Problem::new(format!("the database is damaged: {line}"))));
    Ok((db, problems))
}

impl Inventory {
    /// Checks the blobs that the records refer to. `data_dir` lists the keys in use.
    pub(crate) async fn of(
        findings: Findings,
        stock: &BlobSource,
        data_dir: &Path,
        keys: &Keyring,
        deep: bool,
    ) -> Result<Self, Error> {
        let Findings { problems, references: References { required, mentioned, .. } } = findings;
        let mut inventory = Self { problems, ..Self::default() };
        let blobs = BlobStore::new(stock.root.join(BLOBS), keys.clone(), None);
        let in_use = KeysInUse::read(data_dir).ok();
        for digest in required.keys().copied().chain(mentioned).collect::<BTreeSet<_>>() {
            let used_as = required.get(&digest);
            let mut report = |what: &dyn fmt::Display| {
                let used_as = used_as.map_or("named in a record", String::as_str);
                let message = format!("blob {digest} ({used_as}) {what}");
                inventory.problems.push(Problem { blob: Some(digest), message });
            };
            let blob = match stock.locate(digest, deep).await? {
                Ok(Some(found)) => found,
                Ok(None) | Err(_) if used_as.is_none() => continue,
                Ok(None) => {
                    report(&"is missing");
                    continue;
                }
                Err(error) => {
                    report(&format_args!("cannot be read: {error}"));
                    continue;
                }
            };
            if !deep {
                inventory.blobs.push(blob);
                continue;
            }
            let verified = blobs.open_verified(digest).await;
            if !stock.keeps_files {
                // The scratch directory is removed in the end anyway.
                let _ = fs::remove_file(stock.root.join(&blob.path));
            }
            let encryption = match verified {
                Ok(blob) => blob.key().map_or(EncryptionState::Plaintext, EncryptionState::EncryptedWith),
                Err(Error::NoKey { key, .. })
                    if in_use
                        .as_ref()
                        .is_some_and(|in_use| in_use.has(EncryptionState::EncryptedWith(key))) =>
                {
                    report(&format_args!("cannot be verified: add key {key} to previous_encryption_keys"));
                    EncryptionState::EncryptedWith(key)
                }
                Err(Error::BlobDamaged { .. }) => {
                    report(&"is damaged: its content does not match its digest");
                    inventory.corrupt.push(blob.path);
                    continue;
                }
                Err(error) => {
                    report(&format_args!("cannot be read: {error}"));
                    continue;
                }
            };
            inventory.blobs.push(StoredBlob { encryption: Some(encryption), ..blob });
        }
        Ok(inventory)
    }
}

/// The paths that a blob can have below a data directory, in the order in which readers try them.
pub(crate) fn blob_paths(digest: Digest) -> [PathBuf; 2] {
    let name = digest.to_string();
    let unencrypted = Path::new(BLOBS).join(&name[..2]).join(&name);
    [unencrypted.with_extension(SEALED), unencrypted]
}

fn locate(data_dir: &Path, digest: Digest) -> io::Result<Option<StoredBlob>> {
    for path in blob_paths(digest) {
        match fs::metadata(data_dir.join(&path)) {
            Ok(metadata) if metadata.is_file() => {
                return Ok(Some(StoredBlob {
                    path,
                    size: metadata.len(),
                    inode: metadata.ino(),
                    encryption: None,
                }));
            }
            Ok(_) => return Err(io::Error::other("not a regular file")),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

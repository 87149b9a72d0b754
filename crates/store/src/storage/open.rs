//! Connects a data directory to its database and bucket.

use std::path::PathBuf;
use std::sync::Arc;

use async_util::blocking;

use super::binding::{Binding, Local, retire_sqlite};
use super::election::LeaseRow;
use super::lease::Lease;
use super::ownership::{self, Installation, Ownership};
use super::{Primary, Storage, new_id};
use crate::blobs::{BlobStore, EncryptionState, KeysInUse};
use crate::bucket::Bucket;
use crate::data_dir::DataDir;
use crate::db::postgres::{self, Pool};
use crate::db::{DatabaseUrl, Db, Readers, sqlite};
use crate::{Error, NotOwner};

/// The parts of a store.
pub(crate) struct Opened {
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) primary: Arc<Primary>,
    /// The writer's initial connection.
    pub(crate) connection: Option<Db>,
    pub(crate) readers: Readers,
    pub(crate) blobs: BlobStore,
    pub(crate) has_unencrypted: bool,
    /// The lease, if this daemon leads a cluster.
    pub(crate) lease: Option<Lease>,
}

/// A daemon that has just taken the lease, for [`Store::open_as_leader`](crate::Store::open_as_leader).
pub struct Candidate {
    pub(super) storage: Storage,
    pub(super) data_dir: DataDir,
    pub(super) binding: Binding,
    pub(super) lease: Lease,
}

pub(super) async fn claim(storage: &Storage) -> Result<(DataDir, Binding, Local), Error> {
    let path = storage.data_dir.clone();
    blocking(move || {
        let data_dir = DataDir::claim(&path)?;
        let (binding, local) = (Binding::read(data_dir.path())?, Local::of(data_dir.path())?);
        Ok((data_dir, binding, local))
    })
    .await
}

/// Connections to a PostgreSQL database that has not been migrated or claimed yet.
pub(super) struct Server {
    pub(super) writer: Pool,
    pub(super) readers: Readers,
    pub(super) stored: Option<Installation>,
}

impl Server {
    pub(super) async fn connect(url: &DatabaseUrl) -> Result<Self, Error> {
        let (writer, readers) = Box::pin(postgres::connect(url)).await?;
        let readers = Readers::Postgres(readers);
        let stored = Installation::read(&mut readers.reader().await?).await?;
        Ok(Self { writer, readers, stored })
    }

    /// Fails unless the database, if there is one, may be used with this binding.
    pub(super) async fn of(storage: &Storage, binding: &Binding) -> Result<Option<Self>, Error> {
        let Some(url) = &storage.database_url else { return Ok(None) };
        let server = Self::connect(url).await?;
        ownership::check(binding, server.stored.as_ref()).map_err(Error::NotOwner)?;
        Ok(Some(server))
    }

    pub(super) async fn migrate(&self) -> Result<(), Error> {
        Box::pin(self.writer.migrate()).await.map_err(|error| match error {
            Error::Database { reason, .. } => Error::Refused(format!(
                "database_url: cannot create or upgrade the tables ({reason}); use a database that only Signalbox uses, \
                 and that this user owns"
            )),
            other => other,
        })
    }
}

pub(crate) async fn open(storage: &Storage) -> Result<Opened, Error> {
    let (data_dir, binding, local) = claim(storage).await?;
    binding.check(storage, local)?;
    let server = match &storage.database_url {
        Some(url) => Some(Server::connect(url).await?),
        None => None,
    };
    if let Some(server) = &server {
        if LeaseRow::find(&mut server.readers.reader().await?).await?.is_some() {
            return Err(Error::NotOwner(NotOwner::Cluster));
        }
        ownership::check(&binding, server.stored.as_ref()).map_err(Error::NotOwner)?;
    }
    open_checked(storage, data_dir, binding, server).await
}

/// Ends the open transaction of the previous leader, which would hold its locks while that daemon is paused or cut off.
const END_WRITERS: &str = "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE relation = 'installation'::regclass \
    AND mode IN ('RowExclusiveLock', 'RowShareLock') AND pid <> pg_backend_pid() \
    AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

pub(crate) async fn open_as_leader(candidate: Candidate) -> Result<Opened, Error> {
    let Candidate { storage, data_dir, binding, lease } = candidate;
    let server = Server::of(&storage, &binding).await?;
    // After the epoch was read: if another daemon leads from here on, it changes the epoch, and one of the claims fails.
    lease.renew().await?;
    if let Some(server) = &server
        && let Err(error) = Db::Postgres(server.writer.acquire().await?).run(END_WRITERS).await
    {
        tracing::warn!(%error, "cannot end the previous leader's transaction; waiting for it to time out");
    }
    Ok(Opened { lease: Some(lease), ..open_checked(&storage, data_dir, binding, server).await? })
}

async fn open_checked(
    storage: &Storage,
    data_dir: DataDir,
    mut binding: Binding,
    server: Option<Server>,
) -> Result<Opened, Error> {
    let path = data_dir.path();
    let is_bucket_new = storage.bucket.is_some() && binding.bucket.is_none();
    let directory =
        if is_bucket_new { Some(binding.pending_id(path).await?) } else { binding.bucket.clone() };
    let (blobs, has_unencrypted) = blobs(storage, &data_dir, directory.as_deref(), is_bucket_new).await?;
    let (primary, connection, readers) = if let Some(server) = server {
        server.migrate().await?;
        let owner = match &binding.database {
            Some(bound) => bound.id.clone(),
            None => binding.pending_id(path).await?,
        };
        let ownership =
            Ownership::claim(server.writer, server.stored.as_ref(), owner, directory, Some(path)).await?;
        ownership.save().await?;
        retire_sqlite(path)?;
        (Primary::Postgres(ownership), None, server.readers)
    } else {
        if is_bucket_new {
            Binding { bucket: directory, ..Binding::default() }.save(path).await?;
        }
        let database = data_dir.database();
        let mut db = sqlite::writer(&database).await?;
        sqlite::migrate(&mut db, &database).await?;
        if let Err(error) = sqlite::preallocate_wal(&mut db, &database).await {
            tracing::warn!(%error, "cannot preallocate the database's log; writes are slower until it has grown");
            db = sqlite::writer(&database).await?;
        }
        let readers = Readers::Sqlite(sqlite::reader_pool(&database));
        (Primary::Sqlite(database), Some(Db::Sqlite(sqlite::buffered(db).await?)), readers)
    };
    Ok(Opened {
        data_dir: data_dir.into(),
        primary: primary.into(),
        connection,
        readers,
        blobs,
        has_unencrypted,
        lease: None,
    })
}

/// Checks the keys and the bucket. Also returns whether blobs may be unencrypted.
async fn blobs(
    storage: &Storage,
    data_dir: &DataDir,
    directory: Option<&str>,
    is_bucket_new: bool,
) -> Result<(BlobStore, bool), Error> {
    let bucket = Bucket::of(storage.bucket.as_ref(), directory)?;
    let blobs = BlobStore::new(data_dir.blobs(), storage.keys.clone(), bucket.clone());
    let (path, keys) = (data_dir.path().to_owned(), storage.keys.clone());
    blocking(move || {
        let mut in_use = KeysInUse::read_with(&path, bucket.as_ref().filter(|_| !is_bucket_new))?;
        in_use.check(&keys)?;
        in_use.add(EncryptionState::written_with(&keys))?;
        if let Some(bucket) = &bucket {
            in_use.upload(bucket)?;
            // With KMS, reading needs another permission than writing.
            bucket.keys()?;
        }
        Ok((blobs, in_use.has(EncryptionState::Plaintext)))
    })
    .await
}

/// A database that was taken from its owner. No daemon starts on it until [`finish`](Self::finish) is called.
pub struct Adoption {
    primary: Arc<Primary>,
    data_dir: PathBuf,
}

impl Adoption {
    pub(crate) async fn begin(storage: &Storage) -> Result<(Self, Opened), Error> {
        let refused = |reason: &str| Error::Refused(reason.to_owned());
        let Some(url) = &storage.database_url else {
            if Binding::read(&storage.data_dir)?.bucket.is_none() {
                return Err(refused("there is no database to adopt: set database_url in the server block"));
            }
            // SQLite has no other owner, but it can be older than its bucket.
            let opened = Box::pin(open(storage)).await?;
            let data_dir = opened.data_dir.path().to_owned();
            return Ok((Self { primary: Arc::clone(&opened.primary), data_dir }, opened));
        };
        let (data_dir, binding, local) = claim(storage).await?;
        if local.records && binding.database.is_none() {
            return Err(refused("the data directory has records of its own: use an empty one"));
        }
        let server = Server::connect(url).await?;
        let stored = server.stored.as_ref();
        let stored = stored
            .ok_or_else(|| refused("database_url: the database is empty, so there is nothing to adopt"))?;
        let bucket = stored.bucket.clone();
        match (&bucket, &storage.bucket) {
            (Some(_), None) => {
                return Err(refused("the installation stores its files in a bucket: add the bucket block"));
            }
            (None, Some(_)) => {
                return Err(refused("the installation has no bucket: remove the bucket block"));
            }
            (None, None) if !local.blobs => {
                return Err(refused(
                    "the installation has no bucket: first copy `blobs` and `keys` from its data directory",
                ));
            }
            _ => {}
        }
        let (blobs, has_unencrypted) = blobs(storage, &data_dir, bucket.as_deref(), false).await?;
        server.migrate().await?;
        let ownership = Ownership::claim(server.writer, Some(stored), new_id(), bucket, None).await?;
        ownership.connect().await?.run("DELETE FROM run_files; DELETE FROM cluster").await?;
        let primary = Arc::new(Primary::Postgres(ownership));
        let adoption = Self { primary: Arc::clone(&primary), data_dir: data_dir.path().to_owned() };
        let readers = server.readers;
        let data_dir = data_dir.into();
        Ok((
            adoption,
            Opened { data_dir, primary, connection: None, readers, blobs, has_unencrypted, lease: None },
        ))
    }

    /// Makes the data directory the owner. Call it after the unfinished runs were ended.
    ///
    /// # Errors
    /// [`Error::DataDir`]. The adoption can be repeated.
    pub async fn finish(self) -> Result<(), Error> {
        let Primary::Postgres(ownership) = &*self.primary else { return Ok(()) };
        ownership.binding().save(&self.data_dir).await?;
        retire_sqlite(&self.data_dir)
    }
}

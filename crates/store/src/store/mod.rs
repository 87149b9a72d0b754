//! The [`Store`] and [`Records`] handles.

mod agents;
mod applies;
mod audit;
mod backing;
mod changes;
mod config_file;
mod configurations;
mod controls;
mod follow_up;
mod frozen;
mod gate;
mod inventories;
mod modules;
mod objects;
mod pauses;
mod people;
mod recovery;
mod resource_changes;
mod retention;
mod rollout;
mod run_files;
mod runs;
mod state_bindings;
mod state_secrets;
mod states;
mod survey;
mod tracked;
mod unrepaired;
mod upgrade;
mod variables;
mod workspaces;

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::SystemTime;

use encryption::Keyring;
use tokio::sync::broadcast;

use crate::audit_scope::Pending;
use crate::blobs::{BlobStore, Blobs};
use crate::change::Change;
use crate::consent_inputs::{ConsentInputs, Lapses};
use crate::db::{Db, Readers};
use crate::disk_probe::DiskProbe;
use crate::revision::{Extent, Revision, Revisions};
use crate::storage::{self, Adoption, Candidate, Lease, Opened, Primary, Storage};
use crate::writer::{Job, Tx, Work, Writer};
use crate::{Error, NotOwner};

pub use config_file::SyncMode;
pub use controls::FREEZES;
pub use pauses::Spread;
pub use retention::Expired;

/// The histogram of write latency, from submission to durable commit.
const WRITE_SECONDS: &str = "signalbox_store_write_seconds";

/// How many changes a reader of [`Records::changes`] may fall behind before it loses some.
const CHANGES_CAPACITY: usize = 4096;

/// A read-only handle to the store. Cloning is cheap.
#[derive(Clone)]
pub struct Records {
    readers: Readers,
    changes: broadcast::Sender<Change>,
    revisions: Revisions,
    consent: ConsentInputs,
    blobs: Blobs,
    path: Arc<Path>,
    disk: DiskProbe,
    claimed_at: SystemTime,
    may_have_plaintext: bool,
    lease: Option<Lease>,
}

/// A read-write handle to the store. Cloning is cheap.
#[derive(Clone)]
pub struct Store {
    records: Records,
    writer: Writer,
    primary: Arc<Primary>,
    blobs: BlobStore,
    blob_refs_repaired: Arc<AtomicBool>,
}

impl Deref for Store {
    type Target = Records;

    fn deref(&self) -> &Records {
        &self.records
    }
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").field("data_dir", &self.path).finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Records {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Records").field("data_dir", &self.path).finish_non_exhaustive()
    }
}

impl Store {
    /// Opens and migrates the store in `data_dir`, creating the directory (0700) if needed. Requires a Tokio runtime.
    ///
    /// # Errors
    /// [`Error::DataDirInUse`] if another store has it open, in any process; [`Error::DataDir`] if it is not writable;
    /// [`Error::NewerRelease`] if its schema is too new.
    pub async fn open(data_dir: impl AsRef<Path>) -> Result<Self, Error> {
        Self::open_with(data_dir, Keyring::default()).await
    }

    /// Like [`open`](Self::open), but encrypts files with the keyring's current key.
    ///
    /// # Errors
    /// [`Error::NoKey`] if stored data needs a key that is not in the keyring.
    pub async fn open_with(data_dir: impl AsRef<Path>, keys: Keyring) -> Result<Self, Error> {
        Self::open_storage(&Storage::local(data_dir.as_ref(), &keys)).await
    }

    /// Like [`open_with`](Self::open_with), but uses the configured database and bucket.
    ///
    /// # Errors
    /// [`Error::Refused`], [`Error::NotOwner`] or [`Error::Bucket`] if they are unusable or the data is elsewhere;
    /// [`Error::LostApply`] if the database was rolled back.
    pub async fn open_storage(storage: &Storage) -> Result<Self, Error> {
        Self::new(Box::pin(storage::open(storage)).await?).await?.unless_rolled_back().await
    }

    /// Opens the storage of a cluster. The previous leader can no longer write.
    ///
    /// # Errors
    /// As [`open_storage`](Self::open_storage).
    pub async fn open_as_leader(candidate: Candidate) -> Result<Self, Error> {
        Self::new(Box::pin(storage::open_as_leader(candidate)).await?).await?.unless_rolled_back().await
    }

    /// Opens a database that belongs to another data directory, or that has lost changes. Its previous daemon can
    /// no longer write.
    ///
    /// # Errors
    /// As [`open_storage`](Self::open_storage).
    pub async fn adopt(storage: &Storage) -> Result<(Self, Adoption), Error> {
        let (adoption, opened) = Box::pin(Adoption::begin(storage)).await?;
        Ok((Self::new(opened).await?, adoption))
    }

    async fn new(
        Opened { data_dir, primary, connection, readers, blobs, has_unencrypted: in_clear, lease }: Opened,
    ) -> Result<Self, Error> {
        let (path, claimed_at) = (data_dir.path().into(), data_dir.claimed_at());
        let disk = DiskProbe::new(data_dir.path());
        let (changes, _) = broadcast::channel(CHANGES_CAPACITY);
        let (revisions, consent) = (Revisions::default(), ConsentInputs::default());
        let writer = Writer::start(
            connection,
            Arc::clone(&primary),
            changes.clone(),
            revisions.clone(),
            consent.clone(),
            data_dir,
        );
        let blobs_reader = blobs.reader().clone();
        let records = Records {
            readers,
            changes,
            revisions,
            consent,
            blobs: blobs_reader,
            path,
            disk,
            claimed_at,
            may_have_plaintext: in_clear,
            lease,
        };
        let store = Self { records, writer, primary, blobs, blob_refs_repaired: Arc::default() };
        if let Err(error) = Box::pin(store.upgrade_rows()).await {
            store.close().await;
            return Err(error);
        }
        Ok(store)
    }

    /// Resolves when this store may no longer write to its database. The daemon must then stop.
    pub async fn lost(&self) -> Error {
        let Some(lease) = &self.lease else { return Error::NotOwner(self.primary.lost().await) };
        Error::NotOwner(tokio::select! {
            lost = self.primary.lost() => if lost == NotOwner::TakenOver { NotOwner::Replaced } else { lost },
            () = lease.lost() => NotOwner::Replaced,
        })
    }

    /// Waits for pending writes, closes the database and unlocks the data directory. Other clones then return
    /// [`Error::Closed`]. Dropping the last clone closes the store in the background.
    pub async fn close(self) {
        self.records.readers.close().await;
        self.writer.close().await;
    }

    /// Returns a read-only handle.
    pub const fn records(&self) -> &Records {
        &self.records
    }

    /// Returns the writable blob store.
    pub const fn blobs(&self) -> &BlobStore {
        &self.blobs
    }

    /// Executes a write, together with the caller's pending audit event. Once queued, it completes even if the future
    /// is dropped, so a client cannot undo or hide a request by disconnecting.
    fn write<T, E, F>(&self, lapses: Lapses, work: F) -> Job<'_, Result<T, E>>
    where
        T: Send + 'static,
        E: From<Error> + Send + 'static,
        F: for<'t> FnOnce(&'t mut Tx) -> Job<'t, Result<T, E>> + Send + 'static,
    {
        // Boxing keeps the callers' futures small.
        Box::pin(self.write_audited(lapses, Box::new(work)))
    }

    /// Like [`Self::write`], for a write that changes only this workspace, and makes no consent lapse.
    fn write_in<T, E, F>(&self, workspace: lifecycle::id::WorkspaceId, work: F) -> Job<'_, Result<T, E>>
    where
        T: Send + 'static,
        E: From<Error> + Send + 'static,
        F: for<'t> FnOnce(&'t mut Tx) -> Job<'t, Result<T, E>> + Send + 'static,
    {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_only(workspace);
            work(tx)
        })
    }

    /// Like [`Self::write`], for a write that prepares a change or belongs to none, and so must not take its audit event.
    fn write_unaudited<T, E, F>(&self, lapses: Lapses, work: F) -> Job<'_, Result<T, E>>
    where
        T: Send + 'static,
        E: From<Error> + Send + 'static,
        F: for<'t> FnOnce(&'t mut Tx) -> Job<'t, Result<T, E>> + Send + 'static,
    {
        Box::pin(crate::unaudited(self.write(lapses, work)))
    }

    async fn write_audited<T, E>(&self, lapses: Lapses, work: Work<T, E>) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<Error> + Send + 'static,
    {
        let started = std::time::Instant::now();
        let audit = Pending::current();
        let in_write = audit.clone();
        let done = self.writer.write::<T, E>(Box::new(move |tx| {
            Box::pin(async move {
                let first = match &in_write {
                    Some(audit) => audit.begin(tx).await?,
                    None => None,
                };
                let done = work(tx).await?;
                if let Some(extent) = lapses.extent() {
                    tx.affects_consent(extent);
                }
                if let Some(audit) = &in_write {
                    audit.finish(first, tx).await?;
                }
                Ok(done)
            })
        }));
        let done = done.await;
        if let (Ok(_), Some(audit)) = (&done, audit) {
            audit.committed();
        }
        metrics::histogram!(WRITE_SECONDS).record(started.elapsed().as_secs_f64());
        done
    }
}

impl Records {
    /// Returns the data directory's path.
    pub fn data_dir(&self) -> &Path {
        &self.path
    }

    /// Tests whether the data directory can be written.
    pub const fn disk(&self) -> &DiskProbe {
        &self.disk
    }

    /// The leader's lease, if the installation is a cluster.
    pub const fn lease(&self) -> Option<&Lease> {
        self.lease.as_ref()
    }

    /// Whether this daemon is the leader of a cluster. It is fixed at startup.
    pub const fn is_clustered(&self) -> bool {
        self.lease.is_some()
    }

    /// Returns when the store was opened, by the file system's clock. Older files were left by a previous process.
    pub const fn claimed_at(&self) -> SystemTime {
        self.claimed_at
    }

    /// Whether any stored file may be unencrypted: the store has been opened without a key, and
    /// [`reencrypt`](crate::reencrypt) has not encrypted it since.
    pub const fn may_have_plaintext(&self) -> bool {
        self.may_have_plaintext
    }

    /// Returns the read-only blob store.
    pub const fn blobs(&self) -> &Blobs {
        &self.blobs
    }

    /// Subscribes to changes, in commit order.
    ///
    /// A receiver that falls thousands of changes behind gets `RecvError::Lagged`, and must re-read its data. Subscribe
    /// before reading, to avoid missing a change.
    pub fn changes(&self) -> broadcast::Receiver<Change> {
        self.changes.subscribe()
    }

    /// Returns the current revision. Call it before a read, and pass the result to [`Self::is_unchanged`] later.
    pub fn revision(&self) -> Revision {
        self.revisions.current()
    }

    /// Whether `extent` is certainly unchanged since a revision. It becomes false before a write is visible or
    /// announced.
    pub fn is_unchanged(&self, extent: Extent, since: Revision) -> bool {
        self.revisions.is_unchanged(extent, since)
    }

    /// The changes that can make the consent to an apply lapse.
    pub fn consent_inputs(&self) -> &ConsentInputs {
        &self.consent
    }

    /// Acquires a connection for a single query.
    async fn reader(&self) -> Result<Db, Error> {
        self.readers.reader().await
    }

    /// See [`DatabaseUrl::rotate`](crate::DatabaseUrl::rotate).
    pub fn rotate_credentials(&self, url: &str) {
        if let Readers::Postgres(pool) = &self.readers {
            pool.url().rotate(url);
        }
    }

    /// Checks that the database responds within two seconds.
    pub async fn ping(&self) -> Result<(), Error> {
        let ping = async { self.reader().await?.run("SELECT 1").await };
        let silent = |_| Error::Database {
            kind: crate::DatabaseFailure::Unavailable,
            reason: "the server does not answer".to_owned(),
        };
        tokio::time::timeout(std::time::Duration::from_secs(2), ping).await.map_err(silent)?
    }

    /// Begins a read transaction, for queries that need a consistent view.
    async fn snapshot(&self) -> Result<Db, Error> {
        self.readers.snapshot().await
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::id::RunId;

    use super::*;
    use crate::{DatabaseFailure, NewWorkspace, Origin, PageRequest, RunFilter, sql};

    async fn pragma(store: &Store, text: &'static str) {
        let done: Result<(), Error> = store
            .write(Lapses::Nowhere, move |tx| {
                Box::pin(async move {
                    tx.sql().run(text).await?;
                    Ok(())
                })
            })
            .await;
        done.unwrap();
    }

    /// Actors and handlers are spawned, so these futures must be `Send`.
    #[test]
    fn store_futures_are_send() {
        fn spawnable<F: Future + Send + 'static>(_: impl FnOnce(Store) -> F) {}
        spawnable(async |_: Store| Store::open("data").await.map(drop));
        spawnable(async |store: Store| store.close().await);
        spawnable(async |store: Store| store.run(RunId::generate()).await);
        spawnable(async |store: Store| store.runs(&RunFilter::default(), PageRequest::first(1)).await);
        spawnable(async |store: Store| {
            store.sync_workspaces(std::collections::BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH).await
        });
        spawnable(async |store: Store| store.blobs().put_file("file").await);
    }

    #[tokio::test]
    async fn commits_are_durable_and_readers_read_only() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let settings: Result<(i64, String, i64), Error> = store
            .write(Lapses::Nowhere, |tx| {
                Box::pin(async move {
                    let text = "SELECT synchronous, journal_mode, foreign_keys \
                                FROM pragma_synchronous, pragma_journal_mode, pragma_foreign_keys";
                    let row = crate::db::query(text).fetch_one(tx.sql()).await?;
                    Ok((row.try_get(0)?, row.try_get(1)?, row.try_get(2)?))
                })
            })
            .await;
        assert_eq!(settings, Ok((2, "wal".to_owned(), 1)), "2 is FULL");
        let mut reader = store.reader().await.unwrap();
        let error = reader.run("DELETE FROM workspaces").await.unwrap_err();
        assert!(matches!(error, Error::Database { kind: DatabaseFailure::ReadOnly, .. }), "{error}");
    }

    #[tokio::test]
    async fn full_database_errors_then_recovers() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let mut names = Vec::new();
        pragma(&store, "PRAGMA max_page_count = 160").await;
        let error = loop {
            let name = format!("{}-{}", names.len(), "x".repeat(1000));
            match store.create_workspace(NewWorkspace::named(name.as_str(), now)).await {
                Ok(_) => names.push(name),
                Err(error) => break error,
            }
        };
        assert!(matches!(error, Error::Database { kind: DatabaseFailure::Full, .. }), "{error}");
        assert!(error.to_string().starts_with("database: the disk is full: "), "{error}");
        assert!(names.len() > 5);
        assert_eq!(store.workspaces().await.unwrap().len(), names.len());

        pragma(&store, "PRAGMA max_page_count = 4294967294").await;
        store.create_workspace(NewWorkspace::named("space again", now)).await.unwrap();
        assert_eq!(store.workspaces().await.unwrap().len(), names.len() + 1);
    }

    #[tokio::test]
    async fn writer_rolls_back_and_survives_panic() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let mut changes = store.changes();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let broken: Result<(), Error> = store
            .write(Lapses::Nowhere, move |tx| {
                Box::pin(async move {
                    let half = NewWorkspace::named("half", now);
                    sql::workspaces::insert(tx.sql(), &half, Origin::Api).await?;
                    tx.changed(Change::Workspace { id: half.id });
                    panic!("on purpose")
                })
            })
            .await;
        assert_eq!(broken, Err(Error::Closed));
        let kept = store.create_workspace(NewWorkspace::named("whole", now)).await.unwrap();
        assert_eq!(changes.recv().await, Ok(Change::Workspace { id: kept.id }));
        assert_eq!(store.workspaces().await.unwrap(), [kept]);
    }

    #[tokio::test]
    async fn failed_write_does_not_abort_batch() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let mut changes = store.changes();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let insert = |name: &'static str, refuse: bool| {
            store.write(Lapses::Nowhere, move |tx| {
                Box::pin(async move {
                    let new = NewWorkspace::named(name, now);
                    sql::workspaces::insert(tx.sql(), &new, Origin::Api).await?;
                    tx.changed(Change::Workspace { id: new.id });
                    if refuse { Err(Error::Refused("no".into())) } else { Ok(new.id) }
                })
            })
        };
        // On a single thread, all three writes are queued before the writer runs.
        let (first, second, third) = tokio::join!(insert("a", false), insert("b", true), insert("c", false));
        assert_eq!(second, Err(Error::Refused("no".into())));
        let names: Vec<_> = store.workspaces().await.unwrap().into_iter().map(|w| w.name).collect();
        assert_eq!(names, ["a", "c"]);
        for id in [first.unwrap(), third.unwrap()] {
            assert_eq!(changes.try_recv(), Ok(Change::Workspace { id }));
        }
        assert!(changes.try_recv().is_err());
    }
}

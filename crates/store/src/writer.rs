//! The single writer task.
//!
//! All writes execute in order on one connection. Concurrent writes share a transaction, and therefore one fsync. Each
//! runs in a savepoint, so its failure does not affect the others. No reply is sent before the commit.
//!
//! ```text
//!  write ─┐            BEGIN IMMEDIATE
//!  write ─┼─> queue ─>   SAVEPOINT … RELEASE        (on error: ROLLBACK TO)
//!  write ─┘              SAVEPOINT … RELEASE
//!                      COMMIT (fsync) ─> publish changes ─> reply to all
//! ```

use std::pin::Pin;
use std::sync::Arc;

use lifecycle::id::WorkspaceId;
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::task::JoinError;

use crate::Error;
use crate::change::Change;
use crate::consent_inputs::{ConsentInputs, ConsentRevision};
use crate::data_dir::DataDir;
use crate::db::Db;
use crate::record::AuditResource;
use crate::revision::{Extent, Revisions};
use crate::storage::Primary;

/// The number of queued writes at which callers start to wait.
const QUEUE_CAPACITY: usize = 1024;

/// The maximum number of writes per transaction, which bounds the first write's latency.
const MAX_BATCH_SIZE: usize = 64;

/// A write's future, which borrows the transaction.
pub(crate) type Job<'t, R> = Pin<Box<dyn Future<Output = R> + Send + 't>>;

/// A write's view of the transaction.
pub(crate) struct Tx {
    db: Db,
    changes: Vec<Change>,
    /// The scope that the current write invalidates.
    extent: Option<Extent>,
    /// The records that the current write has created, and the tokens and workspaces that it has deleted.
    involved: Vec<AuditResource>,
    consent: ConsentInputs,
    /// The inputs of consent that the transaction has changed so far.
    changed_consent: Vec<Extent>,
}

impl Tx {
    /// Returns the connection, for the queries in [`crate::sql`].
    pub(crate) fn sql(&mut self) -> &mut Db {
        &mut self.db
    }

    /// Declares that the write changes only this workspace, so cached reads of others stay valid.
    pub(crate) fn invalidate_only(&mut self, workspace: WorkspaceId) {
        self.extent = Some(Extent::Workspace(workspace));
    }

    /// Undoes [`Self::invalidate_only`], for a write that records a run among other changes.
    pub(crate) fn invalidate_all(&mut self) {
        self.extent = Some(Extent::All);
    }

    /// Declares that the write changes only records outside every [`Extent`], such as deliveries, progress records,
    /// tokens or the audit log.
    pub(crate) fn invalidate_nothing(&mut self) {
        self.extent = None;
    }

    /// Declares that the write changes something that consent depends on.
    pub(crate) fn affects_consent(&mut self, extent: Extent) {
        self.changed_consent.push(extent);
    }

    /// Like [`ConsentInputs::is_unchanged`], including the transaction's earlier writes.
    pub(crate) fn is_consent_unchanged(&self, workspace: WorkspaceId, since: ConsentRevision) -> bool {
        let extents = [Extent::All, Extent::Workspace(workspace)];
        self.consent.is_unchanged(workspace, since)
            && !extents.iter().any(|one| self.changed_consent.contains(one))
    }

    /// Names a record in this write's audit entry, if it has one.
    pub(crate) fn involves(&mut self, id: impl ToString) {
        self.involved.push(AuditResource::new(id));
    }

    /// Like [`Self::involves`], for a record whose name can no longer be looked up.
    pub(crate) fn involves_deleted(&mut self, id: impl ToString, name: &str) {
        self.involved.push(AuditResource { name: Some(name.to_owned()), ..AuditResource::new(id) });
    }

    pub(crate) fn take_involved(&mut self) -> Vec<AuditResource> {
        std::mem::take(&mut self.involved)
    }

    /// Queues a change to publish if the write commits.
    pub(crate) fn changed(&mut self, change: Change) {
        self.changes.push(change);
    }
}

/// A queued write. The trait lets writes with different result types share a batch.
trait Write: Send {
    /// Executes the write. Returns false if it failed and must be rolled back.
    fn run<'t>(&'t mut self, tx: &'t mut Tx) -> Job<'t, bool>;

    /// Sends the write's result, or the failure of its transaction.
    fn reply(self: Box<Self>, failure: Option<&Error>);
}

pub(crate) type Work<T, E> = Box<dyn for<'t> FnOnce(&'t mut Tx) -> Job<'t, Result<T, E>> + Send>;

struct Request<T, E> {
    work: Option<Work<T, E>>,
    result: Option<Result<T, E>>,
    reply: oneshot::Sender<Result<T, E>>,
}

impl<T: Send, E: From<Error> + Send> Write for Request<T, E> {
    fn run<'t>(&'t mut self, tx: &'t mut Tx) -> Job<'t, bool> {
        Box::pin(async move {
            let Some(work) = self.work.take() else { return false };
            self.result.insert(work(tx).await).is_ok()
        })
    }

    fn reply(self: Box<Self>, failure: Option<&Error>) {
        let result = match (failure, self.result) {
            // A write's own error takes precedence over the transaction's.
            (_, Some(Err(error))) => Err(error),
            (Some(failure), _) => Err(failure.clone().into()),
            (None, Some(done)) => done,
            (None, None) => Err(Error::Closed.into()),
        };
        // The caller may have stopped waiting.
        let _ = self.reply.send(result);
    }
}

/// A handle to the writer task, which stops when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct Writer {
    queue: mpsc::Sender<Box<dyn Write>>,
    close: Arc<watch::Sender<bool>>,
}

impl Writer {
    /// Spawns the writer, which holds the data directory's lock until it stops.
    pub(crate) fn start(
        db: Option<Db>,
        primary: Arc<Primary>,
        changes: broadcast::Sender<Change>,
        revisions: Revisions,
        consent: ConsentInputs,
        data_dir: Arc<DataDir>,
    ) -> Self {
        let (queue, requests) = mpsc::channel(QUEUE_CAPACITY);
        let (close, closing) = watch::channel(false);
        let shared = Arc::new(Shared { primary, changes, revisions, consent, _data_dir: data_dir, closing });
        async_util::spawn(async move {
            tokio::select! {
                () = serve(db, requests, &shared) => {}
                never = shared.primary.watch() => match never {},
            }
            shared.primary.close().await;
        });
        Self { queue, close: Arc::new(close) }
    }

    pub(crate) async fn write<T, E>(&self, work: Work<T, E>) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<Error> + Send + 'static,
    {
        let (reply, response) = oneshot::channel();
        let request = Request { work: Some(work), result: None, reply };
        self.queue.send(Box::new(request)).await.map_err(|_| Error::Closed)?;
        response.await.map_err(|_| Error::Closed)?
    }

    /// Waits for queued writes to finish and the database to close.
    pub(crate) async fn close(self) {
        self.close.send_replace(true);
        self.queue.closed().await;
        self.close.closed().await;
    }
}

/// State shared by all batches.
struct Shared {
    primary: Arc<Primary>,
    changes: broadcast::Sender<Change>,
    revisions: Revisions,
    consent: ConsentInputs,
    _data_dir: Arc<DataDir>,
    /// Last, because [`Writer::close`] returns when this is dropped.
    closing: watch::Receiver<bool>,
}

async fn serve(mut db: Option<Db>, mut requests: mpsc::Receiver<Box<dyn Write>>, shared: &Arc<Shared>) {
    let mut closing = shared.closing.clone();
    let mut batch = Vec::with_capacity(MAX_BATCH_SIZE);
    loop {
        let received = tokio::select! {
            biased;
            received = requests.recv_many(&mut batch, MAX_BATCH_SIZE) => received,
            // Writes that are already queued still execute.
            _ = closing.wait_for(|closing| *closing), if !requests.is_closed() => {
                requests.close();
                continue;
            }
        };
        if received == 0 {
            break;
        }
        let work = execute_batch(db.take(), std::mem::take(&mut batch), Arc::clone(shared));
        // A separate task confines a panic to one batch, which rolls back when its connection drops.
        db = async_util::spawn(work).await.unwrap_or_else(|failed| {
            if let Some(reason) = panic_reason(failed) {
                tracing::error!(reason, "a write panicked, so its whole transaction was rolled back");
            }
            None
        });
    }
    if let Some(db) = db
        && let Err(error) = db.close().await
    {
        tracing::warn!(%error, "the database was not closed cleanly; no data is lost");
    }
}

/// Returns `None` for a task that was canceled, as all are when the daemon exits.
fn panic_reason(failed: JoinError) -> Option<String> {
    Some(text::panic_message(&*failed.try_into_panic().ok()?).to_owned())
}

/// Executes a batch and sends its replies. Returns the connection if it is reusable.
async fn execute_batch(db: Option<Db>, mut batch: Vec<Box<dyn Write>>, shared: Arc<Shared>) -> Option<Db> {
    let (db, failure) = match Box::pin(transact(db, &mut batch, &shared)).await {
        Ok((db, committed)) => {
            // Sending fails only if there are no subscribers.
            committed.into_iter().for_each(|change| drop(shared.changes.send(change)));
            (db, None)
        }
        Err(error) => {
            tracing::error!(%error, writes = batch.len(), "nothing was written");
            (None, Some(error))
        }
    };
    batch.into_iter().for_each(|write| write.reply(failure.as_ref()));
    db
}

/// Runs a batch in one transaction. After an error the transaction's state is unknown, so the connection is dropped to
/// roll it back.
async fn transact(
    db: Option<Db>,
    batch: &mut [Box<dyn Write>],
    shared: &Shared,
) -> Result<(Option<Db>, Vec<Change>), Error> {
    let mut tx = Tx {
        db: shared.primary.begin(db).await?,
        changes: Vec::new(),
        extent: None,
        involved: Vec::new(),
        consent: shared.consent.clone(),
        changed_consent: Vec::new(),
    };
    let mut extents = Vec::new();
    for write in batch {
        let published = tx.changes.len();
        tx.extent = Some(Extent::All);
        tx.involved.clear();
        tx.db.run("SAVEPOINT write").await?;
        if write.run(&mut tx).await {
            tx.db.run("RELEASE write").await?;
            extents.extend(tx.extent);
        } else {
            tx.db.run("ROLLBACK TO write; RELEASE write").await?;
            tx.changes.truncate(published);
        }
    }
    let _committing = shared.revisions.committing(&extents);
    let committed = shared.primary.commit(tx.db, &shared.closing).await;
    // A commit that reports an error may still have succeeded.
    shared.consent.changed(&tx.changed_consent);
    Ok((committed?, tx.changes))
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn runtime_shutdown_is_not_reported_as_a_panic() {
        let runtime = || Builder::new_current_thread().build().unwrap();
        let exiting = runtime();
        let task = exiting.spawn(std::future::pending::<()>());
        drop(exiting);
        assert_eq!(panic_reason(runtime().block_on(task).unwrap_err()), None);
    }

    #[tokio::test]
    async fn panic_is_reported_with_its_message() {
        let failed = tokio::spawn(async { panic!("out of range") }).await.unwrap_err();
        assert_eq!(panic_reason(failed).as_deref(), Some("out of range"));
    }
}

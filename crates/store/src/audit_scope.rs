//! Ties an audit event to the write that it describes.
//!
//! The first successful write inside [`audited`] stores the event in its own transaction. No crash, full disk or closed
//! connection can then separate a change from its entry, and the entry costs no extra wait for the disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use jiff::Timestamp;

use crate::record::{AuditEvent, AuditResource};
use crate::writer::{Job, Tx};
use crate::{Error, sql};

tokio::task_local! {
    static CURRENT: Option<Arc<Pending>>;
}

/// The event of the task that is running.
pub(crate) struct Pending {
    event: AuditEvent,
    is_stored: AtomicBool,
}

/// Runs `work`, whose first successful write also stores `event`. Returns the event if there was no such write.
pub async fn audited<F: Future>(event: AuditEvent, work: F) -> (F::Output, Option<AuditEvent>) {
    let pending = Arc::new(Pending { event, is_stored: AtomicBool::new(false) });
    let output = CURRENT.scope(Some(pending.clone()), work).await;
    (output, (!pending.is_stored.load(Ordering::Acquire)).then(|| pending.event.clone()))
}

/// Keeps `work` inside the caller's [`audited`] scope when it is spawned.
pub fn with_current_audit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(Pending::current(), work)
}

impl Pending {
    /// The event that the next write has to store.
    pub(crate) fn current() -> Option<Arc<Self>> {
        let current = CURRENT.try_with(Clone::clone).ok().flatten();
        current.filter(|pending| !pending.is_stored.load(Ordering::Acquire))
    }

    /// Looks up the names before the write, which may delete them.
    pub(crate) fn begin<'t>(&self, tx: &'t mut Tx) -> Job<'t, Result<AuditEvent, Error>> {
        let mut event = self.event.clone();
        Box::pin(async move {
            let named = std::mem::take(&mut event.resources);
            sql::audit::describe(tx.sql(), &mut event.resources, named).await?;
            Ok(event)
        })
    }

    /// Stores the result of [`begin`](Self::begin), with the records that the write has created.
    pub(crate) fn finish(mut event: AuditEvent, tx: &mut Tx) -> Job<'_, Result<(), Error>> {
        Box::pin(async move {
            let created = tx.take_created().into_iter().map(AuditResource::new).collect();
            sql::audit::describe(tx.sql(), &mut event.resources, created).await?;
            sql::audit::insert(tx.sql(), &[event], Timestamp::now()).await
        })
    }

    pub(crate) fn committed(&self) {
        self.is_stored.store(true, Ordering::Release);
    }
}

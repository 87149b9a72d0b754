//! Ties an audit event to the write that it describes.
//!
//! The first successful write inside [`audited`] stores the event in its own transaction. No crash, full disk or closed
//! connection can then separate a change from its entry, and the entry costs no extra wait for the disk. Entries never change,
//! so a later write that creates records stores a further entry, which names them.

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

/// Runs bookkeeping that a request triggers but did not ask for. Its writes store no event.
pub fn unaudited<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(None, work)
}

/// Keeps `work` inside the caller's [`audited`] scope when it is spawned.
pub fn with_current_audit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(Pending::current(), work)
}

/// Stores an entry for the part of a write that has just been made, with the records that it has created.
pub(crate) async fn store_for_part(tx: &mut Tx, event: AuditEvent) -> Result<(), Error> {
    Pending { event, is_stored: AtomicBool::new(false) }.store_described(tx).await
}

impl Pending {
    async fn store_described(&self, tx: &mut Tx) -> Result<(), Error> {
        let event = self.described(tx).await?;
        self.finish(Some(event), tx).await
    }

    pub(crate) fn current() -> Option<Arc<Self>> {
        CURRENT.try_with(Clone::clone).ok().flatten()
    }

    /// Returns the event with its names if no earlier write has stored it. Call it before the write, which may delete them.
    pub(crate) fn begin<'t>(&'t self, tx: &'t mut Tx) -> Job<'t, Result<Option<AuditEvent>, Error>> {
        Box::pin(async move {
            if self.is_stored.load(Ordering::Acquire) { Ok(None) } else { self.described(tx).await.map(Some) }
        })
    }

    /// Stores the result of [`begin`](Self::begin), or a further entry, with the records that the write has created.
    pub(crate) fn finish<'t>(
        &'t self,
        first: Option<AuditEvent>,
        tx: &'t mut Tx,
    ) -> Job<'t, Result<(), Error>> {
        Box::pin(async move {
            let involved = Vec::from_iter(tx.take_involved().into_iter().map(AuditResource::new));
            let mut event = match first {
                Some(event) => event,
                None if involved.is_empty() => return Ok(()),
                None => self.described(tx).await?,
            };
            sql::audit::describe(tx.sql(), &mut event.resources, involved).await?;
            sql::audit::insert(tx.sql(), &[event], Timestamp::now()).await
        })
    }

    async fn described(&self, tx: &mut Tx) -> Result<AuditEvent, Error> {
        let mut event = self.event.clone();
        let named = std::mem::take(&mut event.resources);
        sql::audit::describe(tx.sql(), &mut event.resources, named).await?;
        Ok(event)
    }

    pub(crate) fn committed(&self) {
        self.is_stored.store(true, Ordering::Release);
    }
}

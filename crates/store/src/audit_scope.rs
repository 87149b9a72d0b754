//! Ties an audit event to the write that it describes.
//!
//! The first successful write inside [`audited`] stores the event in its own transaction. No crash, full disk or closed
//! connection can then separate a change from its entry, and the entry costs no extra wait for the disk. Entries never change,
//! so a later write that creates records stores a further entry, which names them.
//!
//! A write that does not do what the event says, such as one that records a failure, runs [`unaudited`] or [`audited_as`] something else.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jiff::Timestamp;

use crate::record::AuditEvent;
use crate::writer::{Job, Tx};
use crate::{Error, sql};

tokio::task_local! {
    static CURRENT: Option<Arc<Pending>>;
}

/// The event of the task that is running.
pub(crate) struct Pending {
    event: Mutex<AuditEvent>,
    is_stored: AtomicBool,
}

/// Runs `work`, whose first successful write also stores `event`. Returns the event if there was no such write.
pub async fn audited<F: Future>(event: AuditEvent, work: F) -> (F::Output, Option<AuditEvent>) {
    let pending = Arc::new(Pending::new(event));
    let output = CURRENT.scope(Some(pending.clone()), work).await;
    (output, (!pending.is_stored.load(Ordering::Acquire)).then(|| pending.event().clone()))
}

/// Runs `work`, whose first write stores the current event with another action. The current event stays pending.
pub async fn audited_as<F: Future>(action: &str, work: F) -> F::Output {
    let other = |current: Arc<Pending>| AuditEvent { action: action.to_owned(), ..current.event().clone() };
    let pending = Pending::current().map(other).map(Pending::new).map(Arc::new);
    CURRENT.scope(pending, work).await
}

/// Adds a fact to the current event, if there is one. Call it before the write.
pub fn audit_fact(name: &str, value: impl Into<serde_json::Value>) {
    if let Some(pending) = Pending::current() {
        pending.event().facts.insert(name.to_owned(), value.into());
    }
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
    Pending::new(event).store_described(tx).await
}

impl Pending {
    const fn new(event: AuditEvent) -> Self {
        Self { event: Mutex::new(event), is_stored: AtomicBool::new(false) }
    }

    fn event(&self) -> MutexGuard<'_, AuditEvent> {
        self.event.lock().unwrap_or_else(PoisonError::into_inner)
    }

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
            let involved = tx.take_involved();
            let mut event = match first {
                Some(event) => event,
                None if involved.is_empty() => return Ok(()),
                None => self.described(tx).await?,
            };
            sql::audit::describe(tx.sql(), &mut event.resources, involved).await?;
            sql::audit::insert(tx.sql(), vec![event], Timestamp::now()).await
        })
    }

    async fn described(&self, tx: &mut Tx) -> Result<AuditEvent, Error> {
        let mut event = self.event().clone();
        let named = std::mem::take(&mut event.resources);
        sql::audit::describe(tx.sql(), &mut event.resources, named).await?;
        // The write may revoke the token.
        if sql::audit_facts::token_of(&event).is_some() {
            Box::pin(sql::audit_facts::complete(tx.sql(), std::slice::from_mut(&mut event))).await?;
        }
        Ok(event)
    }

    pub(crate) fn committed(&self) {
        self.is_stored.store(true, Ordering::Release);
    }
}

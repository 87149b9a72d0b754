//! The audit log. Entries are dated by the writer, so that their times follow their order.

use jiff::Timestamp;

use super::{Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::query;
use crate::record::{AuditCursor, AuditEntry, AuditEvent};
use crate::{Error, audited, sql};

/// The maximum number of deletions per write, which limits how long other writes wait.
const BATCH_SIZE: u32 = 1000;

impl Store {
    /// Stores an event that has no write of its own, such as a download.
    pub async fn record_audit(&self, event: AuditEvent) -> Result<(), Error> {
        let nothing_else = self.write(Lapses::Nowhere, |tx| {
            tx.invalidate_nothing();
            Box::pin(async { Ok(()) })
        });
        audited(event, nothing_else).await.0
    }

    /// Stores the events of a config change, together with the description that the next start compares with.
    pub async fn record_config_audit(&self, events: Vec<AuditEvent>, baseline: String) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                sql::audit::insert(tx.sql(), events, Timestamp::now()).await?;
                sql::audit::set_baseline(tx.sql(), &baseline).await
            })
        })
        .await
    }

    /// Deletes older entries, a batch at a time.
    pub async fn expire_audit_log(&self, before: Timestamp) -> Result<(), Error> {
        loop {
            let removed = self.write(Lapses::Nowhere, move |tx| {
                tx.invalidate_nothing();
                Box::pin(sql::audit::remove_before(tx.sql(), before, BATCH_SIZE))
            });
            if removed.await? < BATCH_SIZE.into() {
                return Ok(());
            }
        }
    }
}

impl Records {
    /// The next entries, oldest first. A page of large entries ends early, so only an empty one marks the end.
    ///
    /// # Errors
    /// [`Error::Refused`] for a cursor that this log did not issue.
    pub async fn audit_log(
        &self,
        after: Option<AuditCursor>,
        since: Option<Timestamp>,
        limit: u32,
    ) -> Result<Vec<AuditEntry>, Error> {
        self.audit_entries_with(after, since, &[], limit).await
    }

    /// Like [`Self::audit_log`], but only the entries that contain one of `texts`, if there are any. SQLite also returns those that
    /// differ in case.
    pub async fn audit_entries_with(
        &self,
        after: Option<AuditCursor>,
        since: Option<Timestamp>,
        texts: &[String],
        limit: u32,
    ) -> Result<Vec<AuditEntry>, Error> {
        let db = &mut self.reader().await?;
        if let Some(cursor) = after
            && !sql::audit::has_issued(db, cursor).await?
        {
            return Err(Error::Refused(
                "the audit log has no entry with this cursor, perhaps because a backup was restored; export by time instead"
                    .to_owned(),
            ));
        }
        sql::audit::page(db, after, since, texts, limit).await
    }

    /// The entries before a cursor and a time that contain one of `texts`, if there are any, newest first. Only an empty page marks the end.
    pub async fn newest_audit_entries(
        &self,
        before: Option<AuditCursor>,
        until: Option<Timestamp>,
        texts: &[String],
        limit: u32,
    ) -> Result<Vec<AuditEntry>, Error> {
        sql::audit::newest(&mut self.reader().await?, before, until, texts, limit).await
    }

    /// The last baseline given to [`Store::record_config_audit`].
    pub async fn config_audit_baseline(&self) -> Result<Option<String>, Error> {
        query("SELECT settings FROM audit_baseline WHERE id = 'config'")
            .optional(&mut self.reader().await?)
            .await
    }
}

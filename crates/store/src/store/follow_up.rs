//! The notification outbox and its journal cursor.

use lifecycle::id::{NotificationId, WorkspaceId};

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::record::{Delivery, TrackedWrite};
use crate::{Error, sql};

impl Store {
    /// Advances the journal cursor to `seq`, and queues `messages` in the same transaction.
    pub async fn follow_up(&self, seq: i64, messages: Vec<Delivery>) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                for message in &messages {
                    sql::follow_up::insert(tx.sql(), message).await?;
                }
                sql::follow_up::set_cursor(tx.sql(), seq).await
            })
        })
        .await
    }

    /// Writes progress records and queues `messages` in one transaction, then publishes a change of each of `changed`.
    pub async fn track_and_notify(
        &self,
        writes: Vec<TrackedWrite>,
        messages: Vec<Delivery>,
        changed: Vec<WorkspaceId>,
    ) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_nothing();
                for message in &messages {
                    sql::follow_up::insert(tx.sql(), message).await?;
                }
                changed.iter().for_each(|id| tx.changed(Change::Workspace { id: *id }));
                super::tracked::write(tx, &writes).await
            })
        })
        .await
    }

    /// Records the result of an attempt, for all the deliveries that it served.
    pub async fn record_deliveries(&self, tried: Vec<Delivery>) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_nothing();
            Box::pin(async move { sql::follow_up::update(tx.sql(), &tried).await })
        })
        .await
    }
}

impl Records {
    /// Returns the journal cursor set by [`Store::follow_up`].
    pub async fn follow_up_cursor(&self) -> Result<i64, Error> {
        sql::follow_up::cursor(&mut self.reader().await?).await
    }

    /// Returns the deliveries that have a next attempt, oldest first.
    pub async fn unfinished_deliveries(&self) -> Result<Vec<Delivery>, Error> {
        sql::follow_up::unfinished(&mut self.reader().await?).await
    }

    /// Returns a notification's recent deliveries that have a response, newest first.
    pub async fn deliveries_of(&self, notification: NotificationId) -> Result<Vec<Delivery>, Error> {
        sql::follow_up::of(&mut self.reader().await?, notification).await
    }
}

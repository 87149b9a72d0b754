//! What follows from changes of runs.

use jiff::Timestamp;
use lifecycle::id::NotificationId;

use super::{Records, Store};
use crate::record::Delivery;
use crate::{Error, sql};

impl Store {
    /// Says that everything was done that follows from the journal up to this entry, but for these messages, which are kept in the
    /// same write.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn follow_up(&self, seq: i64, messages: Vec<Delivery>) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                tx.stays_within_deliveries();
                for message in &messages {
                    sql::follow_up::insert(tx.sql(), message).await?;
                }
                sql::follow_up::set_followed_up(tx.sql(), seq).await
            })
        })
        .await
    }

    /// Writes down what came of a try to send a message.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn delivered(&self, tried: Delivery) -> Result<(), Error> {
        self.write(move |tx| Box::pin(async move { sql::follow_up::update(tx.sql(), &tried).await })).await
    }
}

impl Records {
    /// The last entry of the journal of which [`Store::follow_up`] was told.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn followed_up(&self) -> Result<i64, Error> {
        sql::follow_up::followed_up(&mut self.reader().await?).await
    }

    /// Messages that are to be sent now. One waits until those before it of its notification were tried once, so that they arrive in
    /// order, and one that is refused holds up none.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn deliveries_due(&self, now: Timestamp, limit: u32) -> Result<Vec<Delivery>, Error> {
        sql::follow_up::due(&mut self.reader().await?, now, limit).await
    }

    /// The last messages of a notification, the newest first.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn deliveries_of(&self, notification: NotificationId) -> Result<Vec<Delivery>, Error> {
        sql::follow_up::of(&mut self.reader().await?, notification).await
    }
}

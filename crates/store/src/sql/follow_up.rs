//! The journal cursor and notification deliveries.

use jiff::Timestamp;
use lifecycle::id::NotificationId;

use super::all;
use super::read::{Record, json, time};
use crate::Error;
use crate::db::{Db, Row, query};
use crate::record::Delivery;

const READER: &str = "follow-up";

/// The number of deliveries retained per notification configuration.
const MAX_DELIVERIES: i64 = 20;

pub(super) fn read(row: &Row) -> Result<Delivery, Error> {
    let record = Record::new(row)?;
    Ok(Delivery {
        id: record.get("id")?,
        notification: record.parse("notification")?,
        body: record.get("body")?,
        attempts: record.get("attempts")?,
        due_at: record.parse_some("due_at")?,
        response: record.json_some("answer")?,
    })
}

pub(crate) async fn cursor(db: &mut Db) -> Result<i64, Error> {
    let select = query("SELECT seq FROM journal_readers WHERE name = $1");
    Ok(select.bind(READER).optional(db).await?.unwrap_or_default())
}

pub(crate) async fn set_cursor(db: &mut Db, seq: i64) -> Result<(), Error> {
    let update = query(
        "INSERT INTO journal_readers (name, seq) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET seq = excluded.seq",
    );
    update.bind(READER).bind(seq).execute(db).await?;
    Ok(())
}

/// Inserts a delivery unless it exists.
pub(crate) async fn insert(db: &mut Db, new: &Delivery) -> Result<(), Error> {
    query(
        "INSERT INTO deliveries (id, notification, body, attempts, due_at) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
    )
    .bind(&new.id)
    .bind(new.notification.to_string())
    .bind(&new.body)
    .bind(new.attempts)
    .bind(new.due_at.map(time))
    .execute(db)
    .await?;
    Ok(())
}

/// Returns due deliveries, most overdue first. Of a notification's unattempted deliveries, only the oldest is due.
pub(crate) async fn due(db: &mut Db, now: Timestamp, limit: u32) -> Result<Vec<Delivery>, Error> {
    let select = query(
        "SELECT * FROM deliveries WHERE due_at <= $1 AND (attempts > 0 OR seq IN \
         (SELECT min(seq) FROM deliveries WHERE due_at IS NOT NULL AND attempts = 0 GROUP BY notification)) \
         ORDER BY due_at, seq LIMIT $2",
    );
    all(&select.bind(time(now)).bind(limit).fetch_all(db).await?, read)
}

/// Returns a notification's recent deliveries, newest first.
pub(crate) async fn of(db: &mut Db, notification: NotificationId) -> Result<Vec<Delivery>, Error> {
    let select = query("SELECT * FROM deliveries WHERE notification = $1 ORDER BY seq DESC LIMIT $2");
    all(&select.bind(notification.to_string()).bind(MAX_DELIVERIES).fetch_all(db).await?, read)
}

/// Upserts the result of a delivery attempt, and prunes the notification's old deliveries.
pub(crate) async fn update(db: &mut Db, tried: &Delivery) -> Result<(), Error> {
    insert(db, tried).await?;
    query("UPDATE deliveries SET attempts = $1, due_at = $2, answer = $3 WHERE id = $4")
        .bind(tried.attempts)
        .bind(tried.due_at.map(time))
        .bind(json(&tried.response)?)
        .bind(&tried.id)
        .execute(db)
        .await?;
    query(
        "DELETE FROM deliveries WHERE notification = $1 AND due_at IS NULL AND seq NOT IN \
         (SELECT seq FROM deliveries WHERE notification = $1 ORDER BY seq DESC LIMIT $2)",
    )
    .bind(tried.notification.to_string())
    .bind(MAX_DELIVERIES)
    .execute(db)
    .await?;
    Ok(())
}

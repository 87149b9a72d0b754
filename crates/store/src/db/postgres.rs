//! PostgreSQL: connections, time limits, and the conversion of values and errors.

mod options;
mod probe;

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgArguments, PgPool, PgPoolOptions, PgRow};
use sqlx::{Column as _, Connection as _, Executor as _, Postgres, Row as _, SqlStr, TypeInfo as _};
use tokio::sync::watch;
use tokio::time::timeout;

use self::options::{CONNECT_LIMIT, Options};
use self::probe::{check_primary, probe, timeout_error};
use super::database_url::DatabaseUrl;
use super::migrations::{self, POSTGRES, migrator};
use super::row::Row;
use super::value::Value;
use crate::{DatabaseFailure, Error};

const READERS: u32 = 8;

/// The timeout for each response. A network partition does not close a TCP connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A connection that was idle this long is tested before use.
const TEST_AFTER: Duration = Duration::from_millis(500);

/// Commits are durable even if the server's default says otherwise. The server ends the transaction of a daemon that is
/// paused or cut off, which would otherwise keep its locks.
const WRITER: &str = "SET idle_in_transaction_session_timeout = '20s'; \
    SET client_min_messages = warning; SET default_transaction_isolation = 'read committed'; \
    SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'";

/// JIT compilation takes longer than any of these statements.
const READER: &str = "SET default_transaction_read_only = on; SET jit = off";

#[derive(Clone)]
pub(crate) struct Pool {
    connections: PgPool,
    url: DatabaseUrl,
    /// The text of `url` that `connections` uses.
    in_use: Arc<Mutex<Arc<str>>>,
    last_loss: LastLoss,
}

/// When a connection to the server was last lost or abandoned.
type LastLoss = watch::Sender<Option<Instant>>;

/// Whatever ended one connection, such as a restart, has probably ended the idle ones too.
fn needs_test(idle_for: Duration, since_loss: Option<Duration>) -> bool {
    idle_for >= TEST_AFTER || since_loss.is_some_and(|since| since < TEST_AFTER)
}

/// The pools for the writer and for readers.
pub(crate) async fn connect(url: &DatabaseUrl) -> Result<(Pool, Pool), Error> {
    let unusable = |reason: String| Error::Refused(format!("database_url: {reason}"));
    let text = url.text();
    let mut options = Options::parse(&text).map_err(|error| unusable(error.to_string()))?;
    options.connect = Box::pin(probe(&options)).await.map_err(unusable)?;
    let last_loss = LastLoss::default();
    let pool = |size, setup| Pool {
        connections: Pool::connections(&options, size, setup, &last_loss),
        url: url.clone(),
        in_use: Arc::new(Mutex::new(text.clone())),
        last_loss: last_loss.clone(),
    };
    Ok((pool(2, WRITER), pool(READERS, READER)))
}

impl Pool {
    fn connections(options: &Options, size: u32, setup: &'static str, last_loss: &LastLoss) -> PgPool {
        let losses = last_loss.subscribe();
        let pool = PgPoolOptions::new()
            .max_connections(size)
            .acquire_timeout(options.connect_limit)
            .test_before_acquire(false)
            .before_acquire(move |db, known| {
                let test = needs_test(known.idle_for, losses.borrow().map(|at| at.elapsed()));
                Box::pin(async move { if test { db.ping().await.map(|()| true) } else { Ok(true) } })
            })
            .after_connect(move |db, _| {
                Box::pin(async move {
                    check_primary(db).await?;
                    db.execute(setup).await.map(drop)
                })
            });
        pool.connect_lazy_with(options.connect.clone())
    }

    fn follow_rotation(&self) -> Result<(), sqlx::Error> {
        let mut in_use = self.in_use.lock().unwrap_or_else(PoisonError::into_inner);
        let text = self.url.text();
        if text != *in_use {
            let mode = self.connections.connect_options().get_ssl_mode();
            self.connections.set_connect_options(Options::parse(&text)?.connect.ssl_mode(mode));
            *in_use = text;
        }
        Ok(())
    }

    pub(crate) const fn url(&self) -> &DatabaseUrl {
        &self.url
    }

    pub(crate) async fn acquire(&self) -> Result<Connection, Error> {
        self.follow_rotation().map_err(convert)?;
        Ok(Connection {
            db: Some(self.connections.acquire().await.map_err(convert)?),
            in_transaction: false,
            is_busy: false,
            last_loss: self.last_loss.clone(),
        })
    }

    pub(crate) async fn snapshot(&self) -> Result<Connection, Error> {
        let mut db = self.acquire().await?;
        db.in_transaction = true;
        db.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
        Ok(db)
    }

    pub(crate) async fn migrate(&self) -> Result<(), Error> {
        let mut db = self.connections.acquire().await.map_err(convert)?;
        // A failed migration keeps its advisory lock.
        db.close_on_drop();
        let migrated = migrator(&POSTGRES).run_direct(None, &mut *db, false).await;
        migrated.map_err(|error| migrations::failure(error, Path::new("database_url"), convert))
    }

    pub(crate) async fn close(&self) {
        // An unreachable server must not delay a shutdown.
        let _ = timeout(CONNECT_LIMIT, self.connections.close()).await;
    }
}

pub(crate) struct Connection {
    /// `None` after it was lost.
    db: Option<PoolConnection<Postgres>>,
    in_transaction: bool,
    /// Whether a statement's response is still unread.
    is_busy: bool,
    last_loss: LastLoss,
}

impl Drop for Connection {
    fn drop(&mut self) {
        if self.db.is_none() || self.is_busy {
            self.last_loss.send_replace(Some(Instant::now()));
        }
        let Some(mut db) = self.db.take() else { return };
        match tokio::runtime::Handle::try_current() {
            Ok(_) if !self.is_busy && !self.in_transaction => {}
            Ok(runtime) if !self.is_busy => drop(runtime.spawn(async move {
                if with_timeout(db.execute("ROLLBACK")).await.is_err() {
                    drop(db.detach());
                }
            })),
            _ => drop(db.detach()),
        }
    }
}

impl Connection {
    fn start(&mut self) -> Result<&mut PoolConnection<Postgres>, Error> {
        self.is_busy = true;
        self.db.as_mut().ok_or_else(|| unavailable("the connection was lost"))
    }

    fn finish<T>(&mut self, answer: Result<T, sqlx::Error>) -> Result<T, Error> {
        self.is_busy = false;
        let answer = answer.map_err(convert);
        if let Err(Error::Database {
            kind: DatabaseFailure::Unavailable | DatabaseFailure::ReadOnly, ..
        }) = answer
        {
            // A read-only server may be a former primary, and a new connection may reach its successor.
            drop(self.db.take().map(PoolConnection::detach));
        }
        answer
    }

    pub(super) async fn run(&mut self, text: &'static str) -> Result<(), Error> {
        let answer = with_timeout(self.start()?.execute(text)).await;
        self.finish(answer).map(drop)
    }

    pub(super) async fn begin(&mut self) -> Result<(), Error> {
        self.in_transaction = true;
        self.run("BEGIN").await
    }

    pub(super) async fn commit(&mut self) -> Result<(), Error> {
        self.run("COMMIT").await?;
        self.in_transaction = false;
        Ok(())
    }

    pub(super) async fn execute(&mut self, text: SqlStr, values: &[Value]) -> Result<u64, Error> {
        let answer = with_timeout(self.start()?.execute(query(text, values))).await;
        self.finish(answer).map(|done| done.rows_affected())
    }

    pub(super) fn fetch<'d>(
        &'d mut self,
        text: SqlStr,
        values: &[Value],
    ) -> BoxStream<'d, Result<Row, Error>> {
        let Self { db: Some(db), is_busy, .. } = self else {
            return stream::iter([Err(unavailable("the connection was lost"))]).boxed();
        };
        *is_busy = true;
        let start = (db.fetch(query(text, values)), None::<Arc<[String]>>, is_busy);
        stream::try_unfold(start, |(mut rows, names, is_busy)| async move {
            let Some(row) = with_timeout(rows.try_next()).await.map_err(convert)? else {
                *is_busy = false;
                return Ok(None);
            };
            let names = names
                .unwrap_or_else(|| row.columns().iter().map(|column| column.name().to_owned()).collect());
            let decoded = Row::Decoded { names: Arc::clone(&names), values: decode(&row).map_err(convert)? };
            Ok(Some((decoded, (rows, Some(names), is_busy))))
        })
        .boxed()
    }
}

async fn with_timeout<T>(answer: impl Future<Output = Result<T, sqlx::Error>>) -> Result<T, sqlx::Error> {
    timeout(RESPONSE_TIMEOUT, answer).await.unwrap_or_else(|_| Err(timeout_error()))
}

fn query(text: SqlStr, values: &[Value]) -> sqlx::query::Query<'static, Postgres, PgArguments> {
    values.iter().fold(sqlx::query(text), |query, value| match value {
        Value::Text(text) => query.bind(text.as_deref().map(escape)),
        Value::Integer(number) => query.bind(*number),
    })
}

fn decode(row: &PgRow) -> Result<Vec<Value>, sqlx::Error> {
    let value = |column: &sqlx::postgres::PgColumn| {
        let at = column.ordinal();
        Ok(match column.type_info().name() {
            "INT8" => Value::Integer(row.try_get(at)?),
            "INT4" => Value::Integer(row.try_get::<Option<i32>, _>(at)?.map(i64::from)),
            "BOOL" => Value::Integer(row.try_get::<Option<bool>, _>(at)?.map(i64::from)),
            _ => Value::Text(row.try_get::<Option<&str>, _>(at)?.map(unescape)),
        })
    };
    row.columns().iter().map(value).collect()
}

/// PostgreSQL cannot store NUL in text. This encoding of it keeps the order of texts.
fn escape(text: &str) -> String {
    if text.contains(['\0', '\x01']) {
        text.replace('\x01', "\x01\x03").replace('\0', "\x01\x02")
    } else {
        text.to_owned()
    }
}

fn unescape(text: &str) -> String {
    if text.contains('\x01') {
        text.replace("\x01\x02", "\0").replace("\x01\x03", "\x01")
    } else {
        text.to_owned()
    }
}

fn unavailable(reason: &str) -> Error {
    Error::Database { kind: DatabaseFailure::Unavailable, reason: reason.to_owned() }
}

fn convert(error: sqlx::Error) -> Error {
    let kind = match &error {
        sqlx::Error::PoolClosed => return Error::Closed,
        sqlx::Error::PoolTimedOut => return unavailable("no connection to PostgreSQL in time"),
        sqlx::Error::Io(_) | sqlx::Error::Tls(_) | sqlx::Error::Protocol(_) => DatabaseFailure::Unavailable,
        sqlx::Error::Database(database) => match database.code().as_deref().unwrap_or_default() {
            "54000" => {
                return Error::Refused(
                    "a name or key is too long for the database; use a shorter one".to_owned(),
                );
            }
            code => kind_of(code),
        },
        _ => DatabaseFailure::Other,
    };
    Error::Database { kind, reason: error.to_string() }
}

/// Classifies an SQLSTATE code.
fn kind_of(code: &str) -> DatabaseFailure {
    match (code, code.get(..2).unwrap_or_default()) {
        ("23505", _) => DatabaseFailure::Duplicate,
        ("53100", _) => DatabaseFailure::Full,
        ("25006" | "42501", _) => DatabaseFailure::ReadOnly,
        ("55P03", _) | (_, "40") => DatabaseFailure::Busy,
        ("XX001" | "XX002", _) => DatabaseFailure::Corrupt,
        // connection, authentication, missing database, resources, shutdown, I/O, and timeouts of the transaction
        (_, "08" | "28" | "3D" | "53" | "55" | "57" | "58" | "25") => DatabaseFailure::Unavailable,
        _ => DatabaseFailure::Other,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{TEST_AFTER, escape, needs_test, unescape};

    #[test]
    fn recent_connection_is_pinged_only_after_loss() {
        let recent = TEST_AFTER / 2;
        assert!(needs_test(TEST_AFTER, None));
        assert!(needs_test(recent, Some(recent)));
        assert!(!needs_test(recent, None));
        assert!(!needs_test(recent, Some(TEST_AFTER)));
    }

    proptest! {
        #[test]
        fn escaping_round_trips_and_preserves_order(one in "[\\x00-\\x04a]{0,6}", other in "[\\x00-\\x04a]{0,6}") {
            prop_assert!(!escape(&one).contains('\0'));
            prop_assert_eq!(&unescape(&escape(&one)), &one);
            prop_assert_eq!(escape(&one).cmp(&escape(&other)), one.cmp(&other));
        }
    }
}

//! Connections to either database.

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use sqlx::pool::PoolConnection;
use sqlx::sqlite::{SqliteArguments, SqlitePool};
use sqlx::{Connection as _, Executor as _, SqlStr, Sqlite, SqliteConnection, Transaction};

use super::postgres;
use super::row::Row;
use super::value::Value;
use crate::Error;

/// A connection. Dropping it rolls its transaction back.
pub(crate) enum Db {
    Sqlite(SqliteConnection),
    SqliteReader(PoolConnection<Sqlite>),
    SqliteSnapshot(Transaction<'static, Sqlite>),
    Postgres(postgres::Connection),
}

enum Driver<'d> {
    Sqlite(&'d mut SqliteConnection),
    Postgres(&'d mut postgres::Connection),
}

fn sqlite_query(text: SqlStr, values: &[Value]) -> sqlx::query::Query<'static, Sqlite, SqliteArguments> {
    values.iter().fold(sqlx::query(text), |query, value| match value {
        Value::Text(text) => query.bind(text.as_deref()),
        Value::Integer(number) => query.bind(*number),
    })
}

impl Db {
    fn driver(&mut self) -> Driver<'_> {
        match self {
            Self::Sqlite(db) => Driver::Sqlite(db),
            Self::SqliteReader(db) => Driver::Sqlite(db),
            Self::SqliteSnapshot(db) => Driver::Sqlite(db),
            Self::Postgres(db) => Driver::Postgres(db),
        }
    }

    pub(crate) const fn is_postgres(&self) -> bool {
        matches!(self, Self::Postgres(_))
    }

    /// Runs statements that have no parameters.
    pub(crate) async fn run(&mut self, text: &'static str) -> Result<(), Error> {
        match self.driver() {
            Driver::Sqlite(db) => Ok(db.execute(text).await.map(drop)?),
            Driver::Postgres(db) => Box::pin(db.run(text)).await,
        }
    }

    /// Begins a write transaction. In plain SQL, since sqlx's own transactions lose count when SQLite rolls back by itself
    /// (full disk).
    pub(crate) async fn begin(&mut self) -> Result<(), Error> {
        match self.driver() {
            Driver::Sqlite(db) => Ok(db.execute(super::sqlite::BEGIN).await.map(drop)?),
            Driver::Postgres(db) => Box::pin(db.begin()).await,
        }
    }

    pub(crate) async fn commit(&mut self) -> Result<(), Error> {
        match self.driver() {
            Driver::Sqlite(db) => Ok(db.execute("COMMIT").await.map(drop)?),
            Driver::Postgres(db) => Box::pin(db.commit()).await,
        }
    }

    pub(crate) async fn close(self) -> Result<(), Error> {
        match self {
            Self::Sqlite(db) => Ok(db.close().await?),
            Self::SqliteReader(_) | Self::SqliteSnapshot(_) | Self::Postgres(_) => Ok(()),
        }
    }

    /// The newest migration that the database has.
    pub(crate) async fn schema_version(&mut self) -> Result<i64, Error> {
        let text = SqlStr::from_static("SELECT max(version) FROM _sqlx_migrations");
        self.fetch_first(text, &[]).await?.map_or(Ok(0), |row| Ok(row.try_get(0)?))
    }

    /// The names of the tables.
    pub(crate) async fn tables(&mut self) -> Result<Vec<String>, Error> {
        let text = match self.is_postgres() {
            true => "SELECT CAST(tablename AS TEXT) FROM pg_tables WHERE schemaname = current_schema()",
            false => "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'",
        };
        let rows = self.fetch(SqlStr::from_static(text), &[]);
        rows.and_then(async |row| Ok(row.try_get(0)?)).try_collect().await
    }

    pub(super) async fn execute(&mut self, text: SqlStr, values: &[Value]) -> Result<u64, Error> {
        match self.driver() {
            Driver::Sqlite(db) => Ok(db.execute(sqlite_query(text, values)).await?.rows_affected()),
            Driver::Postgres(db) => Box::pin(db.execute(text, values)).await,
        }
    }

    pub(super) fn fetch<'d>(
        &'d mut self,
        text: SqlStr,
        values: &[Value],
    ) -> BoxStream<'d, Result<Row, Error>> {
        match self.driver() {
            Driver::Sqlite(db) => db.fetch(sqlite_query(text, values)).map_ok(Row::Sqlite).err_into().boxed(),
            Driver::Postgres(db) => db.fetch(text, values),
        }
    }

    pub(super) async fn fetch_first(&mut self, text: SqlStr, values: &[Value]) -> Result<Option<Row>, Error> {
        match self.driver() {
            Driver::Sqlite(db) => Ok(db.fetch_optional(sqlite_query(text, values)).await?.map(Row::Sqlite)),
            Driver::Postgres(db) => {
                let rows: Vec<Row> = db.fetch(text, values).try_collect().await?;
                Ok(rows.into_iter().next())
            }
        }
    }
}

/// A pool of connections that cannot write.
#[derive(Clone)]
pub(crate) enum Readers {
    Sqlite(SqlitePool),
    Postgres(postgres::Pool),
}

impl Readers {
    /// Acquires a connection for a single query.
    pub(crate) fn reader(&self) -> BoxFuture<'_, Result<Db, Error>> {
        Box::pin(async move {
            match self {
                Self::Sqlite(pool) => Ok(Db::SqliteReader(pool.acquire().await?)),
                Self::Postgres(pool) => Ok(Db::Postgres(pool.acquire().await?)),
            }
        })
    }

    /// Begins a read transaction, for queries that need a consistent view.
    pub(crate) fn snapshot(&self) -> BoxFuture<'_, Result<Db, Error>> {
        Box::pin(async move {
            match self {
                Self::Sqlite(pool) => Ok(Db::SqliteSnapshot(pool.begin().await?)),
                Self::Postgres(pool) => Ok(Db::Postgres(pool.snapshot().await?)),
            }
        })
    }

    pub(crate) async fn close(&self) {
        match self {
            Self::Sqlite(pool) => pool.close().await,
            Self::Postgres(pool) => Box::pin(pool.close()).await,
        }
    }
}

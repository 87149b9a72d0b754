//! Direct access to a world's stored data.

use sqlx::{ConnectOptions as _, Connection as _};

use super::World;

impl World {
    /// Restarts the daemon, and runs SQL statements on its database while it is down.
    pub async fn restart_after_sql(&mut self, statements: &str) {
        self.kill_daemon();
        self.sql(statements).await;
        self.start_daemon();
    }

    /// Runs SQL statements on the daemon's database.
    pub async fn sql(&self, statements: &str) {
        let options =
            sqlx::sqlite::SqliteConnectOptions::new().filename(self.data_dir().join("signalbox.db"));
        let mut database = options.connect().await.expect("the database opens");
        sqlx::raw_sql(sqlx::AssertSqlSafe(statements)).execute(&mut database).await.expect("valid SQL");
        database.close().await.expect("the database closes");
    }

    /// The result of a query that counts rows.
    pub async fn count(&self, query: &'static str) -> i64 {
        let options =
            sqlx::sqlite::SqliteConnectOptions::new().filename(self.data_dir().join("signalbox.db"));
        let mut database = options.read_only(true).connect().await.expect("the database opens");
        sqlx::query_scalar(query).fetch_one(&mut database).await.expect("valid SQL")
    }

    /// Whether the text occurs anywhere in the database or its write-ahead log.
    pub fn database_contains(&self, text: &str) -> bool {
        ["signalbox.db", "signalbox.db-wal"].iter().any(|name| {
            let bytes = std::fs::read(self.data_dir().join(name)).unwrap_or_default();
            String::from_utf8_lossy(&bytes).contains(text)
        })
    }
}

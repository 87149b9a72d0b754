//! Reads every table of a daemon's database, to show what a request has changed.

use std::collections::BTreeSet;
use std::path::Path;
use std::rc::Rc;

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, SqliteConnection, query_scalar};

/// Writes one `SELECT` for each table of the schema. SQLite's own tables hold no records, and a read may extend the index
/// `resource_changes`.
const SELECTS: &str = r#"
    SELECT 'SELECT ''' || t.name || ': '' || ' || group_concat('quote("' || c.name || '")', ' || '', '' || ')
        || ' FROM "' || t.name || '"'
    FROM sqlite_schema t, pragma_table_info(t.name) c
    WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%' AND t.name <> 'resource_changes' GROUP BY t.name"#;

/// Every row as text, after the name of its table.
#[derive(Clone, Default)]
pub(super) struct Rows(Rc<BTreeSet<String>>);

impl Rows {
    /// The rows that only one of both has.
    pub(super) fn difference<'a>(&'a self, other: &'a Self) -> Vec<&'a str> {
        self.0.symmetric_difference(&other.0).map(String::as_str).collect()
    }
}

/// A connection that only reads.
pub(super) struct Database {
    connection: SqliteConnection,
    select: String,
    /// The last rows, and their `data_version`.
    last: Option<(i64, Rows)>,
}

impl Database {
    pub(super) async fn open(file: &Path) -> Self {
        let mut connection = SqliteConnectOptions::new().filename(file).connect().await.unwrap();
        let selects: Vec<String> = query_scalar(SELECTS).fetch_all(&mut connection).await.unwrap();
        Self { connection, select: selects.join(" UNION ALL "), last: None }
    }

    /// Reads the tables again only if another connection has committed.
    pub(super) async fn rows(&mut self) -> Rows {
        let version = query_scalar("PRAGMA data_version").fetch_one(&mut self.connection).await.unwrap();
        if let Some((_, rows)) = self.last.as_ref().filter(|(last, _)| *last == version) {
            return rows.clone();
        }
        let select = query_scalar(AssertSqlSafe(self.select.as_str()));
        let rows: Vec<String> = select.fetch_all(&mut self.connection).await.unwrap();
        self.last.insert((version, Rows(Rc::new(rows.into_iter().collect())))).1.clone()
    }
}

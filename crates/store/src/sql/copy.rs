//! Copies all records from one database to another, of either kind.

use futures::TryStreamExt as _;
use sha2::{Digest as _, Sha256};

use crate::Error;
use crate::db::{Db, Row, Statement, Value, query};

/// The tables to copy, in foreign key order.
const TABLES: [&str; 33] = [
    "workspaces",
    "objects",
    "workspace_access",
    "configuration_versions",
    "runs",
    "journal",
    "state_versions",
    "state_uploads",
    "links",
    "tags",
    "journal_readers",
    "deliveries",
    "runs_with_plaintext",
    "tracked",
    "tokens",
    "team_workspace_access",
    "team_project_access",
    "blob_refs",
    "agents",
    "jobs",
    "audit_log",
    "audit_baseline",
    "inventories",
    "archive_parts",
    "resource_changes",
    "upgrades_due",
    "pause_reasons",
    "pause_receipts",
    "waivers",
    "applies",
    "apply_gaps",
    "imports",
    "object_keys",
];

/// The tables with an auto-incrementing `seq`.
const COUNTED: [&str; 11] = [
    "workspaces",
    "objects",
    "configuration_versions",
    "runs",
    "journal",
    "state_versions",
    "deliveries",
    "tokens",
    "team_workspace_access",
    "team_project_access",
    "audit_log",
];

/// These describe one database or cluster, and hold no records.
const NOT_COPIED: [&str; 4] = ["_sqlx_migrations", "installation", "cluster", "run_files"];

/// Keeps an `INSERT` below the limit on bound parameters.
const ROWS_PER_INSERT: usize = 200;

/// Replaces the records of `to` with those of `from`, reads them back, and returns their number. Both need the current
/// schema and an open transaction.
pub(crate) async fn all(from: &mut Db, to: &mut Db) -> Result<u64, Error> {
    let is_known = |table: &&String| TABLES.iter().chain(&NOT_COPIED).any(|known| known == table);
    if let Some(table) = from.tables().await?.iter().find(|table| !is_known(table)) {
        tracing::warn!(table, "a table that Signalbox did not create is not copied");
    }
    empty(to).await?;
    let mut rows = 0;
    for table in TABLES {
        let copied = rows_of(from, to, table).await?;
        if copied != Checksum::of(to, table).await? {
            return Err(Error::Refused(format!("the copy of the table {table} differs from the original")));
        }
        rows += copied.rows;
    }
    for table in COUNTED {
        let last = counter(from, table).await?;
        set_counter(to, table, last).await?;
    }
    Ok(rows)
}

async fn empty(db: &mut Db) -> Result<(), Error> {
    if db.is_postgres() {
        return Statement::new(format!("TRUNCATE {}", TABLES.join(", "))).execute(db).await.map(drop);
    }
    for table in TABLES.into_iter().rev() {
        Statement::new(format!("DELETE FROM {table}")).execute(db).await?;
    }
    Ok(())
}

async fn rows_of(from: &mut Db, to: &mut Db, table: &str) -> Result<Checksum, Error> {
    let mut checksum = Checksum::default();
    let mut batches =
        Statement::new(format!("SELECT * FROM {table}")).fetch(from).try_chunks(ROWS_PER_INSERT);
    while let Some(rows) = batches.try_next().await.map_err(|failed| failed.1)? {
        let names = rows.first().map(Row::names).unwrap_or_default().join(", ");
        let values = rows.iter().map(|row| checksum.add(table, row)).collect::<Result<Vec<_>, _>>()?;
        Statement::new(format!("INSERT INTO {table} ({names}) ")).push_rows(values).execute(to).await?;
    }
    Ok(checksum)
}

/// Independent of the order of rows and columns.
#[derive(Debug, Default, PartialEq, Eq)]
struct Checksum {
    rows: u64,
    sum: u128,
}

impl Checksum {
    async fn of(db: &mut Db, table: &str) -> Result<Self, Error> {
        let mut checksum = Self::default();
        let mut rows = Statement::new(format!("SELECT * FROM {table}")).fetch(db);
        while let Some(row) = rows.try_next().await? {
            checksum.add(table, &row)?;
        }
        Ok(checksum)
    }

    /// Returns the row's values.
    fn add(&mut self, table: &str, row: &Row) -> Result<Vec<Value>, Error> {
        let names = row.names();
        let values: Result<Vec<Value>, _> = (0..names.len()).map(|position| row.value(position)).collect();
        let values = values.map_err(|error| Error::damaged(row.try_get("id").unwrap_or(table), error))?;
        let mut columns: Vec<_> = names
            .iter()
            .zip(&values)
            .map(|(name, value)| (name, Some(value).filter(|value| !value.is_null())))
            .collect();
        columns.sort_by_key(|(name, _)| **name);
        let hash = Sha256::digest(format!("{columns:?}"));
        self.sum =
            self.sum.wrapping_add(hash.iter().take(16).fold(0, |sum, byte| sum << 8 | u128::from(*byte)));
        self.rows += 1;
        Ok(values)
    }
}

/// The highest `seq` that the table ever had.
pub(crate) async fn counter(db: &mut Db, table: &str) -> Result<i64, Error> {
    let select = match db.is_postgres() {
        true => {
            "SELECT coalesce(last_value, 0) FROM pg_sequences \
             WHERE schemaname = current_schema() AND sequencename = $1 || '_seq_seq'"
        }
        false => "SELECT seq FROM sqlite_sequence WHERE name = $1",
    };
    let counted: i64 = query(select).bind(table).optional(db).await?.unwrap_or_default();
    let highest: i64 = Statement::new(format!("SELECT coalesce(max(seq), 0) FROM {table}")).one(db).await?;
    Ok(counted.max(highest))
}

async fn set_counter(db: &mut Db, table: &str, last: i64) -> Result<(), Error> {
    let update = if db.is_postgres() {
        "SELECT setval(pg_get_serial_sequence($1, 'seq'), greatest($2, 1), $2 > 0)"
    } else {
        query("DELETE FROM sqlite_sequence WHERE name = $1").bind(table).execute(db).await?;
        "INSERT INTO sqlite_sequence (name, seq) VALUES ($1, $2)"
    };
    query(update).bind(table).bind(last).execute(db).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[tokio::test]
    async fn every_table_and_counter_is_copied() {
        let dir = tempfile::tempdir().unwrap();
        let mut db = Db::Sqlite(crate::db::sqlite::create(&dir.path().join("db")).await.unwrap());
        let mut tables = BTreeSet::from_iter(db.tables().await.unwrap());
        tables.remove("_sqlx_migrations");
        assert_eq!(tables, TABLES.map(str::to_owned).into());
        let select = query("SELECT name FROM sqlite_master WHERE sql LIKE '%AUTOINCREMENT%'");
        let counted = BTreeSet::from_iter(select.all::<String>(&mut db).await.unwrap());
        assert_eq!(counted, COUNTED.map(str::to_owned).into());
    }
}

//! Data formats, which number the schemas of releases, and what data of an earlier format shows before its conversion.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::Error;
use crate::data_dir::DATABASE;
use crate::db::migrations::newest_migration;
use crate::db::{Db, Statement, query, sqlite};
use crate::storage::Storage;

/// The last migration of each released format, from format 1 on. A later migration starts the next format.
const LAST_MIGRATIONS: [i64; 9] = [4, 12, 20, 26, 27, 28, 31, 40, 45];

/// The format that this build writes.
pub fn data_format() -> usize {
    format_written_with(newest_migration())
}

fn format_written_with(migration: i64) -> usize {
    LAST_MIGRATIONS.partition_point(|last| *last < migration) + 1
}

/// Data between two formats counts as the older one, so that its owner misses no upgrade step.
fn format_reached_with(migration: i64) -> usize {
    LAST_MIGRATIONS.partition_point(|last| *last <= migration).max(1)
}

/// Data that the daemon has yet to convert. Each list has the sorted names of workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EarlierData {
    /// Its format.
    pub format: usize,
    /// The workspaces with a run that is not final.
    pub unfinished_runs: Vec<String>,
    /// The workspaces with a plan that waits for a user.
    pub waiting_plans: Vec<String>,
    /// The workspaces with an apply that has failed.
    pub failed_applies: Vec<String>,
    /// The workspaces with an apply that an agent is executing.
    pub applies_on_agents: Vec<String>,
    /// The names of the run variables whose values are in the database, as they were until format 2.
    pub run_variables: BTreeSet<String>,
}

/// Returns `None` if the database has every migration. A daemon of any release may be running.
///
/// # Errors
/// When the database cannot be read. Call [`examine`](crate::examine) first, which checks that it is safe to open.
pub async fn earlier_data(storage: &Storage) -> Result<Option<EarlierData>, Error> {
    if let Some(mut db) = Box::pin(storage.postgres_snapshot()).await? {
        return read(&mut db).await;
    }
    let mut db = Db::Sqlite(sqlite::open_for_inspection(&storage.data_dir.join(DATABASE)).await?);
    let found = read(&mut db).await?;
    db.close().await?;
    Ok(found)
}

/// Reads single columns, because the record types know only the current format.
async fn read(db: &mut Db) -> Result<Option<EarlierData>, Error> {
    const WAITING: &str =
        "r.state IN ('needs-confirmation', 'policy-override', 'policy-checked', 'planned-and-saved')";
    const ON_AGENT: &str = "r.id IN (SELECT run FROM jobs WHERE stage = 'apply' AND state = 'started')";
    let migration = db.schema_version().await?;
    if migration >= newest_migration() {
        return Ok(None);
    }
    let format = format_reached_with(migration);
    let has_jobs = db.tables().await?.iter().any(|table| table == "jobs");
    Ok(Some(EarlierData {
        format,
        unfinished_runs: workspaces_with_run(db, "r.final = 0").await?,
        waiting_plans: workspaces_with_run(db, WAITING).await?,
        failed_applies: workspaces_with_run(db, "r.state = 'apply-errored'").await?,
        applies_on_agents: if has_jobs { workspaces_with_run(db, ON_AGENT).await? } else { Vec::new() },
        run_variables: if format <= 2 { run_variables(db).await? } else { BTreeSet::new() },
    }))
}

async fn workspaces_with_run(db: &mut Db, condition: &'static str) -> Result<Vec<String>, Error> {
    let select = format!(
        "SELECT DISTINCT w.name FROM runs r JOIN workspaces w ON w.id = r.workspace WHERE {condition} ORDER BY w.name"
    );
    Statement::new(select).all(db).await
}

async fn run_variables(db: &mut Db) -> Result<BTreeSet<String>, Error> {
    let select = query(r#"SELECT options FROM runs WHERE options LIKE '%"variables":[{%'"#);
    let mut names = BTreeSet::new();
    for options in select.all::<String>(db).await? {
        let options: Value = serde_json::from_str(&options).unwrap_or_default();
        for variable in options["variables"].as_array().into_iter().flatten() {
            names.extend(variable["key"].as_str().map(str::to_owned));
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::{LAST_MIGRATIONS, format_reached_with, format_written_with};

    #[test]
    fn migration_after_a_release_starts_a_format() {
        for (format, last) in (1..).zip(LAST_MIGRATIONS) {
            assert_eq!(format_written_with(last), format);
            assert_eq!(format_written_with(last + 1), format + 1);
        }
    }

    #[test]
    fn data_between_formats_counts_as_the_older() {
        assert_eq!([1, 4, 6, 12, 16, 39, 40, 41].map(format_reached_with), [1, 1, 1, 2, 2, 7, 8, 8]);
    }
}

//! The `resource_changes` table.

use futures::TryStreamExt as _;
use jiff::Timestamp;
use lifecycle::id::WorkspaceId;

use super::all;
use super::pattern::literal;
use super::read::{Record, json, time};
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{ChangeSource, ResourceChange, ResourceEvent, UnindexedChanges};

/// Up to `limit` sources of each kind.
pub(crate) async fn unindexed(
    db: &mut Db,
    workspace: WorkspaceId,
    limit: u32,
) -> Result<UnindexedChanges, Error> {
    const RUNS: &str = "SELECT r.id FROM runs r WHERE r.workspace = $1 AND r.plan_only = 0 AND r.final = 1 \
        AND NOT EXISTS (SELECT 1 FROM resource_changes c WHERE c.run = r.id) AND r.status_timestamps LIKE '%applying-at%' \
        ORDER BY r.seq DESC LIMIT $2";
    const STATES: &str = "SELECT s.id, \
        (SELECT p.id FROM state_versions p WHERE p.workspace = s.workspace AND p.seq < s.seq ORDER BY p.seq DESC LIMIT 1) AS previous \
        FROM state_versions s WHERE s.workspace = $1 AND s.run IS NULL \
        AND NOT EXISTS (SELECT 1 FROM resource_changes c WHERE c.state_version = s.id) ORDER BY s.seq DESC LIMIT $2";
    let [runs, states] =
        [RUNS, STATES].map(|text| query(text).bind(workspace.to_string()).bind(i64::from(limit)));
    let runs = all(&runs.fetch_all(db).await?, |row| Record::new(row)?.parse("id"))?;
    let states = all(&states.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.parse_some("previous")?))
    })?;
    Ok(UnindexedChanges { runs, states })
}

/// Does nothing if the source has been deleted, or has its row already.
pub(crate) async fn insert(
    db: &mut Db,
    source: ChangeSource,
    at: Timestamp,
    changes: &[ResourceChange],
) -> Result<(), Error> {
    let (column, table, id) = match source {
        ChangeSource::Run(id) => ("run", "runs", id.to_string()),
        ChangeSource::State(id) => ("state_version", "state_versions", id.to_string()),
    };
    let lines = changes.iter().map(|change| Ok(json(change)? + "\n")).collect::<Result<String, Error>>()?;
    let insert = Statement::new(format!(
        "INSERT INTO resource_changes (workspace, {column}, at, changes) SELECT workspace, id, $2, $3 FROM {table} WHERE id = $1 \
         ON CONFLICT DO NOTHING"
    ));
    insert.bind(id).bind(time(at)).bind(lines).execute(db).await.map(drop)
}

/// The newest changes of an address before a time, including moves away from it.
pub(crate) async fn of_address(
    db: &mut Db,
    workspace: WorkspaceId,
    address: &str,
    before: Timestamp,
    limit: usize,
) -> Result<Vec<ResourceEvent>, Error> {
    let quoted = json(&address)?;
    let select = query(
        r"SELECT COALESCE(run, state_version) AS id, run, at, changes FROM resource_changes
        WHERE workspace = $1 AND at < $3 AND changes LIKE $2 ESCAPE '\' ORDER BY at DESC",
    );
    let mut rows = select
        .bind(workspace.to_string())
        .bind(format!("%{}%", literal(&quoted)))
        .bind(time(before))
        .fetch(db);
    let mut events = Vec::new();
    while events.len() < limit
        && let Some(row) = rows.try_next().await?
    {
        let record = Record::new(&row)?;
        let source = match record.parse_some("run")? {
            Some(run) => ChangeSource::Run(run),
            None => ChangeSource::State(record.parse("id")?),
        };
        for line in record.get::<String>("changes")?.lines().filter(|line| line.contains(&quoted)) {
            let change: ResourceChange =
                serde_json::from_str(line).map_err(|error| record.damaged("changes", error))?;
            if change.address == address || change.moved_from.as_deref() == Some(address) {
                events.push(ResourceEvent { source, at: record.parse("at")?, change });
            }
        }
    }
    events.truncate(limit);
    Ok(events)
}

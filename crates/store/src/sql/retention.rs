//! Removing what is not kept.

use jiff::{SignedDuration, Timestamp};
use lifecycle::id::{RunId, StateVersionId, WorkspaceId};
use lifecycle::retention::{Keep, Kept, expired};

use super::configurations::CURRENT;
use super::push_in;
use super::read::{Record, time};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::DRIFT_CHECK;

/// How many drift checks of a workspace are kept.
const DRIFT_CHECKS: usize = 20;

/// What is younger is needed: somebody may be reading it.
const FRESH: SignedDuration = SignedDuration::from_hours(24);

/// Whether the workspace $1 was deleted: then nothing in it is current.
const DELETED: &str = "(SELECT origin = 'api' AND removed_at IS NOT NULL FROM workspaces WHERE id = $1)";

/// The runs of the workspace that may go, the oldest last.
pub(crate) async fn expired_runs(
    db: &mut Db,
    workspace: WorkspaceId,
    keep: Keep,
    now: Timestamp,
) -> Result<Vec<RunId>, Error> {
    // the run that the workspace shows, and the one that made its current state, stay
    let select = format!(
        "SELECT r.id, r.source, r.state_changed_at AS at, r.final = 1 AND ({DELETED} \
           OR r.id IS DISTINCT FROM (SELECT current_run FROM workspaces WHERE id = $1) \
           AND r.id IS DISTINCT FROM (SELECT run FROM state_versions WHERE workspace = $1 ORDER BY seq DESC LIMIT 1)) AS may_go \
         FROM runs r WHERE r.workspace = $1 ORDER BY r.seq DESC",
    );
    let rows = Statement::new(select).bind(workspace.to_string()).fetch_all(db).await?;
    // Drift checks are counted separately, so that they never displace other runs.
    let is_check = |row: &Row| row.try_get("source").is_ok_and(|source: &str| source == DRIFT_CHECK);
    let (checks, others): (Vec<_>, Vec<_>) = rows.into_iter().partition(is_check);
    let mut expired = chosen(&checks, Keep { newest: keep.newest.min(DRIFT_CHECKS), ..keep }, now)?;
    expired.extend(chosen::<RunId>(&others, keep, now)?);
    Ok(expired)
}

/// The state versions of the workspace that may go, the oldest last.
pub(crate) async fn expired_states(
    db: &mut Db,
    workspace: WorkspaceId,
    keep: Keep,
    now: Timestamp,
) -> Result<Vec<StateVersionId>, Error> {
    let select = format!(
        "SELECT id, created_at AS at, \
           {DELETED} OR seq < (SELECT max(seq) FROM state_versions WHERE workspace = $1) AS may_go \
         FROM state_versions WHERE workspace = $1 ORDER BY seq DESC",
    );
    let rows = Statement::new(select).bind(workspace.to_string()).fetch_all(db).await?;
    chosen(&rows, keep, now)
}

/// Of rows with `id`, `at` and `may_go`, the newest first. What can't be read stays.
fn chosen<I: std::str::FromStr>(rows: &[Row], keep: Keep, now: Timestamp) -> Result<Vec<I>, Error>
where
    I::Err: std::fmt::Display,
{
    let read = |row: &Row| {
        let record = Record::new(row).ok()?;
        let at: Timestamp = record.parse("at").ok()?;
        Some(Kept { at, needed: !record.get::<bool>("may_go").ok()? || now.duration_since(at) < FRESH })
    };
    let unreadable = Kept { at: now, needed: true };
    let kept: Vec<Kept> = rows.iter().map(|row| read(row).unwrap_or(unreadable)).collect();
    expired(keep, &kept, now).into_iter().map(|place| Record::new(&rows[place])?.parse("id")).collect()
}

/// Removes these runs, which are over, with their journals, and the configurations that no other run is made of and none
/// will be.
pub(crate) async fn remove_runs(db: &mut Db, workspace: WorkspaceId, runs: &[RunId]) -> Result<(), Error> {
    let mut select = Statement::new(
        "SELECT DISTINCT configuration_version FROM runs WHERE configuration_version IS NOT NULL AND id",
    );
    push_in(&mut select, runs);
    let configurations: Vec<String> = select.all(db).await?;
    for begin in [
        "UPDATE state_versions SET run = NULL WHERE run",
        "DELETE FROM journal WHERE run",
        "DELETE FROM objects WHERE parent",
        "DELETE FROM runs WHERE id",
    ] {
        let mut statement = Statement::new(begin);
        push_in(&mut statement, runs);
        statement.execute(db).await?;
    }
    for id in configurations {
        let delete = format!("DELETE FROM configuration_versions WHERE id = $2 AND {}", unused());
        let delete = Statement::new(delete).bind(workspace.to_string()).bind(id);
        delete.execute(db).await?;
    }
    Ok(())
}

/// Of configurations of the workspace $1: no run is made of them, and none will be. The newest that came stays, and so does the one
/// that the next run gets.
fn unused() -> String {
    format!(
        "workspace = $1 AND seq IS DISTINCT FROM ({CURRENT}) \
         AND seq < (SELECT max(seq) FROM configuration_versions WHERE status = 'uploaded' AND workspace = $1) \
         AND NOT EXISTS (SELECT 1 FROM runs WHERE runs.configuration_version = configuration_versions.id)"
    )
}

/// Whether there are configurations that [`remove_unused_configurations`] would remove.
pub(crate) async fn has_unused_configurations(
    db: &mut Db,
    workspace: WorkspaceId,
    before: Timestamp,
) -> Result<bool, Error> {
    let select =
        format!("SELECT 1 FROM configuration_versions WHERE created_at < $2 AND {} LIMIT 1", unused());
    let select = Statement::new(select);
    let found = select.bind(workspace.to_string()).bind(time(before)).fetch_optional(db).await?;
    Ok(found.is_some())
}

/// Removes configurations that no run is made of, and that are older than this.
pub(crate) async fn remove_unused_configurations(
    db: &mut Db,
    workspace: WorkspaceId,
    before: Timestamp,
) -> Result<(), Error> {
    let delete = format!("DELETE FROM configuration_versions WHERE created_at < $2 AND {}", unused());
    let delete = Statement::new(delete);
    delete.bind(workspace.to_string()).bind(time(before)).execute(db).await?;
    Ok(())
}

/// Whether the workspace was deleted, so long ago that nobody can be reading it.
pub(crate) async fn is_deleted(db: &mut Db, workspace: WorkspaceId, now: Timestamp) -> Result<bool, Error> {
    let select = query("SELECT 1 FROM workspaces WHERE id = $1 AND origin = 'api' AND removed_at < $2");
    let select = select.bind(workspace.to_string()).bind(time(now - FRESH));
    Ok(select.fetch_optional(db).await?.is_some())
}

/// Removes what is left of a workspace that [`is_deleted`], once it has neither runs nor states.
pub(crate) async fn remove_workspace(db: &mut Db, workspace: WorkspaceId) -> Result<(), Error> {
    const EMPTY: &str = "$1 NOT IN (SELECT workspace FROM runs WHERE workspace = $1) \
        AND $1 NOT IN (SELECT workspace FROM state_versions WHERE workspace = $1)";
    for (table, column) in [
        ("configuration_versions", "workspace"),
        ("state_uploads", "workspace"),
        ("workspace_access", "workspace"),
        ("workspaces", "id"),
    ] {
        let delete = format!("DELETE FROM {table} WHERE {column} = $1 AND {EMPTY}");
        Statement::new(delete).bind(workspace.to_string()).execute(db).await?;
    }
    Ok(())
}

/// Removes these state versions.
pub(crate) async fn remove_states(db: &mut Db, states: &[StateVersionId]) -> Result<(), Error> {
    let mut delete = Statement::new("DELETE FROM state_versions WHERE id");
    push_in(&mut delete, states);
    delete.execute(db).await?;
    Ok(())
}

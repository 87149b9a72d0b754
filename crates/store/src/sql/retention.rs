//! Deletes expired records.

use std::collections::HashSet;

use jiff::{SignedDuration, Timestamp};
use lifecycle::id::{RunId, StateVersionId, WorkspaceId};
use lifecycle::retention::{RetainedItem, Retention, RetentionLimit, expired};
use lifecycle::{Facts, RunCause, Stage, State};

use super::configurations::CURRENT;
use super::read::{Record, time};
use super::{push_in, readable, runs};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::Run;

/// How many drift checks of a workspace are kept, and how many plans of working trees.
const SEPARATE_RUNS: usize = 20;

/// How far later work looks back through the runs of a workspace.
const RECENT_RUNS: i64 = 50;

/// Younger records never expire, because a client may be reading them.
const MIN_AGE: SignedDuration = SignedDuration::from_hours(24);

/// Whether workspace `$1` was deleted, in which case its current run and state may expire too.
const DELETED: &str = "(SELECT origin = 'api' AND removed_at IS NOT NULL FROM workspaces WHERE id = $1)";

/// Returns the workspace's expired runs, newest first.
pub(crate) async fn expired_runs(
    db: &mut Db,
    workspace: WorkspaceId,
    keep: RetentionLimit,
    in_use: &HashSet<RunId>,
    now: Timestamp,
) -> Result<Vec<RunId>, Error> {
    // Retain the current run, and the run that created the current state.
    let select = format!(
        "SELECT r.id, r.facts, r.state_changed_at AS at, r.final = 1 AND ({DELETED} \
           OR r.id IS DISTINCT FROM (SELECT current_run FROM workspaces WHERE id = $1) \
           AND r.id IS DISTINCT FROM (SELECT run FROM state_versions WHERE workspace = $1 ORDER BY seq DESC LIMIT 1)) AS may_go \
         FROM runs r WHERE r.workspace = $1 ORDER BY r.seq DESC",
    );
    let rows = Statement::new(select).bind(workspace.to_string()).fetch_all(db).await?;
    // Drift checks and the plans of working trees are counted separately, so that they never displace other runs.
    let cause =
        |row: &Row| Some(Record::new(row).and_then(|record| record.json::<Facts>("facts")).ok()?.cause);
    let (checks, others): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| cause(row).is_some_and(RunCause::is_assessment));
    let (trials, others): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|row| cause(row) == Some(RunCause::WorkingTree));
    let few = RetentionLimit { newest: keep.newest.min(SEPARATE_RUNS), ..keep };
    let mut expired = expired_ids(&checks, few, now)?;
    expired.extend(expired_ids::<RunId>(&trials, few, now)?);
    expired.extend(expired_ids::<RunId>(&others, keep, now)?);
    if !expired.is_empty() && keep != Retention::DELETED.runs {
        let needed = since_last_success(db, workspace).await?;
        expired.retain(|run| !needed.contains(run) && !in_use.contains(run));
    }
    Ok(expired)
}

/// The runs that describe the infrastructure and its pending changes: the last complete success, the last apply, the success
/// before it, and the newest runs since the last success that could have applied. Drift checks, destroys, undo and the authors of later plans read them.
async fn since_last_success(db: &mut Db, workspace: WorkspaceId) -> Result<HashSet<RunId>, Error> {
    let newest = async |db: &mut Db, states: &[State]| {
        let mut select =
            Statement::new("SELECT * FROM runs WHERE final = 1 AND plan_only = 0 AND workspace = ");
        select.push_bind(workspace.to_string());
        if !states.is_empty() {
            push_in(select.push(" AND state"), states.iter().map(|state| state.as_str()));
        }
        select.push(" ORDER BY state_changed_at DESC, seq DESC LIMIT ").push_bind(RECENT_RUNS);
        Ok::<_, Error>(readable(&select.fetch_all(db).await?, runs::read))
    };
    let successes = newest(db, &[State::Applied, State::NoChanges]).await?;
    let complete = successes.iter().find(|run| run.is_complete());
    let is_later =
        |run: &Run| complete.is_none_or(|complete| run.state_changed_at > complete.state_changed_at);
    let later = newest(db, &[])
        .await?
        .into_iter()
        .filter(|run| is_later(run) && (run.plan.is_some() || run.options.triggered_by.is_some()));
    let applies = newest(db, &[State::Applied, State::ApplyErrored, State::Canceled(Stage::Apply)]).await?;
    let launched = applies.iter().find(|run| run.has_launched_apply());
    let of_code = applies.iter().find(|run| run.has_launched_apply() && !run.options.plan.refresh_only);
    let restorable =
        successes.iter().find(|run| run.is_complete() && of_code.is_some_and(|last| run.seq < last.seq));
    let kept = [complete, launched, of_code, restorable].into_iter().flatten().map(|run| run.id);
    Ok(later.map(|run| run.id).chain(kept).collect())
}

/// Returns the workspace's expired state versions, newest first.
pub(crate) async fn expired_states(
    db: &mut Db,
    workspace: WorkspaceId,
    keep: RetentionLimit,
    now: Timestamp,
) -> Result<Vec<StateVersionId>, Error> {
    let select = format!(
        "SELECT id, created_at AS at, \
           {DELETED} OR seq < (SELECT max(seq) FROM state_versions WHERE workspace = $1) AS may_go \
         FROM state_versions WHERE workspace = $1 ORDER BY seq DESC",
    );
    let rows = Statement::new(select).bind(workspace.to_string()).fetch_all(db).await?;
    expired_ids(&rows, keep, now)
}

/// Selects the expired IDs from rows of `id`, `at` and `may_go`, sorted newest first. Unreadable rows are retained.
fn expired_ids<I: std::str::FromStr>(
    rows: &[Row],
    keep: RetentionLimit,
    now: Timestamp,
) -> Result<Vec<I>, Error>
where
    I::Err: std::fmt::Display,
{
    let read = |row: &Row| {
        let record = Record::new(row).ok()?;
        let at: Timestamp = record.parse("at").ok()?;
        Some(RetainedItem {
            at,
            needed: !record.get::<bool>("may_go").ok()? || now.duration_since(at) < MIN_AGE,
        })
    };
    let unreadable = RetainedItem { at: now, needed: true };
    let kept: Vec<RetainedItem> = rows.iter().map(|row| read(row).unwrap_or(unreadable)).collect();
    expired(keep, &kept, now).into_iter().map(|place| Record::new(&rows[place])?.parse("id")).collect()
}

/// Deletes finished runs, their journals, and any configuration versions that become unused.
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

/// A condition for the configuration versions of workspace `$1` that no run uses, except the newest upload and the
/// current version.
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

/// Deletes unused configuration versions created before `before`.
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

/// Whether the workspace was deleted at least [`MIN_AGE`] ago.
pub(crate) async fn is_deleted(db: &mut Db, workspace: WorkspaceId, now: Timestamp) -> Result<bool, Error> {
    let select = query("SELECT 1 FROM workspaces WHERE id = $1 AND origin = 'api' AND removed_at < $2");
    let select = select.bind(workspace.to_string()).bind(time(now - MIN_AGE));
    Ok(select.fetch_optional(db).await?.is_some())
}

/// Purges a workspace that [`is_deleted`], once it has neither runs nor state versions.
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

pub(crate) async fn remove_states(db: &mut Db, states: &[StateVersionId]) -> Result<(), Error> {
    let mut delete = Statement::new("DELETE FROM state_versions WHERE id");
    push_in(&mut delete, states);
    delete.execute(db).await?;
    Ok(())
}

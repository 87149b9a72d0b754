//! Renames, adoptions, conflicts and removals of the config file's workspaces.

use std::collections::BTreeSet;

use futures::TryStreamExt as _;
use jiff::Timestamp;
use lifecycle::id::{OrganizationId, WorkspaceId};
use lifecycle::{Execution, State, Work};

use super::blob_refs::{self, Holder};
use super::read::{Record, json, time};
use super::{runs, workspaces};
use crate::db::{Db, Statement, query};
use crate::record::{Link, ObjectData as _, Run, RunTrigger, Settings, Variable};
use crate::sync::Stored;
use crate::{Digest, Error};

/// Summarizes every record that decides whether the workspace `w` is empty, or can be renamed or adopted. It omits what a sync
/// changes in a workspace of the config file, so that a sync does not call for another one.
const STAMP: &str = "CASE WHEN w.origin = 'api' THEN w.name || coalesce(w.removed_at, '') || ' ' \
      || CAST((SELECT coalesce(sum(o.seq), 0) FROM objects o WHERE o.parent = w.id) AS TEXT) ELSE '' END \
    || ' ' || coalesce((SELECT s.id FROM state_versions s WHERE s.workspace = w.id ORDER BY s.seq DESC LIMIT 1), '') \
    || ' ' || coalesce((SELECT r.id || r.state FROM runs r WHERE r.id = w.current_run), '') \
    || ' ' || coalesce(w.locked_by, '') || ' ' || coalesce(w.backend_fingerprint, '')";

/// Loads the workspaces to sync. Startup waits for this, so it reads as few columns as possible.
pub(crate) async fn all(db: &mut Db) -> Result<Vec<Stored>, Error> {
    let mut access = workspaces::all_access(db).await?;
    let select = "SELECT id, seq, name, origin, removed_at, renamed_from, conflict, resources, resources_stamp \
        FROM workspaces WHERE organization = $1 ORDER BY name";
    let mut rows = query(select).bind(OrganizationId::CONFIG_FILE.to_string()).fetch(db);
    let mut found = Vec::new();
    while let Some(row) = rows.try_next().await? {
        let record = Record::new(&row)?;
        let id = record.parse("id")?;
        found.push(Stored {
            id,
            seq: record.get("seq")?,
            name: record.get("name")?,
            origin: record.parse("origin")?,
            is_removed: record.parse_some::<Timestamp>("removed_at")?.is_some(),
            access: access.remove(&id).unwrap_or_default(),
            renamed_from: record.get("renamed_from")?,
            conflict: record.get("conflict")?,
            resources: record.json_some("resources")?,
            stamp: record.get("resources_stamp")?,
        });
    }
    Ok(found)
}

pub(crate) async fn stamp(db: &mut Db, id: WorkspaceId) -> Result<Option<String>, Error> {
    let select = Statement::new(format!("SELECT {STAMP} FROM workspaces w WHERE w.id = $1"));
    select.bind(id.to_string()).optional(db).await
}

pub(crate) async fn any_stamp_is_outdated(db: &mut Db) -> Result<bool, Error> {
    let select = format!(
        "SELECT 1 FROM workspaces w WHERE w.resources_stamp IS NOT NULL AND w.resources_stamp <> ({STAMP}) LIMIT 1"
    );
    Ok(Statement::new(select).fetch_optional(db).await?.is_some())
}

/// The newest run that started an apply, or found nothing to change.
pub(crate) async fn last_applied(db: &mut Db, id: WorkspaceId) -> Result<Option<Run>, Error> {
    let select = "SELECT * FROM runs WHERE workspace = $1 AND plan_only = 0 AND operation <> 'refresh_only' \
        AND (state = $2 OR EXISTS (SELECT 1 FROM journal j WHERE j.run = runs.id AND j.to_state = $3)) \
        ORDER BY state_changed_at DESC, seq DESC LIMIT 1";
    let applying = State::Applying(Work::Executing(Execution::Running));
    let select = query(select).bind(id.to_string()).bind(State::NoChanges.as_str()).bind(applying.as_str());
    let row = select.fetch_optional(db).await?;
    row.as_ref().map(runs::read).transpose()
}

/// Whether another workspace has taken over the state in its backend.
pub(crate) async fn has_ceded_backend(db: &mut Db, id: WorkspaceId) -> Result<bool, Error> {
    let select = "SELECT 1 FROM workspaces WHERE id = $1 AND backend_fingerprint IS NULL AND backend_parts IS NOT NULL";
    Ok(query(select).bind(id.to_string()).fetch_optional(db).await?.is_some())
}

pub(crate) async fn variable_names(db: &mut Db, id: WorkspaceId) -> Result<BTreeSet<String>, Error> {
    let select = query("SELECT name FROM objects WHERE kind = $1 AND parent = $2");
    Ok(select.bind(Variable::KIND).bind(id.to_string()).all::<String>(db).await?.into_iter().collect())
}

/// Writes the columns that only a sync changes.
pub(crate) async fn update(db: &mut Db, workspace: &Stored) -> Result<(), Error> {
    query(
        "UPDATE workspaces SET name = $2, renamed_from = $3, conflict = $4, resources = $5, resources_stamp = $6 \
         WHERE id = $1",
    )
    .bind(workspace.id.to_string())
    .bind(&workspace.name)
    .bind(&workspace.renamed_from)
    .bind(&workspace.conflict)
    .bind(workspace.resources.as_ref().map(json).transpose()?)
    .bind(&workspace.stamp)
    .execute(db)
    .await?;
    Ok(())
}

/// Records the `renamed_from` of a new workspace as satisfied, or else its conflict.
pub(crate) async fn set_rename(
    db: &mut Db,
    id: WorkspaceId,
    old: &str,
    conflict: Option<String>,
) -> Result<(), Error> {
    let update = match conflict {
        Some(conflict) => query("UPDATE workspaces SET conflict = $1, resources_stamp = $2 WHERE id = $3")
            .bind(conflict)
            .bind(stamp(db, id).await?),
        None => query("UPDATE workspaces SET renamed_from = $1 WHERE id = $2").bind(old),
    };
    update.bind(id.to_string()).execute(db).await?;
    Ok(())
}

/// Hands a workspace to the config file. Deletes what its block replaces, because the API could no longer change or revoke it.
pub(crate) async fn adopt(db: &mut Db, id: WorkspaceId, now: Timestamp) -> Result<(), Error> {
    for statement in [
        query("UPDATE workspaces SET origin = 'config-file', settings = NULL, updated_at = $1 WHERE id = $2")
            .bind(time(now)),
        query("DELETE FROM objects WHERE kind IN ($1, $2) AND parent = $3")
            .bind(Variable::KIND)
            .bind(RunTrigger::KIND),
        query("DELETE FROM links WHERE kind = $1 AND owner = $2").bind(Link::StateConsumer.as_str()),
        query("DELETE FROM team_workspace_access WHERE parent = $1"),
    ] {
        statement.bind(id.to_string()).execute(db).await?;
    }
    workspaces::index_settings(db, id, &Settings::default()).await
}

/// Prepares a workspace for deletion: no block can bring it back, and retention removes it.
pub(crate) async fn forget(db: &mut Db, id: WorkspaceId) -> Result<(), Error> {
    let update = query(
        "UPDATE workspaces SET origin = 'api', settings = coalesce(settings, '{}'), conflict = NULL, resources = NULL \
         WHERE id = $1",
    );
    update.bind(id.to_string()).execute(db).await?;
    workspaces::set_access(db, id, &Default::default()).await
}

pub(crate) async fn set_last_settings(db: &mut Db, id: WorkspaceId, blob: Digest) -> Result<(), Error> {
    let update = query("UPDATE workspaces SET last_settings = $2 WHERE id = $1");
    update.bind(id.to_string()).bind(blob.to_string()).execute(db).await?;
    blob_refs::refresh(db, Holder::Workspace, id.to_string()).await
}

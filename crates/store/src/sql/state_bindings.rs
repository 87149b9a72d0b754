//! The state binding columns of workspaces.

use lifecycle::baseline::Baseline;
use lifecycle::id::WorkspaceId;

use super::blob_refs::{self, Holder};
use super::read::{Record, json};
use crate::db::{Db, query};
use crate::record::{BackendLocation, RecordedOutputs, StateBinding};
use crate::{Digest, Error};

fn location(record: &Record<'_>) -> Result<BackendLocation, Error> {
    Ok(BackendLocation {
        fingerprint: record.parse("backend_fingerprint")?,
        parts: record.json("backend_parts")?,
    })
}

pub(crate) async fn of(db: &mut Db, id: WorkspaceId) -> Result<StateBinding, Error> {
    let select = "SELECT id, terraform_workspace, backend_fingerprint, backend_parts, outputs, outputs_state, state_secrets \
        FROM workspaces WHERE id = $1";
    let row = query(select).bind(id.to_string()).fetch_optional(db).await?;
    let row = row.ok_or_else(|| Error::not_found(id))?;
    let record = Record::new(&row)?;
    let state = record.parse_some("outputs_state")?;
    Ok(StateBinding {
        terraform_workspace: record.get("terraform_workspace")?,
        backend: if record.get::<Option<&str>>("backend_fingerprint")?.is_some() {
            Some(location(&record)?)
        } else {
            None
        },
        outputs: record.parse_some("outputs")?.map(|blob| RecordedOutputs { blob, state }),
        secrets: record.parse_some("state_secrets")?,
    })
}

/// A removed workspace owns its location until its last run has finished.
pub(crate) async fn other_owner(
    db: &mut Db,
    id: WorkspaceId,
    fingerprint: Digest,
) -> Result<Option<WorkspaceId>, Error> {
    let select = "SELECT w.id FROM workspaces w WHERE w.backend_fingerprint = $1 AND w.id <> $2 \
        AND (w.removed_at IS NULL OR EXISTS (SELECT 1 FROM runs r WHERE r.workspace = w.id AND r.final = 0)) LIMIT 1";
    let row = query(select).bind(fingerprint.to_string()).bind(id.to_string()).fetch_optional(db).await?;
    row.map(|row| Record::new(&row)?.parse("id")).transpose()
}

pub(crate) async fn locations(db: &mut Db) -> Result<Vec<(WorkspaceId, BackendLocation)>, Error> {
    let select =
        "SELECT id, backend_fingerprint, backend_parts FROM workspaces WHERE backend_fingerprint IS NOT NULL";
    Ok(super::readable(&query(select).fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, location(&record)?))
    }))
}

/// The search in the JSON only saves decoding every baseline.
pub(crate) async fn possible_holders(
    db: &mut Db,
    id: WorkspaceId,
    lineage: &str,
) -> Result<Vec<(WorkspaceId, BackendLocation, Baseline)>, Error> {
    let select = "SELECT w.id, w.backend_fingerprint, w.backend_parts, w.baseline FROM workspaces w \
        WHERE w.backend_fingerprint IS NOT NULL AND w.id <> $1 \
        AND (w.baseline IS NULL OR w.baseline LIKE $2 OR w.baseline NOT LIKE '%\"lineage\":\"%') \
        AND (w.removed_at IS NULL OR EXISTS (SELECT 1 FROM runs r WHERE r.workspace = w.id AND r.final = 0))";
    let plain = Vec::from_iter(lineage.split(|c: char| !c.is_ascii_alphanumeric() && c != '-'));
    let pattern = format!("%\"lineage\":\"{}%", plain.join("%"));
    super::all(&query(select).bind(id.to_string()).bind(pattern).fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, location(&record)?, super::baselines::read(row)?))
    })
}

/// Takes the location from any removed workspace that had it. If another one owns it, returns that and changes nothing.
pub(crate) async fn set_backend(
    db: &mut Db,
    id: WorkspaceId,
    location: &BackendLocation,
) -> Result<Option<WorkspaceId>, Error> {
    if let Some(owner) = other_owner(db, id, location.fingerprint).await? {
        return Ok(Some(owner));
    }
    let release = "UPDATE workspaces SET backend_fingerprint = NULL WHERE backend_fingerprint = $1";
    query(release).bind(location.fingerprint.to_string()).execute(db).await?;
    query("UPDATE workspaces SET backend_fingerprint = $2, backend_parts = $3 WHERE id = $1")
        .bind(id.to_string())
        .bind(location.fingerprint.to_string())
        .bind(json(&location.parts)?)
        .execute(db)
        .await?;
    Ok(None)
}

/// Deletes what is recorded about the workspace's former state.
pub(crate) async fn forget_state(db: &mut Db, id: WorkspaceId) -> Result<(), Error> {
    let update = "UPDATE workspaces SET outputs = NULL, terraform_workspace = NULL WHERE id = $1";
    query(update).bind(id.to_string()).execute(db).await?;
    blob_refs::refresh(db, Holder::Workspace, id.to_string()).await
}

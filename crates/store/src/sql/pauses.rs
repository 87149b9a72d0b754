//! The `pause_reasons` and `pause_receipts` tables.

use std::collections::HashMap;

use lifecycle::id::WorkspaceId;
use lifecycle::pause::{Pause, PauseReason, Scope};

use super::read::{Record, time};
use crate::Error;
use crate::db::{Db, Row, Statement, query};

/// A damaged reason must go on holding its workspace, and must be able to end.
fn read(row: &Row) -> Result<(WorkspaceId, PauseReason), Error> {
    let record = Record::new(row)?;
    let scope: &str = record.get("scope")?;
    let reason = PauseReason {
        key: record.get("reason_key")?,
        scope: Scope::ALL.into_iter().find(|one| one.as_str() == scope).unwrap_or(Scope::Workspace),
        by: record.get("by_user")?,
        at: record.parse("at").unwrap_or_default(),
        sentence: record.get("sentence")?,
        run: record.parse_some("run").unwrap_or_default(),
        change: record.parse_some("change_id").unwrap_or_default(),
        origin: record.parse_some("origin").unwrap_or_default(),
    };
    Ok((record.parse("id")?, reason))
}

pub(crate) async fn reasons(
    db: &mut Db,
    workspaces: &[WorkspaceId],
) -> Result<Vec<(WorkspaceId, PauseReason)>, Error> {
    let mut select = Statement::new("SELECT workspace AS id, r.* FROM pause_reasons r WHERE workspace");
    super::push_in(&mut select, workspaces);
    super::all(&select.push(" ORDER BY place").fetch_all(db).await?, read)
}

pub(crate) async fn reasons_of(db: &mut Db, workspace: WorkspaceId) -> Result<Vec<PauseReason>, Error> {
    Ok(reasons(db, &[workspace]).await?.into_iter().map(|(_, reason)| reason).collect())
}

pub(crate) async fn spreading(db: &mut Db) -> Result<Vec<WorkspaceId>, Error> {
    let select = query("SELECT DISTINCT workspace FROM pause_reasons WHERE scope = $1");
    let ids: Vec<String> = select.bind(Scope::Downstream.as_str()).all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// Omits a workspace that has neither a reason nor a receipt.
pub(crate) async fn of_all(
    db: &mut Db,
    workspaces: &[WorkspaceId],
) -> Result<HashMap<WorkspaceId, Pause>, Error> {
    let mut found = HashMap::<_, Pause>::new();
    for (workspace, reason) in reasons(db, workspaces).await? {
        found.entry(workspace).or_default().reasons.push(reason);
    }
    let mut select = Statement::new("SELECT workspace AS id, reason_key FROM pause_receipts WHERE workspace");
    super::push_in(&mut select, workspaces);
    for row in select.fetch_all(db).await? {
        let record = Record::new(&row)?;
        found.entry(record.parse("id")?).or_default().received.insert(record.get("reason_key")?);
    }
    Ok(found)
}

/// Replaces the workspace's pause.
pub(crate) async fn set(db: &mut Db, workspace: WorkspaceId, pause: &Pause) -> Result<(), Error> {
    let id = workspace.to_string();
    query("DELETE FROM pause_reasons WHERE workspace = $1").bind(&id).execute(db).await?;
    query("DELETE FROM pause_receipts WHERE workspace = $1").bind(&id).execute(db).await?;
    for (place, reason) in (0_i64..).zip(&pause.reasons) {
        query(
            "INSERT INTO pause_reasons (workspace, place, reason_key, scope, by_user, at, sentence, run, change_id, origin) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)",
        )
        .bind(&id)
        .bind(place)
        .bind(&reason.key)
        .bind(reason.scope.as_str())
        .bind(&reason.by)
        .bind(time(reason.at))
        .bind(&reason.sentence)
        .bind(reason.run.map(|run| run.to_string()))
        .bind(reason.change.map(|change| change.to_string()))
        .bind(reason.origin.map(|origin| origin.to_string()))
        .execute(db)
        .await?;
    }
    for key in &pause.received {
        let insert = query("INSERT INTO pause_receipts (workspace, reason_key) VALUES ($1, $2)");
        insert.bind(&id).bind(key).execute(db).await?;
    }
    Ok(())
}

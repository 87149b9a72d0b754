//! The records that detect a rollback, and that track the recovery from one.
//!
//! They are named counters in `journal_readers`, where no release deletes a row that it does not know.

use std::collections::{HashMap, HashSet};

use lifecycle::id::{RunId, WorkspaceId};

use crate::Error;
use crate::db::{Db, query};

/// The latest apply of a workspace. Its row is named `apply/WORKSPACE/RUN`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LatestApply {
    /// Increases with each apply of the workspace.
    pub(crate) number: i64,
    pub(crate) run: RunId,
}

/// The bounds of the row names of one workspace, or of all. `0` is the character after `/`.
fn name_range(workspace: Option<WorkspaceId>) -> (String, String) {
    let prefix = workspace.map_or_else(|| "apply".to_owned(), |workspace| format!("apply/{workspace}"));
    (format!("{prefix}/"), format!("{prefix}0"))
}

pub(crate) async fn latest_applies(
    db: &mut Db,
    only: Option<WorkspaceId>,
) -> Result<HashMap<WorkspaceId, LatestApply>, Error> {
    let (from, to) = name_range(only);
    let select = query("SELECT name, seq FROM journal_readers WHERE name > $1 AND name < $2");
    let rows: Vec<(String, i64)> = select.bind(from).bind(to).all(db).await?;
    let parse = |name: &str, number| {
        let (workspace, run) = name.strip_prefix("apply/")?.split_once('/')?;
        Some((workspace.parse().ok()?, LatestApply { number, run: run.parse().ok()? }))
    };
    // A damaged row counts as a lost one.
    Ok(rows.iter().filter_map(|(name, number)| parse(name, *number)).collect())
}

pub(crate) async fn latest_apply(db: &mut Db, workspace: WorkspaceId) -> Result<Option<LatestApply>, Error> {
    Ok(latest_applies(db, Some(workspace)).await?.remove(&workspace))
}

pub(crate) async fn set_latest_apply(
    db: &mut Db,
    workspace: WorkspaceId,
    apply: LatestApply,
) -> Result<(), Error> {
    let (from, to) = name_range(Some(workspace));
    query("DELETE FROM journal_readers WHERE name > $1 AND name < $2")
        .bind(&from)
        .bind(to)
        .execute(db)
        .await?;
    let insert = query("INSERT INTO journal_readers (name, seq) VALUES ($1, $2)");
    insert.bind(format!("{from}{}", apply.run)).bind(apply.number).execute(db).await.map(drop)
}

/// Includes runs whose records are damaged.
pub(crate) async fn unfinished_runs(db: &mut Db) -> Result<HashSet<RunId>, Error> {
    let ids: Vec<String> = query("SELECT id FROM runs WHERE final = 0").all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// The Unix time of a restore or adoption after which no daemon has started yet.
pub(crate) async fn pending_since(db: &mut Db) -> Result<Option<i64>, Error> {
    query("SELECT seq FROM journal_readers WHERE name = 'recovery'").optional(db).await
}

pub(crate) async fn set_pending_since(db: &mut Db, second: Option<i64>) -> Result<(), Error> {
    db.run("DELETE FROM journal_readers WHERE name = 'recovery'").await?;
    let Some(second) = second else { return Ok(()) };
    query("INSERT INTO journal_readers (name, seq) VALUES ('recovery', $1)")
        .bind(second)
        .execute(db)
        .await
        .map(drop)
}

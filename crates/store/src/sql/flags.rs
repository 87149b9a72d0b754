//! The `flags` table.

use lifecycle::flag::{self, Flag, Kind};
use lifecycle::id::WorkspaceId;

use super::read::{Record, time};
use crate::Error;
use crate::db::{Db, Row, Statement, query};

const SELECT: &str = "SELECT workspace AS id, f.* FROM flags f";

/// A damaged flag must go on holding its workspace, and must be able to end.
fn read(row: &Row) -> Result<(WorkspaceId, Flag), Error> {
    let record = Record::new(row)?;
    let kind: &str = record.get("kind")?;
    let flag = Flag {
        kind: Kind::ALL.into_iter().find(|one| one.as_str() == kind).unwrap_or(Kind::Stopped),
        by: record.get("by_user")?,
        at: record.parse("at").unwrap_or_default(),
        run: record.parse_some("run").unwrap_or_default(),
        change: record.parse_some("change_id").unwrap_or_default(),
        subject: record.get("subject")?,
        seq: record.get("seq")?,
        reaches_downstream: record.get("reaches_downstream")?,
        is_in_effect: record.get("is_in_effect")?,
    };
    Ok((record.parse("id")?, flag))
}

pub(crate) async fn of(db: &mut Db, workspace: WorkspaceId) -> Result<Vec<Flag>, Error> {
    Ok(of_all(db, &[workspace]).await?.into_iter().map(|(_, flag)| flag).collect())
}

pub(crate) async fn of_all(
    db: &mut Db,
    workspaces: &[WorkspaceId],
) -> Result<Vec<(WorkspaceId, Flag)>, Error> {
    let mut select = Statement::new(format!("{SELECT} WHERE workspace"));
    super::push_in(&mut select, workspaces);
    super::all(&select.push(" ORDER BY place").fetch_all(db).await?, read)
}

/// Replaces the workspace's flags.
pub(crate) async fn set(db: &mut Db, workspace: WorkspaceId, flags: &[Flag]) -> Result<(), Error> {
    query("DELETE FROM flags WHERE workspace = $1").bind(workspace.to_string()).execute(db).await?;
    for (place, flag) in (0_i64..).zip(flags) {
        query(
            "INSERT INTO flags (workspace, place, kind, by_user, at, run, change_id, subject, seq, reaches_downstream, is_in_effect) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)",
        )
        .bind(workspace.to_string())
        .bind(place)
        .bind(flag.kind.as_str())
        .bind(&flag.by)
        .bind(time(flag.at))
        .bind(flag.run.map(|run| run.to_string()))
        .bind(flag.change.map(|change| change.to_string()))
        .bind(&flag.subject)
        .bind(flag.seq)
        .bind(flag.reaches_downstream)
        .bind(flag.is_in_effect)
        .execute(db)
        .await?;
    }
    Ok(())
}

/// Adds a flag that warns only in its own workspace.
pub(crate) async fn raise(db: &mut Db, workspace: WorkspaceId, new: Flag) -> Result<(), Error> {
    let mut flags = of(db, workspace).await?;
    flag::raise(&mut flags, new);
    set(db, workspace, &flags).await
}

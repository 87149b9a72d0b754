//! Finds runs by their change.

use lifecycle::State;
use lifecycle::id::ChangeId;

use super::read::Record;
use super::visibility::push_readable;
use super::{all, readable, runs};
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{ChangeOutline, PageRequest, Run, Visibility};

fn select(columns: &str, id: ChangeId, visible: &Visibility) -> Statement {
    let mut select = Statement::new(format!("SELECT {columns} FROM runs r WHERE r.change_id = "));
    push_readable(select.push_bind(id.to_string()), visible, "r.workspace");
    select
}

/// A newer run in the same workspace replaces one that has finished without being applied.
fn select_current(columns: &str, id: ChangeId, visible: &Visibility) -> Statement {
    let mut select = select(columns, id, visible);
    select.push(" AND (r.final = 0 OR r.state = ").push_bind(State::Applied.as_str());
    select.push(" OR NOT EXISTS (SELECT 1 FROM runs n WHERE n.change_id = r.change_id AND n.workspace = r.workspace AND n.seq > r.seq))");
    select
}

pub(crate) async fn current_runs(db: &mut Db, id: ChangeId, visible: &Visibility) -> Result<Vec<Run>, Error> {
    Ok(readable(&select_current("r.*", id, visible).fetch_all(db).await?, runs::read))
}

pub(crate) async fn all_runs(db: &mut Db, id: ChangeId, visible: &Visibility) -> Result<Vec<Run>, Error> {
    Ok(readable(&select("r.*", id, visible).fetch_all(db).await?, runs::read))
}

/// The runs that undo a part of the change, oldest first.
pub(crate) async fn undos(db: &mut Db, id: ChangeId) -> Result<Vec<Run>, Error> {
    // The first condition is that of an index.
    let select =
        query(r#"SELECT * FROM runs WHERE options LIKE '%"undoes":{%' AND options LIKE $1 ORDER BY seq"#);
    let mut runs = readable(&select.bind(format!("%{id}%")).fetch_all(db).await?, runs::read);
    runs.retain(|run| run.options.undoes.as_ref().is_some_and(|undone| undone.change == Some(id)));
    Ok(runs)
}

pub(crate) async fn outline(
    db: &mut Db,
    id: ChangeId,
    visible: &Visibility,
) -> Result<Option<ChangeOutline>, Error> {
    let first = select("r.*", id, visible).push(" ORDER BY r.seq LIMIT 1").fetch_all(db).await?;
    let Some(first) = readable(&first, runs::read).pop() else { return Ok(None) };
    Ok(Some(ChangeOutline { id, first, states: states(db, id, visible).await? }))
}

pub(crate) async fn states(
    db: &mut Db,
    id: ChangeId,
    visible: &Visibility,
) -> Result<Vec<(State, u64)>, Error> {
    let rows = select_current("r.state AS id, count(*) AS runs", id, visible)
        .push(" GROUP BY r.state")
        .fetch_all(db)
        .await?;
    Ok(readable(&rows, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.count("runs")?))
    }))
}

/// Lists change IDs, newest first, with one extra if there is a next page.
pub(crate) async fn newest(
    db: &mut Db,
    visible: &Visibility,
    page: PageRequest,
) -> Result<Vec<ChangeId>, Error> {
    // The first run of each change, so that the scan ends with the page.
    let mut select = Statement::new("SELECT r.change_id AS id FROM runs r WHERE ");
    let way = runs::Strategy::for_many(db);
    select.push(way.column("r.change_id")).push(" IS NOT NULL");
    push_readable(&mut select, visible, &way.column("r.workspace"));
    select.push(" AND NOT EXISTS (SELECT 1 FROM runs e WHERE e.change_id = r.change_id AND e.seq < r.seq");
    push_readable(&mut select, visible, &way.column("e.workspace"));
    select.push(") ORDER BY r.seq DESC LIMIT ").push_bind(page.limit() + 1);
    let rows = select.push(" OFFSET ").push_bind(page.offset()).fetch_all(db).await?;
    all(&rows, |row| Record::new(row)?.parse("id"))
}

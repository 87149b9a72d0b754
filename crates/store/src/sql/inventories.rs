//! The `inventories` table.

use futures::TryStreamExt as _;
use lifecycle::State;
use lifecycle::id::WorkspaceId;

use super::pattern::literal;
use super::read::{Record, json};
use super::visibility::push_visible;
use super::{push_in, readable};
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{Inventory, InventorySources, Visibility};

/// A removed workspace is searched while it has resources.
const IS_LISTED: &str = " WHERE (w.removed_at IS NULL OR w.resources IS NOT NULL)";

/// Increment it when the lines gain something, so that every workspace is indexed again.
const FORMAT: u32 = 3;

fn stamp(sources: &InventorySources) -> Result<String, Error> {
    json(&(FORMAT, sources.state, sources.planned, sources.succeeded))
}

pub(crate) async fn outdated(db: &mut Db, visible: &Visibility) -> Result<Vec<InventorySources>, Error> {
    const LAST_RUN: &str = "SELECT r.id FROM runs r WHERE r.workspace = w.id AND r.plan_only = 0 AND r.final = 1 AND r.plan IS NOT NULL";
    let mut select = Statement::new(format!(
        "SELECT w.id, i.stamp, (SELECT s.id FROM state_versions s WHERE s.workspace = w.id ORDER BY s.seq DESC LIMIT 1) AS state, \
         ({LAST_RUN} ORDER BY r.seq DESC LIMIT 1) AS planned, ({LAST_RUN} AND r.operation <> 'refresh_only' AND r.state"
    ));
    push_in(&mut select, [State::Applied, State::NoChanges].map(|state| state.as_str()));
    select.push(" ORDER BY r.seq DESC LIMIT 1) AS succeeded FROM workspaces w LEFT JOIN inventories i ON i.workspace = w.id");
    push_visible(select.push(IS_LISTED), visible, " AND ", "w.id");
    let found = readable(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        let sources = InventorySources {
            workspace: record.parse("id")?,
            state: record.parse_some("state")?,
            planned: record.parse_some("planned")?,
            succeeded: record.parse_some("succeeded")?,
        };
        let is_current = record.get::<Option<String>>("stamp")? == Some(stamp(&sources)?);
        Ok((!is_current && (sources.state.is_some() || sources.planned.is_some())).then_some(sources))
    });
    Ok(found.into_iter().flatten().collect())
}

/// Does nothing if the workspace has been deleted.
pub(crate) async fn set(
    db: &mut Db,
    sources: &InventorySources,
    inventory: Inventory,
    objects: String,
) -> Result<(), Error> {
    let upsert = "INSERT INTO inventories (workspace, stamp, components, resources, objects) SELECT id, $2, $3, $4, $5 FROM workspaces WHERE id = $1 \
        ON CONFLICT (workspace) DO UPDATE SET stamp = excluded.stamp, components = excluded.components, resources = excluded.resources, \
        objects = excluded.objects";
    let upsert = query(upsert).bind(sources.workspace.to_string()).bind(stamp(sources)?);
    upsert.bind(inventory.components).bind(inventory.resources).bind(objects).execute(db).await.map(drop)
}

pub(crate) async fn scan(
    db: &mut Db,
    visible: &Visibility,
    term: &str,
    each: &mut (dyn FnMut(WorkspaceId, Inventory) + Send),
) -> Result<(), Error> {
    let mut select = Statement::new("SELECT w.id, i.components, ");
    // This saves PostgreSQL the transfer. SQLite's LIKE is slower than the caller's search.
    if db.is_postgres() {
        select.push("CASE WHEN i.resources ILIKE ").push_bind(format!("%{}%", literal(term)));
        select.push(r" ESCAPE '\' THEN i.resources ELSE '' END");
    } else {
        select.push("i.resources");
    }
    select.push(" AS resources FROM inventories i JOIN workspaces w ON w.id = i.workspace");
    push_visible(select.push(IS_LISTED), visible, " AND ", "w.id");
    let mut rows = select.fetch(db);
    while let Some(row) = rows.try_next().await? {
        let record = Record::new(&row)?;
        each(
            record.parse("id")?,
            Inventory { components: record.get("components")?, resources: record.get("resources")? },
        );
        tokio::task::coop::consume_budget().await;
    }
    Ok(())
}

pub(crate) async fn scan_objects(
    db: &mut Db,
    each: &mut (dyn FnMut(WorkspaceId, &str) + Send),
) -> Result<(), Error> {
    let select = Statement::new(
        "SELECT w.id, i.objects FROM inventories i JOIN workspaces w ON w.id = i.workspace WHERE w.removed_at IS NULL ORDER BY w.id",
    );
    let mut rows = select.fetch(db);
    while let Some(row) = rows.try_next().await? {
        let record = Record::new(&row)?;
        each(record.parse("id")?, record.get("objects")?);
        tokio::task::coop::consume_budget().await;
    }
    Ok(())
}

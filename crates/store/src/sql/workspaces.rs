//! The `workspaces` and `workspace_access` tables.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures::TryStreamExt as _;
use jiff::Timestamp;
use lifecycle::AccessLevel;
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};

use super::blob_refs::{self, Holder};
use super::read::{Record, exists, json, time};
use super::visibility::{push_access_is_active, push_visible};
use super::{all as all_of, push_in};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::{
    Lock, NewWorkspace, Origin, Relink, Settings, StateStorage, TagKind, Visibility, Workspace,
};
use crate::sync::TeamAccess;

const SELECT_ACCESS: &str = "SELECT workspace AS id, team, level FROM workspace_access";

/// Starts a `SELECT` of workspaces, aliased `w`, without their team access.
fn select(now: Timestamp) -> Statement {
    let mut select = Statement::new(
        "SELECT w.id, w.organization, w.project, w.name, w.origin, w.locked_by, w.lock_reason, w.locked_at, w.state_keeper, w.created_at, w.updated_at, w.removed_at, \
         w.conflict, CASE WHEN w.removed_at IS NOT NULL THEN w.resources END AS orphaned, \
         (SELECT s.id FROM state_versions s WHERE s.workspace = w.id ORDER BY s.seq DESC LIMIT 1) \
         AS current_state_version, ",
    );
    push_access_is_active(&mut select, "w", now);
    select.push(" AS access_stands FROM workspaces w");
    select
}

/// Decodes a workspace without its team access, and whether that access still applies.
fn read(row: &Row) -> Result<(Workspace, bool), Error> {
    let record = Record::new(row)?;
    let lock = match record.get("locked_by")? {
        Some(by) => Some(Lock { by, reason: record.get("lock_reason")?, at: record.parse("locked_at")? }),
        None => None,
    };
    let workspace = Workspace {
        id: record.parse("id")?,
        organization: record.parse("organization")?,
        project: record.parse("project")?,
        name: record.get("name")?,
        origin: record.parse("origin")?,
        lock,
        access: BTreeMap::new(),
        current_state_version: record.parse_some("current_state_version")?,
        state_storage: record.parse_some("state_keeper")?,
        created_at: record.parse("created_at")?,
        updated_at: record.parse("updated_at")?,
        removed_at: record.parse_some("removed_at")?,
        conflict: record.get("conflict")?,
        orphaned: record.json_some("orphaned")?,
    };
    Ok((workspace, record.get("access_stands")?))
}

/// Loads the selected workspaces with their team access. Rows are streamed, because there may be thousands, and each is
/// larger than its decoded form.
async fn fetch(db: &mut Db, select: Statement) -> Result<Vec<Workspace>, Error> {
    let mut found = Vec::new();
    let mut rows = select.fetch(db);
    while let Some(row) = rows.try_next().await? {
        found.push(read(&row)?);
    }
    drop(rows);
    let mut select = Statement::new(SELECT_ACCESS);
    // For large results, load the whole table.
    if found.len() <= 100 {
        select.push(" WHERE workspace");
        push_in(&mut select, found.iter().map(|(workspace, _)| workspace.id));
    }
    let mut access = fetch_access(db, select).await?;
    let own = |(workspace, stands): (Workspace, bool)| {
        let access = if stands { access.remove(&workspace.id).unwrap_or_default() } else { BTreeMap::new() };
        Workspace { access, ..workspace }
    };
    Ok(found.into_iter().map(own).collect())
}

async fn fetch_access(db: &mut Db, select: Statement) -> Result<HashMap<WorkspaceId, TeamAccess>, Error> {
    let mut access: HashMap<WorkspaceId, TeamAccess> = HashMap::new();
    let mut rows = select.fetch(db);
    while let Some(row) = rows.try_next().await? {
        let record = Record::new(&row)?;
        let level = super::team_access::level(&record, "level")?;
        access.entry(record.parse("id")?).or_default().insert(record.get("team")?, level);
    }
    Ok(access)
}

/// Includes the expired access of removed workspaces.
pub(super) async fn all_access(db: &mut Db) -> Result<HashMap<WorkspaceId, TeamAccess>, Error> {
    fetch_access(db, query(SELECT_ACCESS)).await
}

pub(crate) async fn held_or_orphaned(db: &mut Db) -> Result<Vec<Workspace>, Error> {
    let mut select = select(Timestamp::now());
    select
        .push(" WHERE w.resources_stamp IS NOT NULL AND (w.conflict IS NOT NULL OR w.resources IS NOT NULL)");
    select.push(" ORDER BY w.name");
    fetch(db, select).await
}

pub(crate) async fn all(db: &mut Db) -> Result<Vec<Workspace>, Error> {
    let mut select = select(Timestamp::now());
    select.push(" ORDER BY w.name");
    fetch(db, select).await
}

pub(crate) async fn by_id(db: &mut Db, id: WorkspaceId) -> Result<Workspace, Error> {
    let mut select = select(Timestamp::now());
    select.push(" WHERE w.id = ").push_bind(id.to_string());
    fetch(db, select).await?.pop().ok_or_else(|| Error::not_found(id))
}

/// Returns the live workspace with this name, or else the newest one that was removed from the config file.
pub(crate) async fn by_name(
    db: &mut Db,
    organization: OrganizationId,
    name: &str,
) -> Result<Option<Workspace>, Error> {
    let mut select = select(Timestamp::now());
    select.push(" WHERE w.name = ").push_bind(name.to_owned());
    select.push(" AND w.organization = ").push_bind(organization.to_string());
    select
        .push(" AND (w.removed_at IS NULL OR w.origin = 'config-file') ORDER BY w.removed_at IS NULL, w.seq");
    Ok(fetch(db, select).await?.pop())
}

/// Whether the organization has a workspace.
pub(crate) async fn any_in(db: &mut Db, organization: OrganizationId) -> Result<bool, Error> {
    let select = query("SELECT 1 FROM workspaces WHERE organization = $1 AND removed_at IS NULL LIMIT 1");
    Ok(select.bind(organization.to_string()).fetch_optional(db).await?.is_some())
}

/// How many workspaces the project has.
pub(crate) async fn count_in_project(db: &mut Db, project: ProjectId) -> Result<usize, Error> {
    let select = query("SELECT count(*) FROM workspaces WHERE project = $1 AND removed_at IS NULL");
    let count: i64 = select.bind(project.to_string()).one(db).await?;
    Ok(usize::try_from(count).unwrap_or(usize::MAX))
}

/// Returns the workspaces with these IDs, in no particular order.
pub(crate) async fn by_ids(db: &mut Db, ids: &[WorkspaceId]) -> Result<Vec<Workspace>, Error> {
    let mut select = select(Timestamp::now());
    push_in(select.push(" WHERE w.id"), ids);
    fetch(db, select).await
}

/// Returns the IDs of locked workspaces.
pub(crate) async fn locked(db: &mut Db) -> Result<Vec<WorkspaceId>, Error> {
    let rows = query("SELECT id FROM workspaces WHERE locked_by IS NOT NULL").fetch_all(db).await?;
    all_of(&rows, |row| Record::new(row)?.parse("id"))
}

pub(crate) async fn insert(
    db: &mut Db,
    NewWorkspace { id, organization, project, name, tags, tag_names, settings, access, created_at }: &NewWorkspace,
    origin: Origin,
) -> Result<(), Error> {
    let own = origin == Origin::Api;
    query(
        "INSERT INTO workspaces (id, name, origin, settings, created_at, updated_at, organization, project) \
         VALUES ($1, $2, $3, $4, $5, $5, $6, $7)",
    )
    .bind(id.to_string())
    .bind(name)
    .bind(origin.as_str())
    .bind(own.then(|| json(settings)).transpose()?)
    .bind(time(*created_at))
    .bind(organization.to_string())
    .bind(project.to_string())
    .execute(db)
    .await
    .map_err(|error| exists(error, format_args!("workspace {name}")))?;
    if own {
        index_settings(db, *id, settings).await?;
    }
    for (kind, tags) in [(TagKind::Binding, tags), (TagKind::Name, &super::tags::without_values(tag_names))] {
        super::tags::change(db, kind, &id.to_string(), tags, Relink::Add).await?;
    }
    set_access(db, *id, access).await
}

/// Updates the name, project and settings of an API-managed workspace.
pub(crate) async fn update(
    db: &mut Db,
    workspace: &Workspace,
    settings: &Settings,
    now: Timestamp,
) -> Result<(), Error> {
    query("UPDATE workspaces SET name = $1, project = $2, settings = $3, updated_at = $4 WHERE id = $5")
        .bind(&workspace.name)
        .bind(workspace.project.to_string())
        .bind(json(settings)?)
        .bind(time(now))
        .bind(workspace.id.to_string())
        .execute(db)
        .await
        .map_err(|error| exists(error, format_args!("workspace {}", workspace.name)))?;
    index_settings(db, workspace.id, settings).await
}

/// Updates the columns and blob references derived from the settings. Call it after each change to `settings`.
pub(super) async fn index_settings(db: &mut Db, id: WorkspaceId, settings: &Settings) -> Result<(), Error> {
    let update = "UPDATE workspaces SET global_remote_state = $2, project_remote_state = $3, automated = $4, \
        ssh_key = $5 WHERE id = $1";
    query(update)
        .bind(id.to_string())
        .bind(settings.global_remote_state)
        .bind(settings.project_remote_state)
        .bind(settings.vcs_repo.is_some() || settings.assessments_enabled)
        .bind(settings.ssh_key.map(|key| key.to_string()))
        .execute(db)
        .await?;
    blob_refs::refresh(db, Holder::Workspace, id.to_string()).await
}

/// Moves workspaces to a project.
pub(crate) async fn set_project(db: &mut Db, ids: &[WorkspaceId], project: ProjectId) -> Result<(), Error> {
    let mut update = Statement::new("UPDATE workspaces SET project = ");
    update.push_bind(project.to_string());
    push_in(update.push(" WHERE id"), ids);
    update.execute(db).await?;
    Ok(())
}

/// Returns the stored settings, or `None` for a config file workspace.
pub(crate) async fn settings(db: &mut Db, id: WorkspaceId) -> Result<Option<Settings>, Error> {
    let row = query("SELECT id, settings FROM workspaces WHERE id = $1")
        .bind(id.to_string())
        .fetch_optional(db)
        .await?;
    Record::new(&row.ok_or_else(|| Error::not_found(id))?)?.json_some("settings")
}

/// Returns the workspaces that share their state with their project.
pub(crate) async fn with_project_state(db: &mut Db) -> Result<HashSet<WorkspaceId>, Error> {
    with_flag(db, "project_remote_state").await
}

/// Returns the projects that have a visible workspace which is live or has resources.
pub(crate) async fn visible_projects(db: &mut Db, visible: &Visibility) -> Result<HashSet<ProjectId>, Error> {
    let mut select = Statement::new(
        "SELECT DISTINCT w.project FROM workspaces w WHERE (w.removed_at IS NULL OR w.resources IS NOT NULL)",
    );
    push_visible(&mut select, visible, " AND ", "w.id");
    let ids: Vec<String> = select.all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// Returns the workspaces that share their state with their organization.
pub(crate) async fn with_global_state(db: &mut Db) -> Result<HashSet<WorkspaceId>, Error> {
    with_flag(db, "global_remote_state").await
}

async fn with_flag(db: &mut Db, column: &'static str) -> Result<HashSet<WorkspaceId>, Error> {
    let select = format!("SELECT id FROM workspaces WHERE removed_at IS NULL AND {column} = 1");
    let ids: Vec<String> = Statement::new(select).all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// The workspaces that are managed through the API, and have a repository or drift detection.
pub(crate) async fn automated(db: &mut Db) -> Result<Vec<(Workspace, Settings)>, Error> {
    let select =
        "SELECT id, settings FROM workspaces WHERE removed_at IS NULL AND automated = 1 ORDER BY seq";
    let read = |row: &Row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.json("settings")?))
    };
    let mut found = Vec::new();
    for (id, settings) in super::readable(&query(select).fetch_all(db).await?, read) {
        found.push((by_id(db, id).await?, settings));
    }
    Ok(found)
}

pub(crate) async fn set_access(
    db: &mut Db,
    id: WorkspaceId,
    access: &BTreeMap<String, AccessLevel>,
) -> Result<(), Error> {
    query("DELETE FROM workspace_access WHERE workspace = $1").bind(id.to_string()).execute(db).await?;
    for (team, level) in access {
        query("INSERT INTO workspace_access (team, workspace, level) VALUES ($1, $2, $3)")
            .bind(team)
            .bind(id.to_string())
            .bind(level.as_str())
            .execute(db)
            .await?;
    }
    Ok(())
}

pub(crate) async fn set_removed(
    db: &mut Db,
    id: WorkspaceId,
    removed_at: Option<Timestamp>,
    now: Timestamp,
) -> Result<(), Error> {
    query("UPDATE workspaces SET removed_at = $1, updated_at = $2 WHERE id = $3")
        .bind(removed_at.map(time))
        .bind(time(now))
        .bind(id.to_string())
        .execute(db)
        .await?;
    Ok(())
}

pub(crate) async fn set_state_storage(
    db: &mut Db,
    id: WorkspaceId,
    storage: &StateStorage,
) -> Result<(), Error> {
    query("UPDATE workspaces SET state_keeper = $1 WHERE id = $2")
        .bind(storage.to_string())
        .bind(id.to_string())
        .execute(db)
        .await?;
    Ok(())
}

pub(crate) async fn set_lock(
    db: &mut Db,
    id: WorkspaceId,
    lock: Option<&Lock>,
    now: Timestamp,
) -> Result<(), Error> {
    query(
        "UPDATE workspaces SET locked_by = $1, lock_reason = $2, locked_at = $3, updated_at = $4 WHERE id = $5",
    )
    .bind(lock.map(|lock| &lock.by))
    .bind(lock.map(|lock| &lock.reason))
    .bind(lock.map(|lock| time(lock.at)))
    .bind(time(now))
    .bind(id.to_string())
    .execute(db)
    .await?;
    blob_refs::refresh(db, Holder::Workspace, id.to_string()).await
}

/// Whether `source` is the workspace's last recorded source. See [`Store::record_source`](crate::Store::record_source).
pub(crate) async fn has_source(db: &mut Db, id: WorkspaceId, source: &str) -> Result<bool, Error> {
    let select = query("SELECT 1 FROM workspaces WHERE id = $1 AND made_of = $2");
    Ok(select.bind(id.to_string()).bind(source).fetch_optional(db).await?.is_some())
}

pub(crate) async fn set_source(db: &mut Db, id: WorkspaceId, source: &str) -> Result<(), Error> {
    let update = query("UPDATE workspaces SET made_of = $2 WHERE id = $1");
    update.bind(id.to_string()).bind(source).execute(db).await?;
    Ok(())
}

/// Returns the name of the most recently removed config file workspace that has the same source and still has
/// resources.
pub(crate) async fn removed_with_source(
    db: &mut Db,
    id: WorkspaceId,
    source: &str,
) -> Result<Option<String>, Error> {
    let select = "SELECT name FROM workspaces WHERE made_of = $2 AND id <> $1 AND origin = 'config-file' \
        AND removed_at IS NOT NULL AND resources IS NOT NULL AND id IN (SELECT workspace FROM state_versions) \
        ORDER BY removed_at DESC LIMIT 1";
    query(select).bind(id.to_string()).bind(source).optional(db).await
}

/// The ID of every workspace, even if it is removed or damaged.
pub(crate) async fn ids(db: &mut Db) -> Result<Vec<WorkspaceId>, Error> {
    let ids: Vec<String> = query("SELECT id FROM workspaces").all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// Recomputes the current run: the run that holds the workspace, else the first queued run, else the newest finished
/// run. Plan-only runs are excluded, and so are finished repairs of the state, which would hide the failure that they follow.
pub(crate) async fn set_current_run(db: &mut Db, id: WorkspaceId) -> Result<(), Error> {
    query(
        "UPDATE workspaces SET current_run = coalesce(\
         (SELECT id FROM runs WHERE workspace = $1 AND holds = 1), \
         (SELECT id FROM runs WHERE workspace = $1 AND plan_only = 0 AND final = 0 ORDER BY seq LIMIT 1), \
         (SELECT id FROM runs WHERE workspace = $1 AND plan_only = 0 AND final = 1 AND source <> $2 ORDER BY seq DESC LIMIT 1)) \
         WHERE id = $1",
    )
    .bind(id.to_string())
    .bind(crate::STATE_REPAIR)
    .execute(db)
    .await?;
    Ok(())
}

/// Moves the removed workspaces of a project that is about to be deleted, because they may return.
pub(crate) async fn move_removed(db: &mut Db, from: ProjectId, to: ProjectId) -> Result<(), Error> {
    let update = query("UPDATE workspaces SET project = $2 WHERE project = $1 AND removed_at IS NOT NULL");
    update.bind(from.to_string()).bind(to.to_string()).execute(db).await?;
    Ok(())
}

//! The `applies` and `apply_gaps` tables. [`crate::evidence`] decides what a row says.

use jiff::Timestamp;
use lifecycle::evidence::{Applied, AppliedResult};
use lifecycle::id::{OrganizationId, WorkspaceId};

use super::read::{json, time};
use super::visibility::push_readable;
use super::{configurations, journal, object_rows, push_in, readable, runs};
use crate::Error;
use crate::db::{Bind as _, Db, Statement, query};
use crate::evidence::{self, Launched};
use crate::record::{
    AppliesFilter, AppliesPage, Comment, Object, ObjectData as _, PushConsent, Run, StateVersion, Visibility,
};

/// The organization and the name of a workspace.
async fn place(db: &mut Db, workspace: WorkspaceId) -> Result<(String, String), Error> {
    query("SELECT organization, name FROM workspaces WHERE id = $1").bind(workspace.to_string()).one(db).await
}

async fn insert(db: &mut Db, organization: String, applied: Applied) -> Result<(), Error> {
    let data = json(&applied)?;
    let place = format!("{}/{}", time(applied.started_at), applied.id);
    let row = [applied.id, organization, applied.workspace_id, applied.workspace, place, data];
    let mut insert = Statement::new("INSERT INTO applies (id, organization, workspace, name, place, data) ");
    insert
        .push_rows([row.map(String::into_value)])
        .push(" ON CONFLICT (id) DO NOTHING")
        .execute(db)
        .await
        .map(drop)
}

/// Records a run whose apply was launched. A damaged row of another table must not keep the apply from starting.
pub(crate) async fn record_launch(db: &mut Db, run: &Run) -> Result<(), Error> {
    let (organization, workspace) = place(db, run.workspace).await?;
    let select = query("SELECT * FROM configuration_versions WHERE id = $1");
    let select = select.bind(run.configuration_version.map(|id| id.to_string()));
    let configuration = readable(&select.fetch_all(db).await?, configurations::read).pop();
    let select = query("SELECT * FROM journal WHERE run = $1 ORDER BY seq").bind(run.id.to_string());
    let journal = readable(&select.fetch_all(db).await?, journal::read);
    let planned = evidence::pull_requests(run).into_iter().filter_map(|merged| merged.run);
    let mut select = Statement::new("SELECT * FROM objects WHERE kind = ");
    push_in(select.push_bind(Comment::KIND).push(" AND parent"), planned.chain([run.id.to_string()]));
    let comments: Vec<Object<Comment>> =
        readable(&select.push(" ORDER BY seq").fetch_all(db).await?, object_rows::read);
    let launched = Launched {
        run,
        workspace: &workspace,
        configuration: configuration.as_ref(),
        journal: &journal,
        comments: comments.iter().map(|comment| &comment.data).collect(),
    };
    insert(db, organization, launched.applied()).await
}

/// Adds the result of a run that has ended, if its apply was launched. A damaged row must not keep the run from ending.
pub(crate) async fn record_end(db: &mut Db, run: &Run) -> Result<(), Error> {
    let select = query("SELECT data FROM applies WHERE id = $1").bind(run.id.to_string());
    let data: Option<String> = select.optional(db).await?;
    let Some(started) = data.and_then(|data| serde_json::from_str::<Applied>(&data).ok()) else {
        return Ok(());
    };
    let ended =
        Applied { result: AppliedResult::of(run.state), ended_at: Some(run.state_changed_at), ..started };
    let update = query("UPDATE applies SET data = $2 WHERE id = $1").bind(run.id.to_string());
    update.bind(json(&ended)?).execute(db).await.map(drop)
}

/// Records a state that a user has pushed.
pub(crate) async fn record_push(
    db: &mut Db,
    state: &StateVersion,
    consent: Option<&PushConsent>,
    note: Option<&str>,
) -> Result<(), Error> {
    let (organization, workspace) = place(db, state.workspace).await?;
    let notes = Vec::from_iter(note.map(str::to_owned));
    insert(db, organization, evidence::of_push(state, &workspace, consent, notes)).await
}

/// Records that whatever was applied after the newest row may be lost.
pub(crate) async fn record_recovery(db: &mut Db, now: Timestamp) -> Result<(), Error> {
    let newest: String = query("SELECT coalesce(max(place), '') FROM applies").one(db).await?;
    let why = format!(
        "On {}, a backup was restored or the database was adopted. What was applied after that copy was made is missing.",
        text::time::exact(now)
    );
    let insert = query("INSERT INTO apply_gaps (since, until, why) VALUES ($1, $2, $3)");
    insert.bind(newest).bind(time(now)).bind(why).execute(db).await.map(drop)
}

/// Appends the conditions that the workspace in `column` is one of the organization's that the user sees.
fn push_scope(sql: &mut Statement, organization: OrganizationId, visible: &Visibility, column: &str) {
    sql.push(" WHERE organization = ").push_bind(organization.to_string());
    if !visible.is_whole_organization() {
        push_readable(sql, visible, column);
    }
}

/// Each name that a workspace has now, or had at one of its applies.
pub(crate) async fn names(
    db: &mut Db,
    organization: OrganizationId,
    visible: &Visibility,
) -> Result<Vec<(WorkspaceId, String)>, Error> {
    let mut select = Statement::new("SELECT DISTINCT p.workspace, p.name FROM applies p");
    push_scope(&mut select, organization, visible, "p.workspace");
    push_scope(
        select.push(" UNION ALL SELECT w.id, w.name FROM workspaces w"),
        organization,
        visible,
        "w.id",
    );
    let rows: Vec<(String, String)> = select.all(db).await?;
    Ok(rows.into_iter().filter_map(|(id, name)| Some((id.parse().ok()?, name))).collect())
}

pub(crate) async fn page(db: &mut Db, filter: &AppliesFilter, limit: u32) -> Result<AppliesPage, Error> {
    let AppliesFilter { organization, visible, workspaces, since, until, before } = filter;
    // Every time sorts between these.
    let since = since.map(time).unwrap_or_default();
    let until = until.map_or_else(|| "z".to_owned(), time);
    let workspace = runs::Strategy::for_many(db).column("p.workspace");
    let mut select = Statement::new("SELECT p.place, p.data FROM applies p");
    push_scope(&mut select, *organization, visible, &workspace);
    if let Some(workspaces) = workspaces {
        push_in(select.push(" AND ").push(&workspace), workspaces);
    }
    select.push(" AND p.place >= ").push_bind(&since);
    select.push(" AND p.place < ").push_bind(before.as_ref().map_or(&until, |before| before.min(&until)));
    select.push(" ORDER BY p.place DESC LIMIT ").push_bind(i64::from(limit) + 1);
    let mut rows: Vec<(String, String)> = select.all(db).await?;
    let has_more = rows.len() > limit as usize;
    rows.truncate(limit as usize);
    let gaps = query("SELECT why FROM apply_gaps WHERE until > $1 AND since < $2 ORDER BY until");
    let mut page = AppliesPage {
        applies: Vec::new(),
        gaps: gaps.bind(since).bind(until).all(db).await?,
        next: rows.last().filter(|_| has_more).map(|(place, _)| place.clone()),
    };
    for (place, data) in rows {
        match serde_json::from_str(&data) {
            Ok(applied) => page.applies.push(evidence::as_shown(applied)),
            Err(_) => page.gaps.push(format!("The record {place} is damaged.")),
        }
    }
    Ok(page)
}

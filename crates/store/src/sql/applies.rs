//! The `applies` and `apply_gaps` tables. [`crate::evidence`] decides what a row says.

use std::collections::HashMap;

use jiff::Timestamp;
use lifecycle::evidence::{Applied, AppliedResult};
use lifecycle::id::{OrganizationId, WorkspaceId};

use super::read::{Record, json, time};
use super::visibility::push_readable;
use super::{configurations, journal, object_rows, push_in, readable, runs, states};
use crate::Error;
use crate::db::{Bind as _, Db, Row, Statement, query};
use crate::evidence::{self, Launched};
use crate::record::{
    AppliesFilter, AppliesPage, Comment, Object, ObjectData as _, PushConsent, Run, StateVersion, Visibility,
};

/// How many runs or states of an earlier release are recorded together.
const BATCH: usize = 200;

/// Reads the rows of `table` whose `column` has one of these values. A damaged one must not keep an apply from starting.
async fn rows_with<T>(
    db: &mut Db,
    (table, column): (&'static str, &'static str),
    values: Vec<String>,
    read: fn(&Row) -> Result<T, Error>,
) -> Result<Vec<T>, Error> {
    let mut select = Statement::new(format!("SELECT * FROM {table} WHERE {column}"));
    push_in(&mut select, values);
    Ok(readable(&select.push(" ORDER BY seq").fetch_all(db).await?, read))
}

/// The organization and the name of each of these workspaces, by ID.
async fn places(db: &mut Db, ids: Vec<WorkspaceId>) -> Result<HashMap<String, (String, String)>, Error> {
    let mut select = Statement::new("SELECT id, organization, name FROM workspaces WHERE id");
    push_in(&mut select, ids);
    let place = |row: &Row| {
        let record = Record::new(row)?;
        Ok((record.get("id")?, (record.get("organization")?, record.get("name")?)))
    };
    Ok(super::all(&select.fetch_all(db).await?, place)?.into_iter().collect())
}

/// Each comes with its organization.
async fn insert(db: &mut Db, all: Vec<(&String, Applied)>) -> Result<(), Error> {
    let mut rows = Vec::new();
    for (organization, applied) in all {
        let data = json(&applied)?;
        let place = format!("{}/{}", time(applied.started_at), applied.id);
        let row = [applied.id, organization.clone(), applied.workspace_id, applied.workspace, place, data];
        rows.push(row.map(String::into_value));
    }
    if !rows.is_empty() {
        let mut insert =
            Statement::new("INSERT INTO applies (id, organization, workspace, name, place, data) ");
        insert.push_rows(rows).push(" ON CONFLICT (id) DO NOTHING").execute(db).await?;
    }
    Ok(())
}

/// Records runs whose applies were launched.
pub(crate) async fn record_runs(db: &mut Db, runs: &[Run]) -> Result<(), Error> {
    let with_pull_requests = |run: &Run| {
        Vec::from_iter(
            evidence::pull_requests(run).into_iter().filter_map(|one| one.run).chain([run.id.to_string()]),
        )
    };
    let places = places(db, runs.iter().map(|run| run.workspace).collect()).await?;
    let versions = runs.iter().filter_map(|run| Some(run.configuration_version?.to_string())).collect();
    let versions = rows_with(db, ("configuration_versions", "id"), versions, configurations::read).await?;
    let ids = runs.iter().map(|run| run.id.to_string()).collect();
    let mut journal = rows_with(db, ("journal", "run"), ids, journal::read).await?;
    journal.sort_by_key(|entry| entry.run);
    let journals: HashMap<_, _> =
        journal.chunk_by(|one, next| one.run == next.run).map(|all| (all[0].run, all)).collect();
    let mut select = Statement::new("SELECT * FROM objects WHERE kind = ");
    push_in(select.push_bind(Comment::KIND).push(" AND parent"), runs.iter().flat_map(with_pull_requests));
    let comments: Vec<Object<Comment>> =
        readable(&select.push(" ORDER BY seq").fetch_all(db).await?, object_rows::read);
    let mut all = Vec::new();
    for run in runs {
        let Some((organization, workspace)) = places.get(&run.workspace.to_string()) else { continue };
        let parents = with_pull_requests(run);
        let launched = Launched {
            run,
            workspace,
            configuration: versions.iter().find(|version| Some(version.id) == run.configuration_version),
            journal: journals.get(&run.id).copied().unwrap_or_default(),
            comments: comments
                .iter()
                .filter(|one| parents.contains(&one.parent))
                .map(|one| &one.data)
                .collect(),
        };
        all.push((organization, launched.applied()));
    }
    insert(db, all).await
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

/// Records states that users have pushed.
pub(crate) async fn record_pushes(
    db: &mut Db,
    states: &[StateVersion],
    consent: Option<&PushConsent>,
    note: Option<&str>,
) -> Result<(), Error> {
    let places = places(db, states.iter().map(|state| state.workspace).collect()).await?;
    let all = states.iter().filter_map(|state| {
        let (organization, name) = places.get(&state.workspace.to_string())?;
        Some((organization, evidence::of_push(state, name, consent, Vec::from_iter(note.map(str::to_owned)))))
    });
    insert(db, Vec::from_iter(all)).await
}

/// Records what is left of the applies and pushes of an earlier release.
pub(crate) async fn record_earlier(db: &mut Db, now: Timestamp) -> Result<(), Error> {
    let all_runs: Vec<i64> = query("SELECT seq FROM runs ORDER BY seq").all(db).await?;
    let all_states: Vec<i64> = query("SELECT seq FROM state_versions ORDER BY seq").all(db).await?;
    let mut has_lost_runs = super::copy::counter(db, "runs").await?.unsigned_abs() > all_runs.len() as u64;
    let has_lost_states =
        super::copy::counter(db, "state_versions").await?.unsigned_abs() > all_states.len() as u64;
    for batch in all_runs.chunks(BATCH) {
        let select = query(
            "SELECT * FROM runs WHERE seq BETWEEN $1 AND $2 AND status_timestamps LIKE '%applying-at%'",
        );
        let rows = select.bind(batch[0]).bind(batch[batch.len() - 1]).fetch_all(db).await?;
        let launched = readable(&rows, runs::read);
        has_lost_runs |= launched.len() < rows.len();
        record_runs(db, &launched).await?;
    }
    let note = has_lost_runs.then_some("It may also be the apply of a run that retention had deleted.");
    for batch in all_states.chunks(BATCH) {
        let select = query("SELECT * FROM state_versions WHERE seq BETWEEN $1 AND $2 AND run IS NULL");
        let rows = select.bind(batch[0]).bind(batch[batch.len() - 1]).fetch_all(db).await?;
        record_pushes(db, &readable(&rows, states::read), None, note).await?;
    }
    if has_lost_runs || has_lost_states {
        let why = format!(
            "Before the upgrade on {}, only the runs and states that retention had kept are recorded.",
            text::time::exact(now)
        );
        insert_gap(db, "", now, &why).await?;
    }
    Ok(())
}

/// Records that whatever was applied after the newest row may be lost.
pub(crate) async fn record_recovery(db: &mut Db, now: Timestamp) -> Result<(), Error> {
    let newest: String = query("SELECT coalesce(max(place), '') FROM applies").one(db).await?;
    let why = format!(
        "On {}, a backup was restored or the database was adopted. What was applied after that copy was made is missing.",
        text::time::exact(now)
    );
    insert_gap(db, &newest, now, &why).await
}

async fn insert_gap(db: &mut Db, since: &str, until: Timestamp, why: &str) -> Result<(), Error> {
    let insert = query("INSERT INTO apply_gaps (since, until, why) VALUES ($1, $2, $3)");
    insert.bind(since).bind(time(until)).bind(why).execute(db).await.map(drop)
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
            Ok(applied) => page.applies.push(applied),
            Err(_) => page.gaps.push(format!("The record {place} is damaged.")),
        }
    }
    Ok(page)
}

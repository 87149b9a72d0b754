//! Filters, sorts and counts workspaces.

use std::collections::HashMap;

use lifecycle::State;
use lifecycle::id::WorkspaceId;

use super::pattern::literal;
use super::read::Record;
use super::visibility::push_visible;
use super::workspaces::by_ids;
use super::{all, push_in};
use crate::Error;
use crate::db::{Db, Statement};
use crate::record::{NamePattern, Page, PageRequest, Visibility, Workspace, WorkspaceFilter, WorkspaceOrder};

/// The later of the change times of workspace `w` and its current run `r`.
const LATEST_CHANGE: &str =
    "CASE WHEN r.state_changed_at > w.updated_at THEN r.state_changed_at ELSE w.updated_at END";

/// Counts workspaces by the state of their current run; `None` counts those without a run.
pub(crate) async fn count_by_state(
    db: &mut Db,
    visible: &Visibility,
) -> Result<Vec<(Option<State>, u64)>, Error> {
    let mut select = Statement::new("SELECT r.state AS id, count(*) AS number FROM workspaces w");
    let filter = WorkspaceFilter { visible: visible.clone(), ..WorkspaceFilter::default() };
    push_conditions(&mut select, &filter, true);
    select.push(" GROUP BY r.state");
    let rows = select.fetch_all(db).await?;
    all(&rows, |row| {
        let number: i64 = row.try_get("number")?;
        let state: Option<&str> = row.try_get("id")?;
        Ok((state.and_then(|state| state.parse().ok()), number.unsigned_abs()))
    })
}

/// The names of the visible workspaces.
pub(crate) async fn names(db: &mut Db, visible: &Visibility) -> Result<Vec<String>, Error> {
    let mut select = Statement::new("SELECT w.name FROM workspaces w");
    let filter = WorkspaceFilter { visible: visible.clone(), ..WorkspaceFilter::default() };
    push_conditions(&mut select, &filter, false);
    select.all(db).await
}

/// Returns a page of the workspaces that match the filter.
pub(crate) async fn page(
    db: &mut Db,
    filter: &WorkspaceFilter,
    order: WorkspaceOrder,
    descending: bool,
    page: PageRequest,
) -> Result<Page<Workspace>, Error> {
    let by_run = filter.states.is_some() || order != WorkspaceOrder::Name;
    let mut count = Statement::new("SELECT count(*) FROM workspaces w");
    push_conditions(&mut count, filter, filter.states.is_some());
    let total: i64 = count.one(db).await?;

    // Sort IDs only, then load the full rows for the page.
    let mut select = Statement::new("SELECT w.id FROM workspaces w");
    push_conditions(&mut select, filter, by_run);
    let way = if descending { " DESC" } else { "" };
    select.push(" ORDER BY ");
    match order {
        WorkspaceOrder::Name => {}
        WorkspaceOrder::CurrentRunCreatedAt => {
            // Workspaces without a run sort last in both directions.
            select.push("r.seq IS NULL, r.seq").push(way).push(", ");
        }
        WorkspaceOrder::LatestChange => {
            select.push(LATEST_CHANGE).push(way).push(", ");
        }
        WorkspaceOrder::Plan => {
            for count in ["destructions", "forgets", "changes", "additions"] {
                select
                    .push("coalesce(")
                    .push_json_count("r.plan", "facts.counts", count)
                    .push(format_args!(", -1){way}, "));
            }
        }
        WorkspaceOrder::Attention => {
            let waiting = State::all().into_iter().filter(|state| state.waits_for_person());
            push_in(select.push("CASE WHEN r.state"), waiting.map(|state| state.as_str()));
            push_in(select.push(" OR w.id"), &filter.held);
            select.push(" THEN 0 WHEN r.final = 0 THEN 1 ELSE 2 END").push(way).push(", ");
            // In ascending order, the most recent change breaks ties first.
            select.push(LATEST_CHANGE).push(if descending { ", " } else { " DESC, " });
        }
    }
    let way = if order == WorkspaceOrder::Name { way } else { "" };
    select.push(format_args!("w.name{way}, w.seq{way}"));
    select.push(" LIMIT ").push_bind(page.limit()).push(" OFFSET ").push_bind(page.offset());
    let rows = select.fetch_all(db).await?;
    let ids: Vec<WorkspaceId> = all(&rows, |row| Record::new(row)?.parse("id"))?;
    let found = by_ids(db, &ids).await?.into_iter().map(|workspace| (workspace.id, workspace));
    let mut found: HashMap<_, _> = found.collect();
    let items = ids.iter().filter_map(|id| found.remove(id)).collect();
    Ok(Page { items, total: total.unsigned_abs() })
}

fn push_conditions(sql: &mut Statement, filter: &WorkspaceFilter, by_run: bool) {
    if by_run {
        sql.push(" LEFT JOIN runs r ON r.id = w.current_run");
    }
    sql.push(" WHERE (w.removed_at IS NULL OR w.resources IS NOT NULL)");
    push_visible(sql, &filter.visible, " AND ", "w.id");
    if let Some(projects) = &filter.projects {
        push_in(sql.push(" AND w.project"), projects);
    }
    for (key, value) in &filter.tags {
        sql.push(" AND EXISTS (SELECT 1 FROM tags t WHERE t.owner = w.id AND t.key = ")
            .push_bind(key.clone());
        if let Some(value) = value {
            sql.push(" AND t.value = ").push_bind(value.clone());
        }
        sql.push(")");
    }
    if !filter.without_tags.is_empty() {
        sql.push(" AND NOT EXISTS (SELECT 1 FROM tags t WHERE t.owner = w.id AND t.key");
        push_in(sql, &filter.without_tags);
        sql.push(")");
    }
    for name in &filter.names {
        let (pattern, exact) = match name {
            NamePattern::Contains(text) => (format!("%{}%", literal(&text.to_lowercase())), false),
            NamePattern::StartsWith(text) => (format!("{}%", literal(&text.to_lowercase())), false),
            NamePattern::EndsWith(text) => (format!("%{}", literal(&text.to_lowercase())), false),
            NamePattern::Is(text) => (text.to_lowercase(), true),
        };
        sql.push(" AND lower(w.name) ").push(if exact { "= " } else { "LIKE " }).push_bind(pattern);
        if !exact {
            sql.push(r" ESCAPE '\'");
        }
    }
    if let Some(states) = &filter.states {
        push_in(sql.push(" AND (r.state"), states.iter().map(|state| state.as_str()));
        // An empty list is written as `(NULL)`, and its negation would match no row.
        if let Some(matches) = filter.matches_held.filter(|_| !filter.held.is_empty()) {
            push_in(sql.push(if matches { " OR w.id" } else { " AND NOT w.id" }), &filter.held);
        }
        sql.push(")");
    }
}

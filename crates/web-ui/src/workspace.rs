//! A workspace's runs and variables.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use client::Run;
use jiff::Timestamp;

use wire::{Variable, VariableSet};

use crate::layout::{Layout, page};
use crate::parts::PageLinks;
use crate::problem::{Result, unless_hidden};
use crate::run_filter::RunQuery;
use crate::session::CurrentUser;
use crate::stages::{Phase, spans};
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

/// The number of runs per page.
const PAGE_SIZE: u32 = 25;

/// One run's bar in the duration chart.
struct Bar {
    run: String,
    title: String,
    tone: &'static str,
    x: usize,
    /// The stacked segments, from bottom to top.
    pieces: Vec<Segment>,
}

struct Segment {
    class: &'static str,
    y: u64,
    height: u64,
}

#[derive(Template)]
#[template(path = "workspace.html")]
struct WorkspacePage {
    layout: Layout,
    head: WorkspaceHeader,
    /// The unfinished runs, in queue order.
    queue: Vec<Run>,
    history: Vec<Run>,
    bars: Vec<Bar>,
    pages: PageLinks,
    query: RunQuery,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Query(query): Query<RunQuery>,
) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "runs").await?;
    let filter = query.criteria(Some(&head.workspace.id));
    let found = client.runs(&filter, query.page_number(), PAGE_SIZE).await?;
    let pages = PageLinks::of(&found, |page| {
        format!("{}/runs?{}", path.address(), query.for_page(page, &query.sort))
    });
    let (mut history, mut queue): (Vec<_>, Vec<_>) = found.items.into_iter().partition(Run::is_final);
    queue.reverse();
    let bars = bars(&history, Timestamp::now());
    query.sort(&mut history);
    page(&WorkspacePage { layout, head, queue, history, bars, pages, query })
}

/// The height of the chart, in pixels.
const HEIGHT: u64 = 56;

/// Builds the duration chart, newest run last. Waiting for a user can dwarf the other phases, so it is capped at the
/// longest execution time.
fn bars(history: &[Run], now: Timestamp) -> Vec<Bar> {
    let spans: Vec<_> = history.iter().rev().map(|run| (run, spans(run, now))).collect();
    let of_work = |all: &[crate::stages::Span]| -> u128 {
        all.iter().filter(|span| span.part.is_work()).map(|span| span.took.as_millis()).sum()
    };
    let longest = spans.iter().map(|(_, all)| of_work(all)).max().unwrap_or(0).max(1);
    let shown = |span: &crate::stages::Span| match span.part {
        Phase::Queued | Phase::ApplyQueued => 0,
        Phase::Waiting => span.took.as_millis().min(longest),
        _ => span.took.as_millis(),
    };
    let highest = spans.iter().map(|(_, all)| all.iter().map(shown).sum::<u128>()).max().unwrap_or(0).max(1);
    let bar = |(index, (run, all)): (usize, &(&Run, Vec<crate::stages::Span>))| {
        let mut top = HEIGHT;
        let mut pieces = Vec::new();
        for span in all {
            let height = u64::try_from(shown(span) * u128::from(HEIGHT) / highest).unwrap_or(HEIGHT);
            if height > 0 {
                top = top.saturating_sub(height);
                pieces.push(Segment { class: span.part.class(), y: top, height });
            }
        }
        let parts: Vec<_> = all.iter().map(|span| format!("{} {}", span.part.name(), span.took())).collect();
        Bar {
            run: run.id.clone(),
            title: format!("{}: {}. {}", run.label(), run.title(), parts.join(", ")),
            tone: crate::parts::tone(run.tone()),
            x: index * 14,
            pieces,
        }
    };
    spans.iter().enumerate().map(bar).collect()
}

#[derive(Template)]
#[template(path = "variables.html")]
struct VariablesPage {
    layout: Layout,
    head: WorkspaceHeader,
    /// `None` if the user may not read variables.
    variables: Option<Vec<Variable>>,
    sets: Vec<VariableSet>,
    effective: Vec<wire::EffectiveVariable>,
    address: String,
    can_edit: bool,
}

pub(crate) async fn variables(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "variables").await?;
    let variables = unless_hidden(client.variables(&head.workspace.id).await)?;
    let sets = unless_hidden(client.variable_sets_of(&head.workspace.id).await)?.unwrap_or_default();
    let effective =
        unless_hidden(client.effective_variables(&head.workspace.id).await)?.unwrap_or_default().variables;
    let (address, can_edit) = (path.address(), head.workspace.permissions.can_update_variable);
    page(&VariablesPage { layout, head, variables, sets, effective, address, can_edit })
}

//! `signalbox run list`.

use client::{Run, RunFilter, RunSearch};
use jiff::Timestamp;
use lifecycle::wire::STOCK_MESSAGES;
use serde_json::json;

use super::super::args::ListArgs;
use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::json_output::RunJson;
use super::super::paint::{self, Paint};
use super::super::table::{Cell, Table};
use super::super::{names, terminal, time};

/// The API's maximum page size.
const PAGE_SIZE: usize = 100;

pub(super) async fn run(args: &ListArgs, context: &Context) -> Result<Exit, Failure> {
    let (mut runs, more) = find(args, context).await?;
    if let Some(sort) = args.sort {
        runs.sort_by(|one, other| {
            let [one, other] =
                [one, other].map(|run| (run.workspace_name.as_deref().unwrap_or_default(), Some(run)));
            sort.compare(one, other)
        });
    }
    let output = context.output;
    if output.json {
        let shapes: Vec<_> = runs.iter().map(RunJson::new).collect();
        output.document(&json!({ "runs": shapes, "has_more": more }), false)?;
    } else if runs.is_empty() {
        output.note(match args.state.is_empty() {
            _ if args.search() != RunSearch::default() => "no runs match",
            true => "no runs yet",
            false => "no runs in that state",
        });
    } else {
        output.print(&text(&runs, Timestamp::now(), output.width, output.paint))?;
        if more {
            let twice = args.limit().saturating_mul(2);
            output.note(&format!("there are more: -n {twice} shows some of them"));
        }
    }
    Ok(Exit::Success)
}

/// The runs, and whether there are more.
async fn find(args: &ListArgs, context: &Context) -> Result<(Vec<Run>, bool), Failure> {
    let workspace_id = match args.workspace() {
        // An unknown workspace is an error, not an empty list.
        Some(name) => Some(names::workspace(name, context).await?.resource.id),
        None => None,
    };
    let mut statuses: Vec<String> =
        args.state.iter().flat_map(|state| state.statuses()).map(str::to_owned).collect();
    statuses.sort_unstable();
    statuses.dedup();
    let filter = RunFilter { workspace_id, statuses, search: args.search() };
    // Page numbers depend on the page size, so it must stay constant.
    let limit = args.limit();
    let size = limit.min(PAGE_SIZE);
    let mut runs = Vec::new();
    let mut next = Some(1);
    while let Some(number) = next.filter(|_| runs.len() < limit) {
        let page = context.client.runs(&filter, number, u32::try_from(size).unwrap_or(u32::MAX)).await?;
        next = page.next_page().filter(|next| *next > number);
        let wanted = |run: &Run| args.state.is_empty() || args.state.iter().any(|state| state.matches(run));
        runs.extend(page.items.into_iter().filter(wanted));
    }
    let more = runs.len() > limit || next.is_some();
    runs.truncate(limit);
    Ok((runs, more))
}

fn text(runs: &[Run], now: Timestamp, width: Option<usize>, paint: Paint) -> String {
    let mut table = Table::new(["RUN", "WORKSPACE", "STATE", "PLAN", "QUEUED", "BY", "MESSAGE"]);
    let mut waiting = String::new();
    for run in runs {
        if let Some(sentence) = run.wait_sentence() {
            waiting += &format!("{}: {}\n", terminal::line(&run.id), terminal::line(&sentence));
        }
        table.row([
            terminal::line(&run.id).into(),
            terminal::line(run.workspace_name.as_deref().unwrap_or_default()).into(),
            Cell::styled(terminal::line(run.label()), paint::state(run)),
            Cell::counts(run.plan_counts()),
            time::ago(run.created_at, now).into(),
            terminal::line(run.initiator()).into(),
            terminal::line(&if STOCK_MESSAGES.contains(&&*run.message) || run.message.is_empty() {
                String::new()
            } else {
                run.title()
            })
            .into(),
        ]);
    }
    let table = table.render(width, paint);
    if waiting.is_empty() { table } else { format!("{table}\n{waiting}") }
}

#[cfg(test)]
mod tests {
    use lifecycle::State;

    use super::*;
    use crate::sample;

    #[test]
    fn wait_reasons_follow_table() {
        let run = sample::run(State::Pending, |run| run.signalbox.waits_for = Some("run-2 to end".into()));
        let listed = text(&[run], "2026-01-01T00:03:00Z".parse().unwrap(), None, Paint::new(false));
        assert!(listed.ends_with("why\n\nrun-1: The plan is about to start.\n"), "{listed}");
    }

    #[test]
    fn list_prints_one_line_per_run() {
        let run = sample::run(State::Pending, |run| run.message = format!("{}\nmore", "x".repeat(75)));
        let now = "2026-01-01T00:03:00Z".parse().unwrap();
        let shown = |width| text(std::slice::from_ref(&run), now, width, Paint::new(false));
        // The title is truncated only on a terminal.
        for (width, message) in [(None, "x".repeat(75)), (Some(66), format!("{}…", "x".repeat(11)))] {
            let expected = format!(
                "RUN    WORKSPACE     STATE    PLAN  QUEUED  BY        MESSAGE\n\
                 run-1  network-prod  Pending        3m ago  operator  {message}\n"
            );
            assert_eq!(shown(width), expected);
        }
    }
}

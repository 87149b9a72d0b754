//! `signalbox status`.

use std::fmt::Write as _;

use jiff::Timestamp;
use wire::{Overview, OverviewItem, StatusSummary, Turn};

use super::context::Context;
use super::failure::Failure;
use super::json_output::SnakeCase;
use super::paint::{self, Paint};
use super::terminal::line;

pub(crate) async fn run(all: bool, Context { client, output }: &Context) -> Result<(), Failure> {
    let overview = client.overview(all).await?;
    if output.json {
        return output.document(&SnakeCase(&overview), false);
    }
    output.print(&render(client.organization().await?, &overview, Timestamp::now(), output.paint))
}

fn render(organization: &str, overview: &Overview, now: Timestamp, paint: Paint) -> String {
    let workspaces = text::count(usize::try_from(overview.workspaces).unwrap_or(usize::MAX), "workspace");
    let mut text = format!("{}: {workspaces}, {}\n", line(organization), overview.capacity());
    if overview.for_you.total == 0 {
        text += "\nNothing waits for you.\n";
    }
    for (heading, list) in overview.parts().into_iter().filter(|(_, list)| list.total > 0) {
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, heading));
        text.extend(list.items.iter().map(|item| describe(item, now, paint)));
        if list.total > list.items.len() {
            let _ = writeln!(text, "  and {} more: signalbox status --all", list.total - list.items.len());
        }
    }
    text
}

fn describe(item: &OverviewItem, now: Timestamp, paint: Paint) -> String {
    let style = match item.turn {
        Turn::You | Turn::Others => paint::ATTENTION,
        Turn::Problem => paint::BAD,
        Turn::Done => paint::GOOD,
        Turn::Daemon => paint::ACTIVE,
    };
    let facts = [
        Some(item.place()),
        item.counts.map(|counts| counts.to_string()),
        (item.runs > 1).then(|| format!("{} of {} done", item.runs_done, item.runs)),
        Some(item.cause.clone()).filter(|cause| !cause.is_empty()),
        item.since.map(|since| text::time::ago(since, now)),
    ];
    let mut lines = vec![
        format!("{}  {}", paint.with(style, &line(&item.status)), line(&item.title)),
        paint.with(paint::FAINT, &line(&Vec::from_iter(facts.into_iter().flatten()).join(" · "))),
    ];
    lines.extend((!item.detail.is_empty()).then(|| line(&item.detail)));
    lines.extend(command(item).filter(|_| item.turn != Turn::Done).map(|command| line(&command)));
    format!("  {}\n", lines.join("\n    "))
}

/// The command that shows an item.
fn command(item: &OverviewItem) -> Option<String> {
    match (&item.run, &item.change, &item.workspaces[..]) {
        (.., [only]) if item.is_drift => Some(format!("signalbox drift show {only}")),
        _ if item.is_drift && item.status == StatusSummary::Drifted.label() => {
            Some("signalbox change show drifted".to_owned())
        }
        (Some(run), ..) => Some(format!("signalbox run show {run}")),
        (None, Some(change), _) => Some(format!("signalbox change show {change}")),
        (None, None, [first, ..]) => Some(format!("signalbox workspace show {first}")),
        (None, None, []) => None,
    }
}

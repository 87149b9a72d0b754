//! Prints changes and their grouped plans.

use client::{PlanFingerprint, Tone};
use jiff::Timestamp;
use lifecycle::catalog::ClearedBy;
use review::group::{Group, GroupStep};
use review::{Seen, StepKind};
use wire::{ChangeReview, ChangeSummary};

use crate::cli::context::Context;
use crate::cli::failure::{Exit, Failure};
use crate::cli::json_output::snake_case;
use crate::cli::output::Output;
use crate::cli::paint::{self, Paint};
use crate::cli::review::side;
use crate::cli::table::{Cell, Table};
use crate::cli::terminal::line;

pub(super) async fn list(limit: u32, Context { client, output }: &Context) -> Result<Exit, Failure> {
    let found = client.list_changes(1, limit).await?;
    if output.json {
        output.document(&snake_case(&found), false)?;
    } else if found.changes.is_empty() {
        output.note("no changes yet");
    } else {
        let mut table = Table::new(["CHANGE", "RUNS", "STARTED BY", "QUEUED", "MESSAGE"]);
        for change in &found.changes {
            let queued = text::time::ago(change.created_at, Timestamp::now());
            table.row(
                [&change.id, &tally(change), &change.origin(), &queued, &change.title]
                    .map(|text| line(text).into()),
            );
        }
        output.print(&table.render(output.width, output.paint))?;
    }
    Ok(Exit::Success)
}

fn tally(change: &ChangeSummary) -> String {
    change.states.iter().map(|count| format!("{} {}", count.runs, count.name)).collect::<Vec<_>>().join(", ")
}

pub(super) fn print(change: &ChangeReview, is_followed: bool, output: Output) -> Result<(), Failure> {
    let shown = PlanFingerprint::of(&change.runs);
    if output.json {
        let mut document = snake_case(change);
        document["shown"] = shown.to_string().into();
        return output.document(&document, is_followed);
    }
    output.print(&text(change, output.paint))?;
    if change.runs.iter().any(|run| run.can_confirm) {
        output.note(&format!(
            "\nconfirm these plans with: signalbox change confirm {} --shown {shown}",
            line(&change.summary.id)
        ));
    }
    if change.runs.iter().any(|run| run.can_confirm && run.needs_explicit_selection()) {
        output.note("each plan that is destructive or has warnings also needs --include WORKSPACE");
    }
    // The first stopped run is the one to act on.
    let mut waits = change
        .runs
        .iter()
        .filter_map(|run| Some((run, run.wait_reasons.first().filter(|_| run.waits_for.is_some())?)));
    if let Some((run, wait)) = waits.find(|(_, wait)| wait.cleared_by != ClearedBy::Daemon.as_str()) {
        output.note(&line(&format!("{}: {}", run.workspace, wait.remedy)));
    }
    Ok(())
}

pub(crate) fn text(change: &ChangeReview, paint: Paint) -> String {
    let summary = &change.summary;
    let mut lines = vec![
        paint.with(paint::HEADING, &line(&summary.title)),
        line(&format!("{}, {}: {}", summary.id, summary.origin(), tally(summary))),
        String::new(),
    ];
    for group in &change.groups {
        let (style, label) =
            if group.destructive { (paint::BAD, "Destructive: ") } else { (paint::HEADING, "") };
        lines.push(paint.with(style, &format!("{label}{}", line(&group.summary))));
        lines.push(format!("  {}", line(&change.names(&group.plans))));
        lines.extend(group.steps.iter().flat_map(|step| step_lines(change, group, step, paint)));
        lines.push(String::new());
    }
    let mut table = Table::new(["WORKSPACE", "STATE", "PLAN", "RUN", "NOTES"]);
    for run in &change.runs {
        let after = (!run.depends_on.is_empty()).then(|| format!("after {}", run.depends_on.join(", ")));
        let wait = run.waits_for.as_ref().map(|what| format!("waits for {what}"));
        let notes: Vec<_> =
            run.remarks().into_iter().chain(wait.as_deref()).chain(after.as_deref()).collect();
        table.row([
            line(&run.workspace).into(),
            Cell::styled(line(run.state_label()), paint::tone(Tone::of(&run.state))),
            Cell::counts(run.counts),
            line(&run.id).into(),
            line(&notes.join("; ")).into(),
        ]);
    }
    // Warnings must not be cut off.
    lines.push(table.render(None, paint));
    lines.join("\n")
}

fn step_lines(
    change: &ChangeReview,
    group: &Group,
    GroupStep { step, values }: &GroupStep,
    paint: Paint,
) -> Vec<String> {
    let style =
        if step.kind == StepKind::Resource { crate::cli::review::style(&step.action) } else { paint::FAINT };
    let aside = |style, text: &str| {
        if text.is_empty() {
            String::new()
        } else {
            format!("  {}", paint.with(style, &format!("({})", line(text))))
        }
    };
    let mark = paint.with(style, &format!("{:>3}", step.action.mark()));
    let mut lines = vec![format!("  {mark} {}{}", line(&step.phrase(true)), aside(paint::FAINT, &step.note))];
    for value in values {
        let sides = match (&value.change.before, &value.change.after) {
            (Seen::Unset, after) => side(after),
            (before, after) => format!("{} -> {}", side(before), side(after)),
        };
        let scope = aside(paint::ATTENTION, &change.scope(group, value).unwrap_or_default());
        lines.push(format!("        {}{scope}", text::escaped(&format!("{}: {sides}", value.change.path))));
    }
    lines
}

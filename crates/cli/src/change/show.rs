//! Prints changes and their grouped plans.

use client::PlanFingerprint;
use jiff::Timestamp;
use wire::{ChangeCause, ChangeReview, ChangeRun, ChangeSummary, Offer, Turn};

use super::errors;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::json_output::snake_case;
use crate::names::DRIFTED;
use crate::next_steps::override_command;
use crate::output::Output;
use crate::paint::{self, Paint};
use crate::review::{self, View};
use crate::table::{Cell, Table};
use crate::terminal::line;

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
    let counts = change.states.iter().map(|count| format!("{} {}", count.runs, count.name));
    let undone = change.undone.as_ref().map(|undone| format!("undone by {}", undone.by));
    Vec::from_iter(counts.chain(undone)).join(", ")
}

/// Fetches the change with its edits, and for JSON also with its groups.
pub async fn fetch(id: &str, view: &View, context: &Context) -> Result<ChangeReview, Failure> {
    Ok(context.client.change_with_edits(id, &view.filter, context.output.json).await?)
}

pub(crate) fn print(
    change: &ChangeReview,
    view: &View,
    is_followed: bool,
    output: Output,
) -> Result<(), Failure> {
    // A token confirms whole plans, so a filtered change gets none.
    let shown = view.filter.is_empty().then(|| PlanFingerprint::of(&change.runs).to_string());
    if output.json {
        let mut document = snake_case(change);
        document["shown"] = shown.into();
        let locate = |run: &ChangeRun, file: &str| {
            errors::in_repository(run.errors.as_ref()?.directory.as_ref()?, file)
        };
        document["errors"] = serde_json::json!(errors::of(change, locate));
        return output.document(&document, is_followed);
    }
    if change.runs.is_empty() {
        output.note(&format!("no workspace has a {} run", line(&change.summary.id)));
        return Ok(());
    }
    output.print(&text(change, view, output.paint))?;
    let Some(shown) = shown else {
        output.note("\nthis is a part of the change; show it without --resource and --action to confirm it");
        return Ok(());
    };
    if let Some(step) = change.next_step().filter(|step| !step.offer.is_some_and(Offer::confirms)) {
        output.note(&format!("\n{}", line(&step.with_notes())));
    }
    let is_stopped = |run: &&ChangeRun| run.has_failed() || run.standing.next_step.turn == Turn::Problem;
    let can_retry = !change.runs_to_retry().is_empty()
        && (!change.summary.is_change() || change.runs.iter().any(ChangeRun::has_failed));
    // The table has the error of a failed run.
    if let Some(run) = change.runs.iter().find(is_stopped).filter(|_| !can_retry) {
        output.note(&line(&format!("look at {} with: signalbox run show {}", run.workspace, run.id)));
    }
    let is_behind_plan = |run: &&ChangeRun| {
        run.standing.next_step.turn == Turn::Others && run.standing.next_step.other_run.is_some()
    };
    if let Some((run, wait)) =
        change.runs.iter().find(is_behind_plan).and_then(|run| Some((run, run.wait_reasons.first()?)))
    {
        output.note(&line(&format!("{} waits for {}. {}", run.workspace, wait.message, wait.remedy)));
    }
    if let Some(run) = change.runs.iter().find(|run| run.policy_override.is_some()) {
        let command = override_command(&run.id, lifecycle::obstacle::POLICY_FAILED);
        output.note(&line(&format!("override it in {} with: {command}", run.workspace)));
    }
    if change.summary.id == DRIFTED {
        output.note("\nplan a correction with: signalbox run start drifted");
    }
    if can_retry && change.summary.cause != ChangeCause::WorkingTree {
        output.note(&format!(
            "push a fix, or try again with: signalbox change retry {}",
            line(&change.summary.id)
        ));
    }
    if change.runs.iter().any(|run| run.can_confirm) {
        output.note(&format!(
            "\nconfirm these plans with: signalbox change confirm {} --shown {shown}",
            line(&change.summary.id)
        ));
    }
    if change.runs.iter().any(|run| run.can_confirm && run.needs_explicit_selection()) {
        output.note("each plan that is destructive or has warnings also needs --include WORKSPACE");
    }
    Ok(())
}

/// Renders a change.
pub fn text(change: &ChangeReview, view: &View, paint: Paint) -> String {
    let summary = &change.summary;
    let mut lines = vec![
        paint.with(paint::HEADING, &line(&lifecycle::wire::title(&summary.title, &summary.created_by))),
        line(&format!("{}, {}: {}", summary.id, summary.origin(), tally(summary))),
        String::new(),
    ];
    lines.extend(
        change.edits.iter().flat_map(|edits| review::edits(edits, &change.workspaces(), view, paint)),
    );
    lines.extend(review::checks(&change.checks, &change.workspaces(), view, paint));
    let mut shared = change.errors();
    shared.retain(|(_, runs)| runs.len() > 1);
    for (error, runs) in &shared {
        let names = Vec::from_iter(runs.iter().map(|run| run.workspace.as_str()));
        lines.push(paint.with(paint::HEADING, &format!("{} workspaces have the same error", runs.len())));
        lines.extend([format!("  {}", line(&names.join(", "))), format!("  {}", line(error)), String::new()]);
    }
    let mut table = Table::new(["WORKSPACE", "STATE", "PLAN", "RUN", "NOTES"]);
    for run in &change.runs {
        let after = (!run.depends_on.is_empty()).then(|| format!("after {}", run.depends_on.join(", ")));
        let wait = run.wait_sentence();
        let own = run.remarks().into_iter().filter(|remark| shared.iter().all(|(error, _)| error != remark));
        let ignored = (!run.ignored.is_empty())
            .then(|| format!("ignores {}", text::some_listed(&run.ignored, 3, "and")));
        let notes: Vec<_> =
            own.chain(wait.as_deref().or(after.as_deref())).chain(ignored.as_deref()).collect();
        table.row([
            line(&run.workspace).into(),
            Cell::styled(line(&run.standing.label), paint::tone(run.standing.tone)),
            Cell::counts(run.counts),
            line(&run.id).into(),
            line(&notes.join("; ")).into(),
        ]);
    }
    // Warnings must not be cut off.
    lines.push(table.render(None, paint));
    lines.join("\n")
}

//! `signalbox change retry`, `cancel` and `undo`.

use std::collections::{BTreeMap, HashSet};

use serde_json::json;
use wire::{ChangeRun, DecisionResult};

use super::decide::{self, check_patterns, matches};
use super::follow;
use crate::args::change::{DecisionArgs, FollowArgs};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::json_output::snake_case;
use crate::output::Output;
use crate::review::View;
use crate::terminal::line;

/// The most workspaces that are named beside one message.
const MAX_NAMED: usize = 20;

pub(super) async fn retry(
    id: &str,
    only: &[String],
    args: FollowArgs,
    context: &Context,
) -> Result<Exit, Failure> {
    let Context { client, output } = context;
    let change = client.change(id, false).await?;
    check_patterns(&change, only)?;
    let failed = Vec::from_iter(change.runs_to_retry().into_iter().filter(|run| matches(run, only)));
    if let Some(undone) = &change.summary.undone {
        return Err(Failure::refused(
            format!("{} has undone this change, so it is not retried", line(&undone.by)),
            "push a revert or a fix, or use `signalbox run start`",
        ));
    }
    if failed.is_empty() {
        return Err(Failure::refused(
            "there is no failed or stopped run to retry",
            format!("see the runs with: signalbox change show {}", line(id)),
        ));
    }
    let results = client.retry_change(id, &Vec::from_iter(failed.iter().map(|run| run.select()))).await?;
    let queued = HashSet::from_iter(results.iter().filter_map(|result| result.queued.clone()));
    // The retries no longer belong to `failed`.
    let reviewed = if change.summary.is_change() { id } else { "waiting" };
    if output.json {
        let shape = |(run, result): (&&ChangeRun, &wire::RetryResult)| json!({ "id": run.id, "workspace": run.workspace, "queued": result.queued, "error": result.error });
        output.document(
            &json!({ "change": id, "results": Vec::from_iter(failed.iter().zip(&results).map(shape)) }),
            args.follow,
        )?;
    } else {
        let outcome = |error: &Option<String>| {
            error.as_ref().map_or("retried".to_owned(), |error| format!("not retried: {error}"))
        };
        print_outcomes(
            failed.iter().zip(&results).map(|(run, result)| (*run, outcome(&result.error))),
            *output,
        )?;
    }
    let exit = match (queued.is_empty(), args.follow) {
        (true, _) => Exit::Errored,
        (false, true) if change.summary.is_change() => {
            follow::and_show(id, args.logs, &View::default(), context).await?
        }
        (false, true) => follow::until_runs_settle(&queued, args.logs, context).await?,
        (false, false) => Exit::Success,
    };
    let is_shown = args.follow && (change.summary.is_change() || exit == Exit::Errored);
    if !queued.is_empty() && !output.json && !is_shown {
        let follows = if change.summary.is_change() { " --follow" } else { "" };
        output.note(&format!("review the new plans with: signalbox change show {}{follows}", line(reviewed)));
    }
    Ok(if queued.len() < failed.len() { Exit::Errored } else { exit })
}

pub(super) async fn cancel(id: &str, args: &DecisionArgs, context: &Context) -> Result<Exit, Failure> {
    let Context { client, output } = context;
    let change = client.change(id, false).await?;
    check_patterns(&change, &args.only)?;
    let selected =
        Vec::from_iter(change.runs.iter().filter(|run| run.is_stoppable() && matches(run, &args.only)));
    if selected.is_empty() {
        let help = match change.summary.is_change() {
            true => format!("to take back what it has applied, use: signalbox change undo {}", line(id)),
            false => "`signalbox status` shows what is running".to_owned(),
        };
        return Err(Failure::refused("there is no run to stop", help));
    }
    if !decide::is_approved(&change, "Stop", &selected, args.yes, *output)? {
        return Ok(Exit::Declined);
    }
    let runs = Vec::from_iter(selected.iter().map(|run| run.select()));
    let results =
        client.decide_change(id, client::Decision::Cancel, &runs, args.comment.as_deref(), |_| ()).await?;
    let pairs = selected.iter().copied().zip(&results);
    if output.json {
        let shapes = pairs
            .map(|(run, result)| json!({ "id": run.id, "workspace": run.workspace, "error": result.error }));
        output.document(&json!({ "change": id, "results": Vec::from_iter(shapes) }), false)?;
    } else {
        print_outcomes(pairs.map(|(run, result)| (run, stop_outcome(run, result))), *output)?;
    }
    Ok(if results.iter().all(|result| result.error.is_none()) { Exit::Success } else { Exit::Errored })
}

fn stop_outcome(run: &ChangeRun, result: &DecisionResult) -> String {
    match (&result.error, run.state.known()) {
        (Some(error), _) => return format!("not stopped: {error}"),
        (None, Some(state)) if state.is_final() => "had ended; later plans now need a new confirmation",
        (None, Some(state)) if lifecycle::queue::is_applying(state) => {
            "cancel requested; what it has applied so far stays"
        }
        (None, _) => "stopped",
    }
    .to_owned()
}

pub(super) async fn undo(
    id: &str,
    only: &[String],
    args: FollowArgs,
    context: &Context,
) -> Result<Exit, Failure> {
    let Context { client, output } = context;
    let mut workspaces = None;
    if !only.is_empty() {
        let change = client.change(id, false).await?;
        check_patterns(&change, only)?;
        workspaces = Some(
            change.runs.iter().filter(|run| matches(run, only)).map(|run| run.workspace.clone()).collect(),
        );
    }
    let undo = client.undo(id, workspaces).await?;
    if output.json {
        output.document(&snake_case(&undo), args.follow)?;
    } else {
        for (names, description) in undo.grouped() {
            output.print(
                &(line(&format!("{}: {description}", text::some_listed(&names, MAX_NAMED, "and"))) + "\n"),
            )?;
        }
    }
    let Some(change) = &undo.change else {
        let help = format!("see its runs with: signalbox change show {}", line(id));
        let message = match undo.steps.iter().find_map(|step| step.error.as_deref()) {
            Some(error) => format!("no run was queued: {}", line(error)),
            None => "no workspace can go back to earlier code, so no run was queued".to_owned(),
        };
        return Err(Failure::refused(message, help));
    };
    if !output.json {
        let queued = undo.steps.iter().filter(|step| step.queued.is_some()).count();
        output.print(&format!("{}: queued {}\n", line(change), text::count(queued, "run")))?;
    }
    let exit = if args.follow {
        follow::and_show(change, args.logs, &View::default(), context).await?
    } else {
        if !output.json {
            output.note(&format!(
                "an undo pauses auto-apply, and nothing is applied yet; review it with: signalbox change show {} --follow",
                line(change)
            ));
        }
        Exit::Success
    };
    Ok(if undo.steps.iter().any(|step| step.error.is_some()) { Exit::Errored } else { exit })
}

/// Prints each distinct outcome once, after its workspaces.
fn print_outcomes<'r>(
    outcomes: impl Iterator<Item = (&'r ChangeRun, String)>,
    output: Output,
) -> Result<(), Failure> {
    let mut grouped = BTreeMap::<_, Vec<_>>::new();
    outcomes.for_each(|(run, outcome)| grouped.entry(outcome).or_default().push(run.workspace.clone()));
    grouped.into_iter().try_for_each(|(outcome, names)| {
        output.print(&(line(&format!("{}: {outcome}", text::some_listed(&names, MAX_NAMED, "and"))) + "\n"))
    })
}

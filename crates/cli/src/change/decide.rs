//! Selects runs of a change, and confirms or discards them.

use std::collections::{HashMap, HashSet};

use client::{Decision, PlanFingerprint};
use lifecycle::State;
use serde_json::json;
use wire::{ChangeReview, ChangeRun};

use super::show;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::review::View;
use crate::terminal;

/// A larger selection shows its progress.
const MAX_SILENT: usize = 100;

/// Selects the plans that `change confirm` applies.
pub fn plans_to_confirm<'c>(
    change: &'c ChangeReview,
    only: &[String],
    include: &[String],
    shown: Option<PlanFingerprint>,
    output: Output,
) -> Result<Vec<&'c ChangeRun>, Failure> {
    let help = format!("review it with: signalbox change show {}", terminal::line(&change.summary.id));
    let waiting = shown.unwrap_or_else(|| PlanFingerprint::of(&change.runs)).find(&change.runs);
    let mut waiting = waiting.ok_or_else(|| {
        Failure::refused("a plan has changed or was decided since it was shown; nothing was confirmed", &help)
    })?;
    // `--only 'dev-*' --include '*'` must not reach production.
    let includes = |pattern: &String, run: &ChangeRun| {
        *pattern == run.workspace || matches(run, only) && text::matches_wildcard(pattern, &run.workspace)
    };
    if let Some(pattern) = include.iter().find(|pattern| !waiting.iter().any(|run| includes(pattern, run))) {
        return Err(Failure::usage(
            format!("--include {pattern} matches no workspace whose plan you can confirm"),
            help,
        ));
    }
    check_patterns(change, only)?;
    waiting.retain(|run| {
        include.iter().any(|pattern| includes(pattern, run))
            || matches(run, only) && !run.needs_explicit_selection()
    });
    for run in left_out(change, only, &waiting) {
        let name = &run.workspace;
        let why = match run.warnings.first() {
            _ if run.standing.is_confirmed => "it is confirmed already".to_owned(),
            _ if !run.can_confirm => {
                let wait = run.waits_for.as_ref().map(|what| format!("; it waits for {what}"));
                format!("you cannot confirm it ({}){}", run.standing.label, wait.unwrap_or_default())
            }
            Some(warning) => format!("{warning}; add --include {name}"),
            None if run.destructive => format!("it is destructive; add --include {name}"),
            None => "it was not shown".to_owned(),
        };
        output.note(&terminal::line(&format!("{name}: left out, because {why}")));
    }
    match change.runs.iter().any(|run| !run.standing.token.is_empty() && matches(run, only)) {
        _ if !waiting.is_empty() => Ok(waiting),
        true => Err(Failure::refused("no plan is selected", help)),
        false => Err(Failure::refused("no plan is selected, because none waits for a confirmation", help)),
    }
}

/// Selects every unfinished run, so that the daemon reports each one that it cannot discard, and the finished ones whose code a
/// later run could still apply. The runs that wait for others come first, so that none starts in between.
pub(super) fn runs_to_discard<'c>(
    change: &'c ChangeReview,
    only: &[String],
) -> Result<Vec<&'c ChangeRun>, Failure> {
    check_patterns(change, only)?;
    let runs: Vec<_> =
        change.runs.iter().rev().filter(|run| run.is_stoppable() && matches(run, only)).collect();
    if runs.is_empty() {
        return Err(Failure::refused(
            "there is no run that you can discard",
            remedy_for_undiscarded(change, &runs),
        ));
    }
    Ok(runs)
}

fn is_unfinished(run: &ChangeRun) -> bool {
    run.state.known().is_none_or(|state| !state.is_final())
}

/// What to do about runs that could not be discarded.
pub(super) fn remedy_for_undiscarded(change: &ChangeReview, runs: &[&ChangeRun]) -> String {
    let is_cancelable = |state| lifecycle::wire::actions(state, false).is_cancelable;
    match runs.iter().any(|run| run.state.known().is_none_or(is_cancelable)) {
        true => format!(
            "stop the runs in progress with: signalbox change cancel {}",
            terminal::line(&change.summary.id)
        ),
        false => format!("see its runs with: signalbox change show {}", terminal::line(&change.summary.id)),
    }
}

pub(super) fn matches(run: &ChangeRun, patterns: &[String]) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| text::matches_wildcard(pattern, &run.workspace))
}

pub(super) fn check_patterns(change: &ChangeReview, patterns: &[String]) -> Result<(), Failure> {
    match patterns.chunks(1).find(|pattern| !change.runs.iter().any(|run| matches(run, pattern))) {
        Some(pattern) => Err(Failure::usage(
            format!("--only {} matches no workspace of the change", pattern[0]),
            "`*` matches any text",
        )),
        None => Ok(()),
    }
}

/// Shows the change, and prompts unless `yes` is set.
pub(super) fn is_approved(
    change: &ChangeReview,
    verb: &str,
    selected: &[&ChangeRun],
    yes: bool,
    output: Output,
) -> Result<bool, Failure> {
    if !yes && !output.can_prompt {
        return Err(Failure::usage(
            "there is no terminal for the prompt",
            "add --yes, or use the command that `signalbox change show` prints",
        ));
    }
    if !output.json {
        output.note(&show::text(change, &View::default(), output.notes));
    }
    let names: Vec<_> = selected.iter().map(|run| run.workspace.as_str()).collect();
    let question =
        format!("{verb} {} ({})?", text::count(names.len(), "run"), terminal::line(&names.join(", ")));
    Ok(yes || output.confirm(&question)?)
}

/// The waiting plans that `only` asks for, and that are not among the `selected`.
pub(super) fn left_out<'c>(
    change: &'c ChangeReview,
    only: &[String],
    selected: &[&ChangeRun],
) -> Vec<&'c ChangeRun> {
    let selected: HashSet<_> = selected.iter().map(|run| &run.id).collect();
    let waiting = change.runs.iter().filter(|run| !run.standing.token.is_empty() && matches(run, only));
    waiting.filter(|run| !selected.contains(&run.id)).collect()
}

/// Ends `change confirm --follow`, whose exit status could be taken for that of the whole change.
pub(super) fn note_others(change: &ChangeReview, selected: &[&ChangeRun], output: Output) {
    let has_succeeded =
        |run: &ChangeRun| matches!(run.state.known(), Some(State::Applied | State::NoChanges));
    let others = change.runs.iter().filter(|run| !has_succeeded(run)).count().saturating_sub(selected.len());
    if others > 0 {
        let (others, id) = (text::count(others, "other run"), terminal::line(&change.summary.id));
        output.note(&format!(
            "this result leaves out {others}; for all, run: signalbox change show {id} --follow"
        ));
    }
}

/// Prints each result, and returns the IDs of the runs for which it succeeded.
pub async fn send(
    change: &ChangeReview,
    decision: Decision,
    selected: &[&ChangeRun],
    comment: Option<&str>,
    follows: bool,
    Context { client, output }: &Context,
) -> Result<HashSet<String>, Failure> {
    let runs: Vec<_> = selected.iter().map(|run| run.select()).collect();
    let progress = |done| {
        if runs.len() > MAX_SILENT && !output.json {
            let verb = decision.as_str();
            output.note(&match done {
                0 => format!("[{verb}ing {} runs]", runs.len()),
                _ => format!("[{done}/{} {verb}ed]", runs.len()),
            });
        }
    };
    let results = client.decide_change(&change.summary.id, decision, &runs, comment, progress).await?;
    let pairs = selected.iter().zip(&results);
    if output.json {
        let shapes: Vec<_> = pairs
            .map(|(run, result)| json!({ "id": run.id, "workspace": run.workspace, "error": result.error }))
            .collect();
        output.document(&json!({ "change": change.summary.id, "results": shapes }), follows)?;
    } else {
        let verb = decision.as_str();
        // The decisions stand even if this read fails.
        let now = match decision {
            Decision::Confirm => client.change(&change.summary.id, false).await.ok(),
            Decision::Discard | Decision::Cancel | Decision::Override => None,
        };
        let waiting = now.iter().flat_map(|change| &change.runs).filter(|run| !run.standing.token.is_empty());
        let waiting: HashMap<_, _> =
            waiting.filter_map(|run| Some((&run.id, run.waits_for.as_ref()?))).collect();
        for (run, result) in pairs {
            let outcome = match (&result.error, waiting.get(&run.id)) {
                (Some(error), _) => format!("not {verb}ed: {error}"),
                (None, Some(what)) => format!("confirmation recorded; the apply waits for {what}"),
                (None, None) if !is_unfinished(run) => {
                    "had ended; later plans now need a new confirmation".to_owned()
                }
                (None, None) => format!("{verb}ed"),
            };
            output.print(&(terminal::line(&format!("{}: {} {outcome}", run.workspace, run.id)) + "\n"))?;
        }
    }
    Ok(results.into_iter().filter(|result| result.error.is_none()).map(|result| result.id).collect())
}

//! Follows the runs of a change, and their logs.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use client::{ClientError, Progress, Stage, Tone, Update};
use futures::{StreamExt as _, TryStreamExt as _};
use lifecycle::State;
use serde_json::json;
use tokio::time::{Instant, sleep};
use wire::{ChangeReview, ChangeRun};

use super::show;
use super::wake::Events;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::review::View;
use crate::{paint, terminal};

const RETRY_DELAY: Duration = Duration::from_millis(300);
/// How long the daemon may be unreachable.
const MAX_OUTAGE: Duration = Duration::from_secs(300);
const MAX_CONCURRENT_LOGS: usize = 32;
/// Their IDs are part of the URL.
const RUNS_PER_REQUEST: usize = 150;

pub(super) async fn and_show(
    id: &str,
    with_logs: bool,
    view: &View,
    context: &Context,
) -> Result<Exit, Failure> {
    let exit = until_settled(id, None, with_logs, context).await?;
    if exit != Exit::OutputClosed {
        show::print(&show::fetch(id, view, context).await?, view, true, context.output)?;
    }
    Ok(exit)
}

/// Follows all runs, or the applies of the `confirmed` ones, until they have finished or need a user.
pub async fn until_settled(
    id: &str,
    confirmed: Option<&HashSet<String>>,
    with_logs: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    follow(&[id.to_owned()], confirmed, with_logs, context).await
}

/// Follows runs of any changes. A selection such as `waiting` would lose them as they move on.
pub(super) async fn until_runs_settle(
    runs: &HashSet<String>,
    with_logs: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    follow(&selections(runs), None, with_logs, context).await
}

/// Like [`until_runs_settle`], for the applies of confirmed runs.
pub(super) async fn until_applied(
    runs: &HashSet<String>,
    with_logs: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    follow(&selections(runs), Some(runs), with_logs, context).await
}

fn selections(runs: &HashSet<String>) -> Vec<String> {
    Vec::from_iter(runs.iter().map(String::as_str))
        .chunks(RUNS_PER_REQUEST)
        .map(|ids| ids.join(","))
        .collect()
}

async fn follow(
    selections: &[String],
    confirmed: Option<&HashSet<String>>,
    with_logs: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    let (begun, to_tail) = futures::channel::mpsc::unbounded();
    let tailing = to_tail
        .map(Ok)
        .try_for_each_concurrent(MAX_CONCURRENT_LOGS, |(run, stage)| tail(run, stage, context));
    let watching = async move {
        let (mut states, mut tailed) = (HashMap::new(), HashSet::new());
        let mut events = Events::new();
        loop {
            events.subscribe(&context.client).await;
            let started = Instant::now();
            let (mut all, mut is_settled) = (Vec::new(), true);
            for id in selections {
                let part = read(id, context).await?;
                all.extend(part.runs);
                is_settled &= part.is_settled;
            }
            let took = started.elapsed();
            let runs: Vec<_> = all
                .iter()
                .filter(|run| confirmed.is_none_or(|confirmed| confirmed.contains(&run.id)))
                .collect();
            let finished = runs.iter().filter(|run| run.state.known().is_some_and(State::is_final)).count();
            for &run in &runs {
                // Messages contain figures that keep changing, so the codes are compared.
                let codes: Vec<_> = run.wait_reasons.iter().map(|reason| reason.code.clone()).collect();
                let shown = (run.standing.label.clone(), codes);
                if states.insert(run.id.clone(), shown.clone()) != Some(shown) {
                    report(run, finished, runs.len(), context)?;
                }
                for stage in [Stage::Plan, Stage::Apply].into_iter().skip(usize::from(confirmed.is_some())) {
                    if with_logs && has_log(run, stage) && tailed.insert((run.id.clone(), stage)) {
                        // The receiver is gone only if it has failed, which ends this loop too.
                        let _ = begun.unbounded_send((run.clone(), stage));
                    }
                }
            }
            if is_settled || confirmed.is_some() && finished == runs.len() {
                // Only a run that was not applied is replaced by a newer one.
                let is_replaced = confirmed.is_some_and(|confirmed| runs.len() < confirmed.len());
                return Ok::<_, Failure>(if is_replaced { Exit::Errored } else { exit_status(&runs) });
            }
            events.wait(&all, took).await;
        }
    };
    match futures::future::try_join(Box::pin(watching), tailing).await {
        Err(failure) if failure.is_closed_output() => Ok(Exit::OutputClosed),
        result => result.map(|(exit, ())| exit),
    }
}

fn has_log(run: &ChangeRun, stage: Stage) -> bool {
    run.state.known().is_some_and(|state| state.progress(stage, false, false) == Progress::Begun)
}

fn exit_status(runs: &[&ChangeRun]) -> Exit {
    if runs.iter().any(|run| run.has_failed_hook) {
        return Exit::Errored;
    }
    let any = |tone| runs.iter().any(|run| run.state.known().map_or(Tone::Works, Tone::of_state) == tone);
    let ranked = [
        (Tone::Bad, Exit::Errored),
        (Tone::Faint, Exit::Declined),
        (Tone::Waits, Exit::Waiting),
        (Tone::Plain, Exit::Waiting),
        (Tone::Works, Exit::Waiting),
    ];
    ranked.into_iter().find(|(tone, _)| any(*tone)).map_or(Exit::Success, |(_, exit)| exit)
}

/// Fetches the change, and retries while the daemon restarts.
async fn read(id: &str, context: &Context) -> Result<ChangeReview, Failure> {
    let mut since = None;
    loop {
        match context.client.change(id, false).await {
            Err(
                error @ (ClientError::Unreachable { .. } | ClientError::Server { status: 502..=504, .. }),
            ) => {
                let since = since.get_or_insert_with(|| {
                    context.output.note(&crate::follow::connection_lost_message(&error));
                    Instant::now()
                });
                if since.elapsed() > MAX_OUTAGE {
                    return Err(error.into());
                }
                sleep(RETRY_DELAY).await;
            }
            read => return Ok(read?),
        }
    }
}

fn report(
    run: &ChangeRun,
    finished: usize,
    all: usize,
    Context { output, .. }: &Context,
) -> Result<(), Failure> {
    if output.json {
        return output.document(
            &json!({
                "event": "state", "run": run.id, "workspace": run.workspace, "state": run.state_name,
                "label": &run.standing.label, "waits_for": run.waits_for,
            }),
            true,
        );
    }
    let label = &run.standing.label;
    let state = output.notes.with(paint::tone(run.standing.tone), &terminal::line(label));
    let wait = run.wait_sentence().map(|sentence| terminal::line(&sentence));
    let state = match wait {
        Some(wait) if run.standing.next_step.is_queued() => wait,
        Some(wait) => format!("{state}. {wait}"),
        None => state,
    };
    output.note(&format!("[{finished}/{all} finished] {}: {state}", terminal::line(&run.workspace)));
    Ok(())
}

/// Prints whole lines, so that those of different workspaces never mix.
async fn tail(run: ChangeRun, stage: Stage, Context { client, output }: &Context) -> Result<(), Failure> {
    let prefix = output.paint.with(paint::FAINT, &format!("{} |", terminal::line(&run.workspace)));
    let print = |text: &str| {
        text.lines().try_for_each(|line| match output.json {
            true => {
                let event = json!({
                    "event": "log", "run": run.id, "workspace": run.workspace, "stage": stage.as_str(), "text": line,
                });
                output.document(&event, true)
            }
            false => output.print(&format!("{prefix} {line}\n")),
        })
    };
    let (mut log, mut filter, mut text) =
        (client.follow_log(&run.id, stage, 0), terminal::Filter::new(false), String::new());
    while let Some(update) = log.next().await {
        if let Update::New(chunk) = update? {
            text += &filter.push(&chunk.bytes);
            let end = text.rfind('\n').map_or(0, |end| end + 1);
            print(text.drain(..end).as_str())?;
        }
    }
    print(&(text + &filter.finish()))
}

//! `signalbox change …`.

pub mod decide;
pub mod follow;
pub mod show;
pub mod start;
mod wake;

use client::Decision;
use lifecycle::id::ChangeId;

use crate::args::change::{ChangeArg, ChangeCommand, DecisionArgs};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::review::View;

const LATEST: &str = "latest";

pub(crate) async fn run(command: ChangeCommand, context: &Context) -> Result<Exit, Failure> {
    match command {
        ChangeCommand::List { limit } => show::list(limit, context).await,
        ChangeCommand::Show { change, follow, view } => {
            let (view, id) = (View::of(&view)?, resolve(&change, context).await?);
            if follow.follow {
                return follow::and_show(&id, follow.logs, &view, context).await;
            }
            show::print(&show::fetch(&id, &view, context).await?, &view, false, context.output)
                .map(|()| Exit::Success)
        }
        ChangeCommand::Confirm { decision, include, shown, follow } => {
            let id = match latest_to_confirm(&decision, context).await? {
                Some(id) => id,
                None => resolve(&decision.change, context).await?,
            };
            let change = show::fetch(&id, &View::default(), context).await?;
            let selected =
                decide::plans_to_confirm(&change, &decision.only, &include, shown, context.output)?;
            if shown.is_none()
                && !decide::is_approved(&change, Decision::Confirm, &selected, decision.yes, context.output)?
            {
                return Ok(Exit::Declined);
            }
            let confirmed = decide::send(
                &change,
                Decision::Confirm,
                &selected,
                decision.comment.as_deref(),
                follow.follow,
                context,
            )
            .await?;
            let exit = match follow.follow {
                true => {
                    follow::until_settled(&change.summary.id, Some(&confirmed), follow.logs, context).await?
                }
                false => Exit::Success,
            };
            if follow.follow && !context.output.json {
                decide::note_others(&change, &selected, context.output);
            }
            Ok(if confirmed.len() < selected.len() { Exit::Errored } else { exit })
        }
        ChangeCommand::Discard { decision } => {
            let change = context.client.change(&resolve(&decision.change, context).await?, false).await?;
            let selected = decide::runs_to_discard(&change, &decision.only)?;
            if !decide::is_approved(&change, Decision::Discard, &selected, decision.yes, context.output)? {
                return Ok(Exit::Declined);
            }
            let discarded = decide::send(
                &change,
                Decision::Discard,
                &selected,
                decision.comment.as_deref(),
                false,
                context,
            )
            .await?;
            if discarded.len() == selected.len() {
                return Ok(Exit::Success);
            }
            if !context.output.json {
                let left = Vec::from_iter(selected.into_iter().filter(|run| !discarded.contains(&run.id)));
                let remedy = decide::remedy_for_undiscarded(&change, &left);
                context
                    .output
                    .note(&format!("{} could not be discarded; {remedy}", text::count(left.len(), "run")));
            }
            Ok(Exit::Errored)
        }
    }
}

/// For `latest`, the newest change with a plan that the user can confirm.
async fn latest_to_confirm(decision: &DecisionArgs, context: &Context) -> Result<Option<String>, Failure> {
    if decision.change.change != LATEST {
        return Ok(None);
    }
    let waits =
        |count: &wire::StateCount| count.state.known().is_some_and(lifecycle::State::waits_for_person);
    for summary in context.client.list_changes(1, 100).await?.changes {
        if summary.states.iter().any(waits) {
            let change = context.client.change(&summary.id, false).await?;
            if change.runs.iter().any(|run| run.can_confirm && decide::matches(run, &decision.only)) {
                return Ok(Some(summary.id));
            }
        }
    }
    Ok(None)
}

async fn resolve(ChangeArg { change: name }: &ChangeArg, context: &Context) -> Result<String, Failure> {
    if name.parse::<ChangeId>().is_ok() {
        return Ok(name.clone());
    }
    let is_latest = name == LATEST;
    let mut found = context.client.list_changes(1, if is_latest { 1 } else { 100 }).await?.changes;
    // A shorter prefix could be a pull request's number.
    let is_commit = |sha: &String| name.len() >= 7 && sha.starts_with(name);
    found.retain(|change| {
        is_latest || change.id.starts_with(name) || change.commit.as_ref().is_some_and(is_commit)
    });
    match &found[..] {
        [change] => Ok(change.id.clone()),
        [] => {
            Err(Failure::refused(format!("no change matches {name}"), "`signalbox change list` lists them"))
        }
        many => Err(Failure::usage(
            format!("{} changes match {name}", many.len()),
            "use an ID from `signalbox change list`",
        )),
    }
}

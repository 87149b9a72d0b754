//! `signalbox change …`.

pub mod decide;
pub(crate) mod errors;
pub mod follow;
mod recover;
pub mod show;
pub mod start;
mod wake;

use client::Decision;
use lifecycle::id::{ChangeId, RunId};
use wire::{ChangeCause, ChangeList, ChangeSummary};

use crate::args::change::{ChangeArg, ChangeCommand};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::names::LATEST;
use crate::pull_request::{self, SHORT_COMMIT};
use crate::review::View;
use crate::{names, terminal};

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
            let meant = &decision.change.change;
            let pull_request = pull_request::Named::parse(meant);
            let id = match &pull_request {
                Some(named) => rollout_of(named, context).await?,
                None => resolve(&decision.change, context).await?,
            };
            let change = show::fetch(&id, &View::default(), context).await?;
            if meant == LATEST && change.runs.iter().all(|run| run.standing.token.is_empty()) {
                return Err(nothing_waits(&id, context).await?);
            }
            // A later push takes over the rollout of a pull request.
            if (meant == LATEST || pull_request.is_some())
                && shown.is_none()
                && (decision.yes || !context.output.can_prompt)
            {
                return Err(names::is_unsure(meant, &id, &format!("signalbox change confirm {id}")));
            }
            let selected =
                decide::plans_to_confirm(&change, &decision.only, &include, shown, context.output)?;
            if shown.is_none()
                && !decide::is_approved(&change, "Apply", &selected, decision.yes, context.output)?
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
                true if !change.summary.is_change() => {
                    follow::until_applied(&confirmed, follow.logs, context).await?
                }
                true => {
                    follow::until_settled(&change.summary.id, Some(&confirmed), follow.logs, context).await?
                }
                false => Exit::Success,
            };
            if follow.follow && !context.output.json {
                decide::note_others(&change, &selected, context.output);
            }
            let left_out = decide::left_out(&change, &decision.only, &selected);
            Ok(match exit {
                _ if confirmed.len() < selected.len() => Exit::Errored,
                Exit::Success if follow.follow && left_out.iter().any(|run| !run.standing.is_confirmed) => {
                    Exit::Waiting
                }
                exit => exit,
            })
        }
        ChangeCommand::Discard { decision } => {
            let change = context.client.change(&resolve(&decision.change, context).await?, false).await?;
            let selected = decide::runs_to_discard(&change, &decision.only)?;
            if !decide::is_approved(&change, "Discard", &selected, decision.yes, context.output)? {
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
        ChangeCommand::Cancel { decision } => {
            recover::cancel(&resolve(&decision.change, context).await?, &decision, context).await
        }
        ChangeCommand::Retry { part, follow } => {
            Box::pin(recover::retry(&resolve(&part.change, context).await?, &part.only, follow, context))
                .await
        }
        ChangeCommand::Undo { part, follow } => {
            let meant = &part.change.change;
            if let Some(named) = pull_request::Named::parse(meant) {
                let id = rollout_of(&named, context).await?;
                return Err(Failure::refused(
                    "an undo takes back a whole push, which can contain other pull requests; nothing was undone",
                    format!(
                        "review it with `signalbox change show {id}`, then pass the ID: signalbox change undo {id}"
                    ),
                ));
            }
            let id = resolve(&part.change, context).await?;
            if !meant.starts_with("chg-") && is_undo(&id, context).await? {
                return Err(names::names_an_undo(meant, &id, &format!("signalbox change undo {id}")));
            }
            Box::pin(recover::undo(&id, &part.only, follow, context)).await
        }
    }
}

/// An undo is a change of its own, so its first run tells.
async fn is_undo(change: &str, context: &Context) -> Result<bool, Failure> {
    match context.client.change(change, false).await?.runs.first() {
        Some(run) => Ok(context.client.run(&run.id).await?.signalbox.is_undo),
        None => Ok(false),
    }
}

/// The error if no plan of the latest change waits. It names the changes that the user may have meant.
async fn nothing_waits(latest: &str, context: &Context) -> Result<Failure, Failure> {
    const MAX_NAMED: usize = 5;
    let waits =
        |count: &wire::StateCount| count.state.known().is_some_and(lifecycle::State::waits_for_person);
    let changes = context.client.list_changes(1, 100).await?.changes;
    let waiting = changes.iter().filter(|change| change.states.iter().any(waits)).take(MAX_NAMED);
    let named =
        Vec::from_iter(waiting.map(|change| terminal::line(&format!("{} ({})", change.id, change.title))));
    let help = match named.is_empty() {
        true => format!("see its runs with: signalbox change show {latest}"),
        false => format!(
            "plans wait in {}; review one with: signalbox change show ID, or all with: signalbox change show waiting",
            named.join(", ")
        ),
    };
    Ok(Failure::refused(
        format!("no plan is selected, because none waits for a confirmation in the latest change, {latest}"),
        help,
    ))
}

async fn rollout_of(pull_request: &pull_request::Named, context: &Context) -> Result<String, Failure> {
    let chosen = pull_request.resolve(context).await?;
    chosen.is_rollout.then_some(chosen.id).ok_or_else(|| {
        Failure::refused(
            "the plans of a pull request are never applied",
            "its rollout starts with the merge; use this command after that",
        )
    })
}

async fn resolve(argument: &ChangeArg, context: &Context) -> Result<String, Failure> {
    id_of(&argument.change, context).await
}

/// The newest change, apart from the plans of working trees, which concern only their users.
async fn latest(context: &Context) -> Result<Option<ChangeSummary>, Failure> {
    for (page, size) in std::iter::once((1, 1)).chain((1..).map(|page| (page, 100))) {
        let ChangeList { changes, has_more } = context.client.list_changes(page, size).await?;
        let found = changes.into_iter().find(|change| change.cause != ChangeCause::WorkingTree);
        if found.is_some() || !has_more {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Resolves what a user calls a change to what the API calls it.
pub(crate) async fn id_of(name: &str, context: &Context) -> Result<String, Failure> {
    let is_run_list = name.split(',').all(|id| id.parse::<RunId>().is_ok());
    if name.parse::<ChangeId>().is_ok() || is_run_list || names::SELECTORS.contains(&name) {
        return Ok(name.to_owned());
    }
    if let Some(named) = pull_request::Named::parse(name) {
        return Ok(named.resolve(context).await?.id);
    }
    let is_latest = name == LATEST;
    let mut found = match is_latest {
        true => Vec::from_iter(latest(context).await?),
        false => context.client.list_changes(1, 100).await?.changes,
    };
    let is_commit = |sha: &String| name.len() >= SHORT_COMMIT && sha.starts_with(name);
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

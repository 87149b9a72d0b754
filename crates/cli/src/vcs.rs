//! `signalbox vcs …`.

use std::fmt::Write as _;

use client::{Run, VcsExplanation};
use jiff::Timestamp;
use serde_json::json;

use super::args::vcs::VcsCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::json_output::{RunJson, SnakeCase};
use super::paint::{self, Paint};
use super::{names, terminal, time};

pub(crate) async fn run(command: VcsCommand, context: &Context) -> Result<Exit, Failure> {
    let (client, output) = (&context.client, context.output);
    match command {
        VcsCommand::Sync => return sync(context).await,
        VcsCommand::Explain { workspace } => {
            let explanation =
                client.explain_workspace(&names::workspace(&workspace.workspace, context).await?.id).await?;
            match output.json {
                true => output.document(&SnakeCase(&explanation), false)?,
                false => output.print(&render_explanation(&explanation, Timestamp::now(), output.paint))?,
            }
        }
        VcsCommand::Plan { workspace, number, commit, refresh } => {
            let id = &names::workspace(&workspace.workspace, context).await?.id;
            let run = client.plan_pull_request(id, number, commit.as_deref(), refresh).await?;
            print_queued(&run, context)?;
        }
        VcsCommand::Approve { workspace, number, commit } => {
            let id = &names::workspace(&workspace.workspace, context).await?.id;
            print_queued(&client.approve_pull_request(id, number, &commit).await?, context)?;
        }
    }
    Ok(Exit::Success)
}

async fn sync(context: &Context) -> Result<Exit, Failure> {
    let (synced, output) = (context.client.sync_repositories().await?, context.output);
    let mut interruptions = context.client.interruptions().await?;
    interruptions.retain(|one| !one.only_statuses);
    if output.json {
        output.document(&json!({ "repositories": synced }), false)?;
    } else if synced.is_empty() {
        output.note("no workspace in which you may queue runs watches a repository");
    } else {
        for one in &synced {
            let stuck =
                interruptions.iter().filter(|stuck| stuck.repository == one.repository).map(|stuck| {
                    let count = text::count(stuck.workspaces.len(), "workspace");
                    format!("fetched, but pushes have not reached {count}: {}", stuck.reason)
                });
            let result =
                one.error.clone().or_else(|| stuck.reduce(|first, second| format!("{first}; {second}")));
            let result = result.as_deref().unwrap_or("up to date");
            output.print(&format!("{}: {}\n", terminal::line(&one.repository), terminal::line(result)))?;
        }
    }
    Ok(if synced.iter().any(|one| one.error.is_some()) { Exit::Errored } else { Exit::Success })
}

fn print_queued(run: &Run, context: &Context) -> Result<(), Failure> {
    match context.output.json {
        true => context.output.document(&RunJson::new(run), false),
        false => context.output.print(&format!("{}\n", terminal::line(&run.id))),
    }
}

fn render_explanation(explanation: &VcsExplanation, now: Timestamp, paint: Paint) -> String {
    let VcsExplanation {
        repository,
        follows,
        fetched_at,
        errors,
        commit,
        decision,
        trigger_paths,
        pull_requests,
    } = explanation;
    let fetched = fetched_at.map_or_else(|| "not yet".to_owned(), |at| time::exact_and_ago(at, now));
    let fields = [
        ("Repository", Some(repository)),
        ("Follows", Some(follows)),
        ("Fetched", Some(&fetched)),
        ("Commit", commit.as_ref()),
        ("Decision", decision.as_ref()),
    ];
    let mut text = String::new();
    for (name, value) in fields.into_iter().chain(errors.iter().map(|error| ("Error", Some(error)))) {
        if let Some(value) = value {
            let _ = writeln!(
                text,
                "{} {}",
                paint.with(paint::FAINT, &format!("{name:<11}")),
                terminal::line(value)
            );
        }
    }
    if !trigger_paths.is_empty() {
        let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Trigger paths"));
    }
    let width = trigger_paths.iter().map(|trigger| trigger.path.chars().count()).max().unwrap_or(0).min(60);
    for trigger in trigger_paths {
        let _ = writeln!(
            text,
            "  {:width$}  {}",
            terminal::line(&trigger.path),
            paint.with(paint::FAINT, &terminal::line(&trigger.reason))
        );
    }
    if !pull_requests.is_empty() {
        let _ = writeln!(text, "\n{}", paint.with(paint::HEADING, "Open pull requests"));
    }
    for plan in pull_requests {
        let _ =
            writeln!(text, "  #{} {}", plan.pull_request.number, terminal::line(&plan.pull_request.title));
        for line in [Some(&plan.commit), Some(&plan.status), plan.reason.as_ref(), plan.run.as_ref()]
            .into_iter()
            .flatten()
        {
            let _ = writeln!(text, "    {}", terminal::line(line));
        }
    }
    text
}

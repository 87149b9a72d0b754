//! `signalbox freeze`.

use serde_json::json;
use wire::{Freeze, NewFreeze, RunApprovals};

use super::args::freeze::FreezeCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::json_output::SnakeCase;
use super::output::Output;
use super::table::Table;
use super::terminal;

pub(crate) async fn run(
    command: FreezeCommand,
    Context { client, output }: &Context,
) -> Result<Exit, Failure> {
    match command {
        FreezeCommand::Start { workspaces, projects, reason, until } => {
            let freeze = client.start_freeze(&NewFreeze { workspaces, projects, reason, until }).await?;
            if output.json {
                output.document(&SnakeCase(&freeze), false)?;
            } else {
                let name = &freeze.name;
                let workspaces = terminal::line(&freeze.selection());
                output.print(&format!("{name}: no apply starts in {workspaces} {}\n", freeze.times()))?;
                output.note(&format!("end it with: signalbox freeze end {name}"));
            }
            match client.started_applies(&freeze.name).await {
                Ok(all) => all.iter().for_each(|apply| output.note(&continues(apply))),
                Err(error) => output
                    .note(&format!("warning: applies in progress continue, and cannot be listed: {error}")),
            }
        }
        FreezeCommand::End { name, dry_run } => {
            let all = client.freezes().await?;
            let name = resolve(name, &all)?;
            let applies = client.frozen_applies(&name).await?;
            if !dry_run {
                client.end_freeze(&name).await?;
            } else if all.iter().all(|freeze| freeze.name != name) {
                return Err(Failure::refused(
                    format!("there is no freeze {name}"),
                    "see `signalbox freeze list`",
                ));
            }
            if output.json {
                let ended = (!dry_run).then_some(name);
                output.document(&json!({ "ended": ended, "applies": SnakeCase(&applies) }), false)?;
            } else {
                let outcome = if dry_run { "not ended (dry run)" } else { "ended" };
                output.print(&format!(
                    "{}: {outcome}\n{}",
                    terminal::line(&name),
                    starting(&applies, *output)
                ))?;
            }
        }
        FreezeCommand::List => match client.freezes().await? {
            all if output.json => output.document(&SnakeCase(&all), false)?,
            all if all.is_empty() => output.note("there are no freezes"),
            all => {
                let mut table = Table::new(["FREEZE", "ACTIVE", "WORKSPACES", "TIMES", "BY", "REASON"]);
                for freeze in all {
                    let (active, times) = (if freeze.is_active { "yes" } else { "no" }, freeze.times());
                    let by = freeze.started_by.as_deref().unwrap_or("config file");
                    let cells = [&freeze.name, active, &freeze.selection(), &times, by, &freeze.reason];
                    table.row(cells.map(|text| terminal::line(text).into()));
                }
                output.print(&table.render(output.width, output.paint))?;
            }
        },
    }
    Ok(Exit::Success)
}

/// The warning for an apply that a new freeze does not stop. An apply begins with its hooks.
fn continues(RunApprovals { run, workspace, .. }: &RunApprovals) -> String {
    terminal::line(&format!(
        "warning: the apply in {workspace} has started, and continues; stop it with: signalbox run cancel {run}"
    ))
}

/// Lists the applies that the end of a freeze starts.
fn starting(applies: &[RunApprovals], output: Output) -> String {
    if applies.is_empty() {
        return String::new();
    }
    let mut table = Table::new(["RUN", "WORKSPACE", "PLAN", "MESSAGE"]);
    for run in applies {
        table
            .row([&run.run, &run.workspace, &run.plan, &run.message].map(|text| terminal::line(text).into()));
    }
    format!(
        "Its end starts these applies, unless the repository has newer commits:\n{}",
        table.render(output.width, output.paint)
    )
}

/// The name of the one freeze that the argument selects.
fn resolve(wanted: Option<String>, all: &[Freeze]) -> Result<String, Failure> {
    let is_selected = |freeze: &&Freeze| {
        freeze.started_by.is_some()
            && wanted
                .as_ref()
                .is_none_or(|wanted| freeze.workspaces.iter().chain(&freeze.projects).eq([wanted]))
    };
    let selected: Vec<_> = all.iter().filter(is_selected).collect();
    match (&selected[..], wanted) {
        ([only], _) => Ok(only.name.clone()),
        ([], Some(name)) => Ok(name),
        ([], None) => {
            Err(Failure::refused("no freeze was started with `freeze start`", "see `signalbox freeze list`"))
        }
        _ => Err(Failure::refused("there are several such freezes", "name one from `signalbox freeze list`")),
    }
}

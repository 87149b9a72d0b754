//! `signalbox drift …`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use client::DriftStatus;
use jiff::Timestamp;
use review::{Finding, Findings};
use serde_json::{Value, json};
use wire::WorkspaceDrift;

use super::args::vcs::DriftCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::json_output::SnakeCase;
use super::paint::{self, Paint};
use super::table::{Cell, Table};
use super::{names, terminal, time};

const POLL: Duration = Duration::from_millis(500);

pub(crate) async fn run(command: DriftCommand, context: &Context) -> Result<Exit, Failure> {
    match command {
        DriftCommand::Show { workspace } => {
            let id = &names::workspace(&workspace.workspace, context).await?.id;
            let found =
                context.client.drift(Some(id)).await?.pop().filter(|one| one.check.checked_at.is_some());
            let none =
                "this workspace has had no drift check; checks need drift detection and an applied run";
            print_one(&found.ok_or_else(|| Failure::Local(none.to_owned()))?, context)?;
            Ok(Exit::Success)
        }
        DriftCommand::Check { workspaces } => check(&workspaces, context).await,
    }
}

async fn is_selection(meant: &str, context: &Context) -> bool {
    meant.contains(['*', '?']) || names::means_drifted(meant, context).await
}

/// The ID of each selected workspace, by name.
async fn select(meant: &[String], context: &Context) -> Result<BTreeMap<String, String>, Failure> {
    let mut selected = BTreeMap::new();
    for one in meant {
        if !is_selection(one, context).await {
            let workspace = names::workspace(one, context).await?;
            selected.insert(workspace.name.clone(), workspace.resource.id);
            continue;
        }
        let mut found = context.client.drift(None).await?;
        found.retain(|drift| match one.as_str() {
            names::DRIFTED => drift.findings.as_ref().is_some_and(|findings| !findings.is_clean()),
            pattern => text::matches_wildcard(pattern, &drift.workspace),
        });
        if found.is_empty() && one != names::DRIFTED {
            return Err(Failure::refused(
                format!("{} matches no workspace that has drift detection", terminal::line(one)),
                "`signalbox workspace list` shows them, in the column DRIFT",
            ));
        }
        selected.extend(found.into_iter().map(|drift| (drift.workspace, drift.id)));
    }
    Ok(selected)
}

async fn check(meant: &[String], context: &Context) -> Result<Exit, Failure> {
    let Context { client, output } = context;
    let mut selected = select(meant, context).await?;
    let is_single = meant.len() == 1 && !is_selection(&meant[0], context).await;
    let mut refused = BTreeMap::new();
    for (name, id) in &selected {
        match client.check_for_drift(id).await {
            Err(error) if !is_single => drop(refused.insert(name.clone(), error.to_string())),
            requested => requested?,
        }
    }
    selected.retain(|name, _| !refused.contains_key(name));
    if !selected.is_empty() {
        output.note("waiting for the check; it starts when the workspace is idle and unlocked");
    }
    let only = selected.values().next().filter(|_| selected.len() == 1);
    let results = loop {
        let mut found = client.drift(only.map(String::as_str)).await?;
        found.retain(|drift| selected.contains_key(&drift.workspace));
        if found.iter().all(|drift| !drift.is_checking) {
            break found;
        }
        tokio::time::sleep(POLL).await;
    };
    match &results[..] {
        [one] if is_single => print_one(one, context)?,
        all => print_all(all, &refused, context)?,
    }
    let clean = results.iter().filter(|drift| drift.check.status == DriftStatus::Clean).count();
    Ok(if refused.is_empty() && clean == selected.len() { Exit::Success } else { Exit::Errored })
}

fn document(drift: &WorkspaceDrift) -> Value {
    json!({
        "workspace": drift.workspace,
        "status": drift.check.status,
        "checked_at": drift.check.checked_at,
        "run": drift.check.run,
        "branch": drift.branch,
        "error": drift.error,
        "findings": SnakeCase(&drift.findings),
    })
}

fn print_one(drift: &WorkspaceDrift, Context { output, .. }: &Context) -> Result<(), Failure> {
    if output.json {
        return output.document(&document(drift), false);
    }
    output.print(&render(drift, Timestamp::now(), output.paint))?;
    let Some(branch) = drift.branch.as_ref().filter(|branch| branch.behind.is_some()) else { return Ok(()) };
    let behind = terminal::line(&branch.describe());
    output
        .print(&format!("\nA drift check plans the code that was applied last. The workspace is {behind}.\n"))
}

/// `refused` has the error of each workspace whose check was not accepted.
fn print_all(
    results: &[WorkspaceDrift],
    refused: &BTreeMap<String, String>,
    Context { output, .. }: &Context,
) -> Result<(), Failure> {
    if output.json {
        let refused = refused.iter().map(
            |(name, error)| json!({ "workspace": name, "status": DriftStatus::Unknown, "error": error }),
        );
        let all = Vec::from_iter(results.iter().map(document).chain(refused));
        return output.document(&json!({ "workspaces": all }), false);
    }
    if results.is_empty() && refused.is_empty() {
        output.note("no workspace has drifted");
        return Ok(());
    }
    let checked = results.iter().map(|drift| (&drift.workspace, drift.check.status, drift.summary()));
    let refused = refused.iter().map(|(name, error)| (name, DriftStatus::Unknown, error.clone()));
    let mut table = Table::new(["WORKSPACE", "DRIFT", "FOUND"]);
    for (name, status, found) in checked.chain(refused) {
        let status = Cell::styled(status.as_str(), paint::drift(status));
        table.row([terminal::line(name).into(), status, terminal::line(&found).into()]);
    }
    output.print(&table.render(output.width, output.paint))?;
    if results.iter().any(|drift| drift.check.status == DriftStatus::Drifted) {
        output.note("see the values with: signalbox change show drifted");
    }
    Ok(())
}

fn render(drift: &WorkspaceDrift, now: Timestamp, paint: Paint) -> String {
    let when = drift.check.checked_at.map(|at| time::exact_and_ago(at, now)).unwrap_or_default();
    let check = match &drift.check.run {
        Some(run) => format!("checked {when} by {}", terminal::line(run)),
        None => format!("skipped {when}"),
    };
    let status = drift.check.status;
    let mut text = format!("{}, {check}\n", paint.with(paint::drift(status), status.as_str()));
    let mut section = |heading: &str, lines: Vec<String>| {
        if !lines.is_empty() {
            let lines: Vec<String> = lines.iter().map(|line| terminal::line(line)).collect();
            let _ = writeln!(text, "\n{}\n  {}", paint.with(paint::HEADING, heading), lines.join("\n  "));
        }
    };
    section("Error", drift.error.iter().flat_map(|error| error.lines()).map(str::to_owned).collect());
    if let Some(Findings { drifted, external_changes, proposed_changes, failed_checks, .. }) = &drift.findings
    {
        let more = drifted
            .checked_sub(proposed_changes.len())
            .filter(|more| *more > 0)
            .map(|more| format!("and {more} more"));
        section("Changed outside Terraform", external_changes.iter().map(line).collect());
        section("An apply would", proposed_changes.iter().map(line).chain(more).collect());
        section("Failed checks", failed_checks.clone());
    }
    text
}

fn line(Finding { address, action, attributes }: &Finding) -> String {
    match attributes.as_slice() {
        [] => format!("{} {address}", action.as_str()),
        names => format!("{} {address} ({})", action.as_str(), names.join(", ")),
    }
}

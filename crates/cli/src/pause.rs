//! `signalbox workspace pause` and `resume`.

use std::collections::HashSet;

use client::{ClientError, Workspace, WorkspaceFilter};
use serde_json::{Value, json};

use super::args::workspace::PauseTargets;
use super::context::Context;
use super::failure::Failure;
use super::{names, terminal};

/// What a command has done in one workspace, as text and as JSON.
type Done = (String, Value);

pub(crate) async fn pause(targets: &PauseTargets, reason: &str, context: &Context) -> Result<(), Failure> {
    let mut results = Vec::new();
    for one in selected(targets, context).await? {
        let paused = context.client.pause_workspace(&one.id, reason).await;
        let name = terminal::line(&one.name);
        let text = format!(
            "{name}: paused; its plans wait for a person until `signalbox workspace resume {name}`\n"
        );
        results.push((one, paused.map(|()| (text, json!({})))));
    }
    report(results, "paused", context)
}

pub(crate) async fn resume(targets: &PauseTargets, context: &Context) -> Result<(), Failure> {
    let all = selected(targets, context).await?;
    let is_alone = all.len() == 1;
    let mut results = Vec::new();
    for one in all {
        let resumed = context.client.resume_workspace(&one.id).await;
        let done = resumed.map(|resumed| {
            let is_worth_a_line = is_alone || !resumed.ended.is_empty();
            let text = if is_worth_a_line { resumed_text(&one.name, &resumed) } else { String::new() };
            (text, json!({ "ended": resumed.ended, "waiting_runs": resumed.waiting_runs }))
        });
        results.push((one, done));
    }
    if !context.output.json
        && results.iter().all(|(_, done)| done.as_ref().is_ok_and(|(text, _)| text.is_empty()))
    {
        context.output.note("none of these workspaces was paused");
    }
    report(results, "resumed", context)
}

fn resumed_text(name: &str, resumed: &wire::Resumed) -> String {
    let result = if resumed.ended.is_empty() { "not paused" } else { "resumed" };
    let mut lines = vec![format!("{name}: {result}")];
    lines.extend(resumed.ended.iter().map(|reason| format!("  ended: {reason}")));
    let waiting = resumed.waiting_runs.iter();
    lines
        .extend(waiting.map(|run| format!("  a plan still waits; to apply it: signalbox run confirm {run}")));
    lines.iter().map(|line| terminal::line(line) + "\n").collect()
}

/// One refusal does not stop the others, because a pause is often urgent.
fn report(
    results: Vec<(Workspace, Result<Done, ClientError>)>,
    verb: &str,
    context: &Context,
) -> Result<(), Failure> {
    let is_alone = results.len() == 1;
    let mut text = String::new();
    let mut shapes = Vec::new();
    let mut failures = Vec::new();
    for (workspace, result) in results {
        let mut shape = match result {
            Ok((lines, shape)) => {
                text += &lines;
                shape
            }
            Err(error) if is_alone => return Err(error.into()),
            Err(error) => {
                failures.push(terminal::line(&format!("{} was not {verb}: {error}", workspace.name)));
                json!({ "error": error.to_string() })
            }
        };
        shape["id"] = json!(workspace.id);
        shape["name"] = json!(workspace.name);
        shapes.push(shape);
    }
    if context.output.json {
        context.output.document(&json!({ "workspaces": shapes }), false)?;
    } else {
        context.output.print(&text)?;
    }
    if failures.is_empty() { Ok(()) } else { Err(Failure::Local(failures.join("\n"))) }
}

/// The workspaces that the arguments name, by name. Fails if one of the arguments names none.
async fn selected(targets: &PauseTargets, context: &Context) -> Result<Vec<Workspace>, Failure> {
    let is_pattern = |name: &str| name.contains(['*', '?']);
    if let ([name], false) = (&targets.workspaces[..], targets.downstream)
        && !is_pattern(name)
    {
        return Ok(vec![names::workspace(name, context).await?]);
    }
    let mut all = names::workspaces(&WorkspaceFilter::default(), None, context).await?;
    let mut chosen = HashSet::new();
    for pattern in &targets.workspaces {
        let matching = all.iter().filter(|one| text::matches_wildcard(pattern, &one.name));
        let matching = Vec::from_iter(matching.map(|one| one.name.clone()));
        if matching.is_empty() && is_pattern(pattern) {
            return Err(Failure::refused(
                format!("no workspace matches {}", terminal::line(pattern)),
                "`signalbox workspace list` shows their names",
            ));
        }
        if matching.is_empty() {
            chosen.insert(names::workspace(pattern, context).await?.name.clone());
        }
        chosen.extend(matching);
    }
    if targets.downstream {
        // Each workspace comes after those that it depends on.
        for one in context.client.dependencies().await? {
            if one.depends_on.iter().any(|upstream| chosen.contains(upstream)) {
                chosen.insert(one.workspace);
            }
        }
    }
    all.retain(|one| chosen.contains(&one.name));
    Ok(all)
}

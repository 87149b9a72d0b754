//! Starts a change: one run in each selected workspace.

use std::collections::{HashMap, HashSet};

use client::{ClientError, NewRun, WorkspaceFilter};
use lifecycle::id::ChangeId;
use serde::Serialize;
use serde_json::json;
use wire::Dependency;

use super::follow;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::review::View;
use crate::{terminal, workspace};

/// Workspace IDs by name.
type Selection = HashMap<String, String>;

/// The result of queueing one run.
#[derive(Serialize)]
pub struct Queued {
    workspace: String,
    id: Option<String>,
    error: Option<String>,
}

/// Finds the workspaces that a new change covers.
pub async fn select(
    pattern: &str,
    tags: &[String],
    project: Option<&str>,
    with_removed: bool,
    context: &Context,
) -> Result<Selection, Failure> {
    let filter = WorkspaceFilter { tags: tags.to_vec(), ..WorkspaceFilter::default() };
    // The order omits the workspaces that only pull requests have.
    let ordered: HashSet<_> =
        context.client.dependencies().await?.into_iter().map(|one| one.workspace).collect();
    let selected: Selection = workspace::find(&filter, project, context)
        .await?
        .into_iter()
        .map(|one| one.resource)
        .filter(|one| {
            let is_eligible =
                if one.signalbox.removed_at.is_some() { with_removed } else { ordered.contains(&one.name) };
            is_eligible && text::matches_wildcard(pattern, &one.name)
        })
        .map(|one| (one.attributes.name, one.id))
        .collect();
    if selected.is_empty() {
        return Err(Failure::refused(
            "no workspace matches the selection",
            "`signalbox workspace list` shows names, projects and tags; a workspace that only a pull request has is not selected",
        ));
    }
    Ok(selected)
}

/// Queues the runs in dependency order, or destroy runs in reverse, and returns the change's ID if any was queued.
pub async fn queue(
    selected: &Selection,
    new: &NewRun,
    context: &Context,
) -> Result<(Option<String>, Vec<Queued>), Failure> {
    let (dependencies, preceding) = match new.is_destroy {
        true => (context.client.teardown_order().await?, "a downstream"),
        false => (context.client.dependencies().await?, "an upstream"),
    };
    let new = NewRun { change_key: Some(ChangeId::generate().to_string()), ..new.clone() };
    let (mut change, mut results, mut skipped, mut outage) = (None, Vec::new(), HashSet::new(), None);
    for Dependency { workspace, depends_on } in dependencies {
        let is_blocked = new.plan_only != Some(true) && depends_on.iter().any(|name| skipped.contains(name));
        let Some(id) = selected.get(&workspace) else {
            skipped.extend(is_blocked.then_some(workspace));
            continue;
        };
        let queued = match outage.clone() {
            Some(error) => Err(error),
            None if is_blocked => Err(format!("the run of {preceding} workspace was not queued")),
            None => context.client.create_run(id, &new).await.map_err(|error| {
                outage = matches!(error, ClientError::Unreachable { .. }).then(|| error.to_string());
                error.to_string()
            }),
        };
        results.push(match queued {
            Ok(run) => {
                change.clone_from(&run.signalbox.change);
                Queued { workspace, id: Some(run.resource.id), error: None }
            }
            Err(error) => {
                skipped.insert(workspace.clone());
                Queued { workspace, id: None, error: Some(error) }
            }
        });
    }
    results.sort_by(|one, other| one.workspace.cmp(&other.workspace));
    Ok((change, results))
}

pub(crate) async fn run(
    selected: &Selection,
    new: &NewRun,
    follows: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    let ((change, runs), output) = (queue(selected, new, context).await?, context.output);
    let queued = runs.iter().filter(|run| run.id.is_some()).count();
    if output.json {
        output.document(&json!({ "change": change, "runs": runs }), follows)?;
    } else {
        for (run, error) in runs.iter().filter_map(|run| Some((run, run.error.as_ref()?))) {
            output.note(&terminal::line(&format!("{}: not queued: {error}", run.workspace)));
        }
        if let Some(id) = change.as_deref().map(terminal::line) {
            output.print(&format!("{id}: queued {}\n", text::count(queued, "run")))?;
            if !follows {
                output.note(&format!("review it with: signalbox change show {id} --follow"));
            }
        }
    }
    let exit = match change.filter(|_| follows) {
        Some(id) => follow::and_show(&id, false, &View::default(), context).await?,
        None => Exit::Success,
    };
    Ok(if queued < selected.len() { Exit::Errored } else { exit })
}

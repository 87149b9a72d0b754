//! Starts a change: one run in each selected workspace.

use std::collections::{HashMap, HashSet};

use client::{NewRun, WorkspaceFilter};
use serde_json::json;

use super::follow;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::names::{self, DRIFTED};
use crate::review::View;
use crate::terminal;

/// Workspace IDs by name.
type Selection = HashMap<String, String>;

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
    let is_selector = names::means_drifted(pattern, context).await;
    let drifted = if is_selector { Some(context.client.change(DRIFTED, false).await?) } else { None };
    let drifted = drifted.as_ref().map(|selection| HashSet::<_>::from_iter(selection.workspaces()));
    let selected: Selection = names::workspaces(&filter, project, context)
        .await?
        .into_iter()
        .map(|one| one.resource)
        .filter(|one| {
            let is_eligible =
                if one.signalbox.removed_at.is_some() { with_removed } else { ordered.contains(&one.name) };
            let matches = || text::matches_wildcard(pattern, &one.name);
            is_eligible && drifted.as_ref().map_or_else(matches, |names| names.contains(one.name.as_str()))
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

pub(crate) async fn run(
    selected: &Selection,
    new: &NewRun,
    follows: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    let ((change, runs), output) = (context.client.queue_change(selected, new).await?, context.output);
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

//! Resolves user-supplied names. A run is identified by its ID, an ID prefix, its workspace, `latest`, `waiting`, `failed` or `drifted`.

use client::{ClientError, Run, RunFilter, RunSearch, Workspace, WorkspaceFilter};

use super::args::RunArg;
use super::context::Context;
use super::failure::Failure;
use super::terminal;

/// Selects the newest run visible to the user.
pub(crate) const LATEST: &str = "latest";
/// Select each workspace's current such run.
pub(crate) const SELECTORS: [&str; 3] = ["waiting", "failed", DRIFTED];
pub(crate) const DRIFTED: &str = "drifted";
/// `run-` and 16 characters.
const RUN_ID_LENGTH: usize = 20;
/// How many recent runs are searched for an ID prefix.
const MAX_SEARCHED_RUNS: usize = 1000;
const PAGE_SIZE: u32 = 100;
/// How many runs of a workspace are searched for an unfinished one.
const RECENT_RUNS: u32 = 20;

/// Replaces a run argument with the full run ID.
pub(crate) async fn resolve_run(argument: &mut RunArg, context: &Context) -> Result<(), Failure> {
    argument.run = run_id(&argument.run, context).await?;
    Ok(())
}

/// Resolves a run selector to an ID. A workspace name selects its unfinished run, or else its last one.
pub(crate) async fn run_id(meant: &str, context: &Context) -> Result<String, Failure> {
    let client = &context.client;
    if meant == LATEST {
        let page = client.runs(&RunFilter::default(), 1, 1).await?;
        let latest = page.items.into_iter().next().map(|run| run.resource.id);
        return latest.ok_or_else(|| Failure::Local("there are no runs yet".to_owned()));
    }
    if meant.starts_with("run-") && meant.len() >= RUN_ID_LENGTH {
        return Ok(meant.to_owned());
    }
    if meant.starts_with("run-") {
        return find_by_prefix(meant, context).await;
    }
    if SELECTORS.contains(&meant) && matches!(client.workspace(meant).await, Err(ClientError::NotFound(_))) {
        return only_run(meant, context).await;
    }
    let workspace = workspace(meant, context).await?;
    match workspace.current_run.as_deref() {
        Some(current) if current.is_final() => unfinished_since(current, &workspace, context).await,
        Some(current) => Ok(current.id.clone()),
        None => newest_of(&workspace, context).await,
    }
}

/// Whether the name selects the workspaces that have drifted, because none is called so.
pub(crate) async fn means_drifted(name: &str, context: &Context) -> bool {
    name == DRIFTED && matches!(context.client.workspace(name).await, Err(ClientError::NotFound(_)))
}

/// Like [`run_id`], but a workspace name selects the last run that applied code there.
pub(crate) async fn applied_run_id(meant: &str, context: &Context) -> Result<String, Failure> {
    if meant == LATEST || meant.starts_with("run-") || SELECTORS.contains(&meant) {
        return run_id(meant, context).await;
    }
    let operations = ["plan_and_apply", "save_plan", "empty_apply", "destroy"].map(str::to_owned).into();
    let filter = RunFilter {
        workspace_id: Some(workspace(meant, context).await?.id.clone()),
        statuses: Vec::new(),
        search: RunSearch { operations, ..RunSearch::default() },
    };
    let newest = context.client.runs(&filter, 1, PAGE_SIZE).await?;
    match newest.items.into_iter().find(|run| run.status_timestamps.contains_key("applying-at")) {
        Some(run) => Ok(run.resource.id),
        None => Err(Failure::refused(
            format!("none of the newest {PAGE_SIZE} runs of {meant} has applied code"),
            "name the run to undo by its ID",
        )),
    }
}

/// The error for a command that would apply `latest` without a prompt. `command` is the same with the ID.
pub(crate) fn latest_is_unsure(id: &str, command: &str) -> Failure {
    is_unsure(LATEST, id, command)
}

/// The same for any name whose meaning can change with a push.
pub(crate) fn is_unsure(meant: &str, id: &str, command: &str) -> Failure {
    Failure::refused(
        format!(
            "{} now refers to {id}, which may be newer than what you reviewed; nothing was confirmed",
            terminal::line(meant)
        ),
        format!("without a prompt, pass the ID: {command}"),
    )
}

/// The error for a name that has come to mean an undo. `command` undoes that by its ID.
pub(crate) fn names_an_undo(meant: &str, id: &str, command: &str) -> Failure {
    Failure::refused(
        format!(
            "{} refers to {id}, which is itself an undo, so this would bring back what it took back",
            terminal::line(meant)
        ),
        format!("if you want that, pass the ID: {command}"),
    )
}

async fn only_run(selector: &str, context: &Context) -> Result<String, Failure> {
    match &context.client.change(selector, false).await?.runs[..] {
        [run] => Ok(run.id.clone()),
        [] => Err(Failure::refused(
            format!("no workspace has a {selector} run"),
            "`signalbox status` shows what needs you",
        )),
        many => Err(Failure::refused(
            format!("{} workspaces have a {selector} run", many.len()),
            format!(
                "name one of them, or use the `change` commands for all: signalbox change show {selector}"
            ),
        )),
    }
}

/// The newest unfinished run that a user started after `current`, or else `current`. Plan-only runs and saved plans never
/// become a workspace's current run.
async fn unfinished_since(
    current: &Run,
    workspace: &Workspace,
    context: &Context,
) -> Result<String, Failure> {
    let filter = RunFilter { workspace_id: Some(workspace.id.clone()), ..RunFilter::default() };
    let is_automatic = |run: &Run| {
        ["drift-check", "schedule"].contains(&run.signalbox.source.as_str())
            || run.signalbox.commit.as_ref().is_some_and(|commit| commit.is_unmerged())
    };
    let newest = context.client.runs(&filter, 1, RECENT_RUNS).await?.items;
    let mut newer = newest.iter().take_while(|run| run.id != current.id);
    Ok(newer.find(|run| !run.is_final() && !is_automatic(run)).unwrap_or(current).id.clone())
}

async fn newest_of(workspace: &Workspace, context: &Context) -> Result<String, Failure> {
    let filter = RunFilter { workspace_id: Some(workspace.id.clone()), ..RunFilter::default() };
    let page = context.client.runs(&filter, 1, 1).await?;
    let none = || {
        let name = terminal::line(&workspace.name);
        Failure::refused(format!("{name} has no runs yet"), format!("signalbox run start {name} starts one"))
    };
    page.items.into_iter().next().map(|run| run.resource.id).ok_or_else(none)
}

async fn find_by_prefix(prefix: &str, context: &Context) -> Result<String, Failure> {
    let mut found: Vec<Run> = Vec::new();
    let mut next = Some(1);
    let mut seen = 0;
    while let Some(number) = next.filter(|_| seen < MAX_SEARCHED_RUNS) {
        let page = context.client.runs(&RunFilter::default(), number, PAGE_SIZE).await?;
        next = page.next_page().filter(|next| *next > number);
        seen += page.items.len();
        found.extend(page.items.into_iter().filter(|run| run.id.starts_with(prefix)));
    }
    match found.as_slice() {
        [one] => Ok(one.id.clone()),
        [] => Err(Failure::refused(
            format!("no run has an id that starts with {prefix}"),
            format!("the newest {MAX_SEARCHED_RUNS} runs were searched; `signalbox run list` shows ids"),
        )),
        several => {
            let ids: Vec<_> = several.iter().take(5).map(|run| terminal::line(&run.id)).collect();
            Err(Failure::refused(
                format!("{} have an id that starts with {prefix}", text::count(several.len(), "run")),
                format!("type more of it: {}", ids.join(", ")),
            ))
        }
    }
}

/// Looks up a workspace by name. If none exists, the error suggests a similar name.
pub(crate) async fn workspace(name: &str, context: &Context) -> Result<Workspace, Failure> {
    if name.is_empty() {
        return Err(Failure::usage(
            "the workspace's name is empty",
            "`signalbox workspace list` shows the names",
        ));
    }
    let error = match context.client.workspace(name).await {
        Err(error @ ClientError::NotFound(_)) => error,
        found => return Ok(found?),
    };
    let all = context.client.all_workspaces().await.unwrap_or_default();
    let names = || all.iter().map(|workspace| workspace.name.as_str());
    let help = match text::nearest(name, names()) {
        Some(near) => format!("did you mean {}?", terminal::line(near)),
        None if all.is_empty() => "there are no workspaces that you have access to".to_owned(),
        None => "`signalbox workspace list` shows those that you have access to".to_owned(),
    };
    Err(Failure::refused(error.to_string(), help))
}

/// The workspaces that match the filter and are in the project, by name.
pub(crate) async fn workspaces(
    filter: &WorkspaceFilter,
    project: Option<&str>,
    context: &Context,
) -> Result<Vec<Workspace>, Failure> {
    let project_id = match project {
        Some(name) => Some(project_id(name, context).await?),
        None => None,
    };
    let filter = WorkspaceFilter { project_id, ..filter.clone() };
    let (mut all, mut next) = (Vec::new(), Some(1));
    while let Some(number) = next {
        let page = context.client.workspaces(&filter, number, 100).await?;
        next = page.next_page().filter(|next| *next > number);
        all.extend(page.items);
    }
    all.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(all)
}

pub(crate) async fn project_id(name: &str, context: &Context) -> Result<String, Failure> {
    Ok(one_of(context.client.projects().await?, "project", name, |project| &project.name)?.id)
}

/// The only item with this name. `what` is the noun for the error.
pub(crate) fn one_of<T>(
    all: Vec<T>,
    what: &str,
    name: &str,
    name_of: impl Fn(&T) -> &String,
) -> Result<T, Failure> {
    let (mut found, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|item| name_of(item) == name);
    if found.len() > 1 {
        return Err(Failure::refused(format!("more than one {what} is named {name}"), "use its ID"));
    }
    found.pop().ok_or_else(|| {
        let help = match text::nearest(name, others.iter().map(|item| name_of(item).as_str())) {
            Some(near) => format!("did you mean {}?", terminal::line(near)),
            None => "check the name, and that you have access to it".to_owned(),
        };
        Failure::refused(format!("there is no {what} named {name}"), help)
    })
}

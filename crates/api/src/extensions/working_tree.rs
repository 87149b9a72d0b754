//! Plans of a user's working tree (docs/guides/plan-your-edits.md).

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use engine::{Refusal, RunRequest};
use lifecycle::PlanOptions;
use store::RunOptions;
use watcher::{Edit, Preflight, PreflightRun, Selection, Skipped, WorkingTree};
use wire::{
    CommitQuery, EditedFile, FileMode, KnownCommits, QueuedPlan, QueuedPlans, SkippedWorkspace,
    WorkingTreePlan,
};

use crate::jsonapi::{ApiError, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Operation, Plain, Visible, WorkingTreeBody, post};

/// Each remote is compared with each repository, and each name with each workspace.
const MAX_REMOTES: usize = 100;
const MAX_NAMES: usize = 5000;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("/api/signalbox/v1/organizations/{organization}/working-tree/commits", Visible)
            .summary("Fetches the repository of a clone, and says which of the clone's commits it has.")
            .unaudited("changes nothing")
            .conflicts()
            .to(commits),
        post("/api/signalbox/v1/organizations/{organization}/working-tree/plans", Visible)
            .summary("Plans a working tree like a pull request, with a permission check for each workspace.")
            .conflicts()
            .to(plan),
    ]
}

async fn commits(on: InOrganization, request: AuthorizedRequest<CommitQuery>) -> Result<Plain<KnownCommits>> {
    let CommitQuery { remotes, commits } = &request.body;
    at_most(MAX_REMOTES, remotes, "/remotes")?;
    at_most(CommitQuery::MAX_COMMITS, commits, "/commits")?;
    let commits =
        on.reader.api.watcher().known_commits(on.reader.user.principal(), on.id, remotes, commits).await?;
    Ok(Plain(KnownCommits { commits }))
}

async fn plan(on: InOrganization, request: AuthorizedRequest<WorkingTreeBody>) -> Result<Plain<QueuedPlans>> {
    let asked = request.body.0;
    at_most(MAX_NAMES, &asked.workspaces, "/workspaces")?;
    let selection = selection(&asked);
    let options = run_request(&asked, &on.reader.user.name)?;
    let tree = working_tree(asked)?;
    let Preflight { change, changed_files, runs, skipped, notes } = on
        .reader
        .api
        .watcher()
        .plan_working_tree(on.reader.user.principal(), on.id, &tree, &selection, options)
        .await?;
    let plan = |PreflightRun { id, workspace, directory, reason }| QueuedPlan {
        workspace,
        run: id.to_string(),
        directory,
        reason,
    };
    let skip = |Skipped { workspace, reason, is_error }| SkippedWorkspace { workspace, reason, is_error };
    Ok(Plain(QueuedPlans {
        change: change.map(|id| id.to_string()),
        changed_files,
        plans: runs.into_iter().map(plan).collect(),
        skipped: skipped.into_iter().map(skip).collect(),
        notes,
    }))
}

fn selection(asked: &WorkingTreePlan) -> Selection {
    match &asked.workspaces[..] {
        [] if asked.terraform_version.is_some() || asked.upgrade.is_some() => Selection::All,
        [] => Selection::Affected,
        patterns => Selection::Named(patterns.to_vec()),
    }
}

/// The options of every run. The watcher adds its commit, change and refresh.
fn run_request(asked: &WorkingTreePlan, user: &str) -> Result<RunRequest> {
    let plan = PlanOptions { upgrade: asked.upgrade.clone().map(Box::new), ..PlanOptions::default() };
    plan.check(false).map_err(|wrong| invalid("/upgrade", wrong.to_string()))?;
    let version = asked.terraform_version.as_deref().map(str::parse::<versions::Constraint>).transpose();
    let terraform_version =
        version.map_err(|bad| invalid("/terraform-version", format!("{}: {}", bad.what, bad.help)))?;
    let options = RunOptions {
        message: format!("Edits in the working tree of {user}"),
        plan,
        generate_configuration: asked.generate_configuration,
        ..RunOptions::default()
    };
    Ok(RunRequest {
        options,
        source: "signalbox-cli".to_owned(),
        plan_only: true,
        terraform_version,
        ..RunRequest::default()
    })
}

fn working_tree(
    WorkingTreePlan { remotes, parents, branch, files, .. }: WorkingTreePlan,
) -> Result<WorkingTree> {
    at_most(MAX_REMOTES, &remotes, "/remotes")?;
    at_most(WorkingTreePlan::MAX_FILES, &files, "/files")?;
    let mut size = 0;
    let mut edits = Vec::new();
    for EditedFile { path, now } in files {
        let Some(now) = now else {
            edits.push((path, Edit::Deleted));
            continue;
        };
        let bytes = BASE64_STANDARD
            .decode(now.base64)
            .map_err(|error| invalid("/files", format!("a file is not base64: {error}")))?;
        size += bytes.len() as u64;
        let edit = match now.mode {
            FileMode::Plain => Edit::Plain(bytes),
            FileMode::Executable => Edit::Executable(bytes),
            FileMode::Link => Edit::Link(bytes),
        };
        edits.push((path, edit));
    }
    if size > WorkingTreePlan::MAX_BYTES {
        return Err(invalid(
            "/files",
            format!("they have more than {}", text::bytes(WorkingTreePlan::MAX_BYTES)),
        ));
    }
    Ok(WorkingTree { remotes, parents, branch, edits })
}

fn at_most<T>(limit: usize, items: &[T], pointer: &'static str) -> Result<()> {
    match items.len() {
        count if count > limit => {
            Err(invalid(pointer, format!("there are {count}, and the limit is {limit}")))
        }
        _ => Ok(()),
    }
}

fn invalid(pointer: &'static str, detail: String) -> ApiError {
    Refusal::Invalid { pointer, detail }.into()
}

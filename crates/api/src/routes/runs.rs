//! Runs, run actions and run events.

use engine::{Refusal, RunAction};
use jiff::Timestamp;
use lifecycle::baseline::Basis;
use lifecycle::confirmation::{Force, Reason};
use wire::{
    Comment, CreateRun, Document, Included, Many, One, RunAttributes, RunEventAttributes, UnappliedCommits,
};

use super::run_create::{CLOUD_BLOCK, REMOTE_BACKEND, source, validate_run};
use super::{configuration_versions, run_list};
use crate::compound::RUN_INCLUDES;
use crate::document::run_event::TimelineEntry;
use crate::jsonapi::{Include, Result};
use crate::operation::{
    Accepted, Action, AuthorizedRequest, Created, OnNamedWorkspace, OnRun, OnRunEvent, Operation, Plain, get,
    post,
};

const EVENT_INCLUDES: [&str; 2] = ["actor", "comment"];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("/api/v2/runs", Action::QueueRun).summary("Queues a run.").conflicts().to(create),
        get("/api/v2/runs/{run}", Action::Read).summary("Reads a run.").includes(&RUN_INCLUDES).to(read),
        get("/api/v2/workspaces/{workspace}/runs", Action::Read)
            .summary("Lists the runs of a workspace.")
            .includes(&RUN_INCLUDES)
            .parameters(&run_list::PARAMETERS)
            .to(run_list::of_workspace),
        post("/api/v2/runs/{run}/actions/apply", Action::Apply)
            .summary("Confirms the plan of a run.")
            .conflicts()
            .to(confirm),
        post("/api/v2/runs/{run}/actions/discard", Action::Discard)
            .summary("Discards a run.")
            .conflicts()
            .to(|on, request| act(on, request, RunAction::Discard)),
        post("/api/v2/runs/{run}/actions/cancel", Action::Cancel)
            .summary("Cancels a run: Terraform is interrupted once, and given time to stop.")
            .conflicts()
            .to(|on, request| act(on, request, RunAction::Cancel)),
        post("/api/v2/runs/{run}/actions/force-cancel", Action::ForceCancel)
            .summary("Force-cancels a run that has not stopped after a cancel request.")
            .conflicts()
            .to(|on, request| act(on, request, RunAction::ForceCancel)),
        post("/api/v2/runs/{run}/actions/force-execute", Action::Apply)
            .summary("Moves a pending run to the front. The runs ahead of it are discarded or canceled.")
            .conflicts()
            .to(force_execute),
        get("/api/signalbox/v1/runs/{run}/commits", Action::Read)
            .summary("Lists the commits that change the run's workspace, since its last successful run.")
            .conflicts()
            .to(commits),
        get("/api/v2/runs/{run}/run-events", Action::Read)
            .summary("Lists the events of a run.")
            .includes(&EVENT_INCLUDES)
            .to(events),
        get("/api/v2/run-events/{run_event}", Action::Read)
            .summary("Reads a run event.")
            .includes(&EVENT_INCLUDES)
            .to(event),
    ]
}

async fn create(
    on: OnNamedWorkspace,
    ask: AuthorizedRequest<CreateRun>,
) -> Result<Created<One<RunAttributes>>> {
    let wanted = validate_run(ask.body)?;
    let workspace = on.workspace(wanted.workspace).await?;
    let reader = &on.reader;
    let version = match wanted.configuration_version {
        Some(id) => Some(configuration_versions::load_for_run(&reader.api, id, workspace.id).await?),
        None => None,
    };
    let change = wanted.change(&reader.user.name);
    let mut request = wanted.request(version.as_ref(), source(&ask.headers))?;
    request.options.change = change;
    let run = reader.api.engine().queue_run(reader.user.principal(), workspace.id, &request).await?;
    Ok(Created(reader.run_document(&run, &workspace, &ask.include).await?))
}

async fn read(on: OnRun, request: AuthorizedRequest) -> Result<One<RunAttributes>> {
    let mut document = on.reader.run_document(&on.run, &on.workspace, &request.include).await?;
    if on.reader.api.applies_read().is_awaited(&on.run, &request.headers, Timestamp::now()) {
        document.data.attributes.status = "applying".into();
    }
    Ok(document)
}

/// Performs a run action. The engine rechecks the permission in the same call.
async fn act(on: OnRun, request: AuthorizedRequest<Comment>, action: RunAction) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    engine.act(user, on.run.id, action, request.body.comment).await?;
    Ok(Accepted)
}

/// Terraform shows only the plan's log, which lacks later warnings. With `backend "remote"`, it also sends the same request for
/// `-auto-approve` as for a typed `yes`, so it cannot confirm any plan that must never be applied unattended.
async fn confirm(on: OnRun, request: AuthorizedRequest<Comment>) -> Result<Accepted> {
    let basis = on.run.basis().cloned().unwrap_or_default();
    let (client, is_refused): (_, fn(&Reason, &Basis) -> bool) = match source(&request.headers) {
        REMOTE_BACKEND => ("backend \"remote\"", |reason, _| reason.kind().force() == Force::Always),
        CLOUD_BLOCK => ("Terraform", |reason, basis| reason.is_new_input() || reason.arose_since(basis)),
        _ => return act(on, request, RunAction::Apply).await,
    };
    let readiness = on.reader.readiness(&on.run, &on.workspace).await?;
    if let Some(reason) = readiness.warnings().find(|reason| is_refused(reason, &basis)) {
        return Err(Refusal::Conflict(format!(
            "{client} cannot confirm this plan, because {reason}; review it, then use `signalbox run confirm {}` or the web UI",
            on.run.id
        ))
        .into());
    }
    act(on, request, RunAction::Apply).await
}

async fn force_execute(on: OnRun, request: AuthorizedRequest<Comment>) -> Result<Accepted> {
    on.reader.api.engine().force_execute(on.reader.user.principal(), on.run.id, request.body.comment).await?;
    Ok(Accepted)
}

async fn commits(on: OnRun, _: AuthorizedRequest) -> Result<Plain<UnappliedCommits>> {
    Ok(Plain(unapplied_commits(&on).await?))
}

pub(crate) async fn unapplied_commits(on: &OnRun) -> Result<UnappliedCommits> {
    let watcher::Unapplied { commits, has_more } = on.reader.api.watcher().unapplied_commits(&on.run).await?;
    let commits = commits.into_iter().map(|(sha, subject)| wire::CommitSubject { sha, subject }).collect();
    Ok(UnappliedCommits { commits, has_more })
}

async fn events(on: OnRun, request: AuthorizedRequest) -> Result<Many<RunEventAttributes>> {
    let moments = on.reader.timeline(on.run.id).await?;
    let included = event_included(&moments, &request.include);
    let events: Vec<_> = moments.into_iter().map(|moment| moment.event).collect();
    Ok(Document::from(events).including(included))
}

async fn event(on: OnRunEvent, request: AuthorizedRequest) -> Result<One<RunEventAttributes>> {
    let included = event_included(std::slice::from_ref(&on.entry), &request.include);
    Ok(Document::from(on.entry.event).including(included))
}

fn event_included(moments: &[TimelineEntry], include: &Include) -> Included {
    let mut included = Included::default();
    for moment in moments {
        moment.actor.iter().filter(|_| include.has("actor")).for_each(|it| included.add(it));
        moment.comment.iter().filter(|_| include.has("comment")).for_each(|it| included.add(it));
    }
    included
}

//! Runs, run actions and run events.

use engine::RunAction;
use jiff::Timestamp;
use wire::{Comment, CreateRun, Document, Included, Many, One, RunAttributes, RunEventAttributes};

use super::run_create::{source, wanted};
use super::{configuration_versions, run_list};
use crate::compound::RUN_INCLUDES;
use crate::document::run_event::Moment;
use crate::jsonapi::{Include, Result};
use crate::operation::{
    Accepted, Action, Ask, Created, OnNamedWorkspace, OnRun, OnRunEvent, Operation, get, post,
};

const EVENT_INCLUDES: [&str; 2] = ["actor", "comment"];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("/api/v2/runs", Action::QueueRun).says("Queues a run.").conflicts().to(create),
        get("/api/v2/runs/{run}", Action::Read).says("Reads a run.").includes(&RUN_INCLUDES).to(read),
        get("/api/v2/workspaces/{workspace}/runs", Action::Read)
            .says("Lists the runs of a workspace.")
            .includes(&RUN_INCLUDES)
            .parameters(&run_list::PARAMETERS)
            .to(run_list::of_workspace),
        post("/api/v2/runs/{run}/actions/apply", Action::Apply)
            .says("Confirms the plan of a run.")
            .conflicts()
            .to(|on, ask| act(on, ask, RunAction::Apply)),
        post("/api/v2/runs/{run}/actions/discard", Action::Discard)
            .says("Discards a run.")
            .conflicts()
            .to(|on, ask| act(on, ask, RunAction::Discard)),
        post("/api/v2/runs/{run}/actions/cancel", Action::Cancel)
            .says("Cancels a run: Terraform is interrupted once, and given time to stop.")
            .conflicts()
            .to(|on, ask| act(on, ask, RunAction::Cancel)),
        post("/api/v2/runs/{run}/actions/force-cancel", Action::ForceCancel)
            .says("Force-cancels a run that has not stopped after a cancel request.")
            .conflicts()
            .to(|on, ask| act(on, ask, RunAction::ForceCancel)),
        post("/api/v2/runs/{run}/actions/force-execute", Action::Apply)
            .says("Moves a pending run to the front. The runs ahead of it are discarded or canceled.")
            .conflicts()
            .to(force_execute),
        post("/api/signalbox/v1/runs/{run}/actions/release", Action::Apply)
            .says("Lets a pending run start without waiting for its upstream workspaces.")
            .conflicts()
            .to(release),
        get("/api/v2/runs/{run}/run-events", Action::Read)
            .says("Lists the events of a run.")
            .includes(&EVENT_INCLUDES)
            .to(events),
        get("/api/v2/run-events/{run_event}", Action::Read)
            .says("Reads a run event.")
            .includes(&EVENT_INCLUDES)
            .to(event),
    ]
}

async fn create(on: OnNamedWorkspace, ask: Ask<CreateRun>) -> Result<Created<One<RunAttributes>>> {
    let wanted = wanted(ask.body)?;
    let workspace = on.workspace(wanted.workspace).await?;
    let reader = &on.reader;
    let version = match wanted.configuration_version {
        Some(id) => Some(configuration_versions::named(&reader.api, id, workspace.id).await?),
        None => None,
    };
    let change = wanted.change(&reader.user.name);
    let mut request = wanted.request(version.as_ref(), source(&ask.headers))?;
    request.options.change = change;
    let run = reader.api.engine().queue_run(reader.user.principal(), workspace.id, &request).await?;
    Ok(Created(reader.run_document(&run, &workspace, &ask.include).await?))
}

async fn read(on: OnRun, ask: Ask) -> Result<One<RunAttributes>> {
    let mut document = on.reader.run_document(&on.run, &on.workspace, &ask.include).await?;
    if on.reader.api.applies_read().is_awaited(&on.run, &ask.headers, Timestamp::now()) {
        document.data.attributes.status = "applying".into();
    }
    Ok(document)
}

/// Performs a run action. The engine rechecks the permission in the same call.
async fn act(on: OnRun, ask: Ask<Comment>, action: RunAction) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    engine.act(user, on.run.id, action, ask.body.comment).await?;
    Ok(Accepted)
}

async fn force_execute(on: OnRun, ask: Ask<Comment>) -> Result<Accepted> {
    on.reader.api.engine().make_way(on.reader.user.principal(), on.run.id, ask.body.comment).await?;
    Ok(Accepted)
}

async fn release(on: OnRun, ask: Ask<Comment>) -> Result<Accepted> {
    on.reader.api.engine().release_run(on.reader.user.principal(), on.run.id, ask.body.comment).await?;
    Ok(Accepted)
}

async fn events(on: OnRun, ask: Ask) -> Result<Many<RunEventAttributes>> {
    let moments = on.reader.moments(on.run.id).await?;
    let included = event_included(&moments, &ask.include);
    let events: Vec<_> = moments.into_iter().map(|moment| moment.event).collect();
    Ok(Document::from(events).including(included))
}

async fn event(on: OnRunEvent, ask: Ask) -> Result<One<RunEventAttributes>> {
    let included = event_included(std::slice::from_ref(&on.moment), &ask.include);
    Ok(Document::from(on.moment.event).including(included))
}

fn event_included(moments: &[Moment], include: &Include) -> Included {
    let mut included = Included::default();
    for moment in moments {
        moment.actor.iter().filter(|_| include.has("actor")).for_each(|it| included.add(it));
        moment.comment.iter().filter(|_| include.has("comment")).for_each(|it| included.add(it));
    }
    included
}

//! Policy checks and their override.

use std::io::{self, BufReader};
use std::sync::Arc;

use engine::{PullRequestOverride, RunAction};
use lifecycle::Stage;
use lifecycle::id;
use serde::de::DeserializeOwned;
use store::{Run, Workspace};
use wire::{Comment, Included, One, PolicyCheck, PolicyCheckAttributes, Relationship};

use crate::document::{policy_check, stage};
use crate::jsonapi::{ApiError, Include, Result, paginate};
use crate::operation::{Action, AuthorizedRequest, OnRun, Operation, Page, PlainText, Raw, get, post};
use crate::reader::Reader;
use crate::{ApiState, log};

const INCLUDES: [&str; 2] = ["run", "run.workspace"];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/api/v2/runs/{run}/policy-checks", Action::Read)
            .summary("Lists the policy checks of a run, at most one.")
            .includes(&INCLUDES)
            .to(of_run),
        get("/api/v2/policy-checks/{policy_check}", Action::Read)
            .summary("Reads a policy check.")
            .includes(&INCLUDES)
            .to(read),
        get("/api/v2/policy-checks/{policy_check}/output", Action::Read)
            .summary("Reads the log of a policy check.")
            .to(output),
        post("/api/v2/policy-checks/{policy_check}/actions/override", Action::OverridePolicies)
            .summary("Overrides the failed soft-mandatory policies.")
            .conflicts()
            .to(override_),
    ]
}

type OnPolicyCheck = OnRun<id::PolicyCheck>;

/// The policy check of a run, if it has one.
pub(crate) async fn of<K>(on: &OnRun<K>, run: &Run) -> Result<Option<PolicyCheck>> {
    let (reader, workspace) = (&on.reader, &on.workspace);
    if !policy_check::exists(run, reader.user.policies(workspace)) {
        return Ok(None);
    }
    let report = report(&reader.api, run).await?;
    let mut check = policy_check::resource(run, reader.user.access(workspace), report);
    match reader.api.engine().pull_request_override(run).await? {
        Some(PullRequestOverride::Possible) => check.attributes.actions.is_overridable = true,
        Some(PullRequestOverride::Done) => check.attributes.status = "overridden".into(),
        Some(PullRequestOverride::Outdated) | None => {}
    }
    Ok(Some(check))
}

/// Loads the policy report. An unreadable report yields `None`, since the run record has the outcome and counts.
pub(crate) async fn report<T: DeserializeOwned + Send + 'static>(
    api: &ApiState,
    run: &Run,
) -> Result<Option<T>> {
    let Some(digest) = run.policy.as_ref().map(|policy| policy.report) else { return Ok(None) };
    let unreadable = |error: &dyn std::fmt::Display| {
        tracing::error!(run = %run.id, %error, "the policy report can't be read");
        Ok(None)
    };
    let blob = match api.store().blobs().open(digest).await {
        Ok(blob) => blob,
        Err(error) => return unreadable(&error),
    };
    // Parsed JSON takes several times its encoded size.
    let size = 4 * blob.len();
    let share = api.budget().take(size).await?;
    let parse = move || serde_json::from_reader(BufReader::with_capacity(64 * 1024, blob.reader()));
    match async_util::spawn_blocking(parse).await.map_err(io::Error::other)? {
        Ok(report) => {
            share.hold(size);
            Ok(Some(report))
        }
        Err(error) => unreadable(&error),
    }
}

async fn found(on: &OnPolicyCheck, run: &Run) -> Result<PolicyCheck> {
    of(on, run).await?.ok_or_else(|| ApiError::not_found(run.id.policy_check().described()))
}

async fn read(on: OnPolicyCheck, request: AuthorizedRequest) -> Result<One<PolicyCheckAttributes>> {
    let check = found(&on, &on.run).await?;
    let included = included(&on.reader, &on.run, &on.workspace, &request.include).await?;
    Ok(One::from(check).including(included))
}

async fn of_run(on: OnRun, request: AuthorizedRequest) -> Result<Page<PolicyCheckAttributes>> {
    let cut = paginate(request.page, of(&on, &on.run).await?.into_iter().collect());
    let included = match cut.items.is_empty() {
        true => Included::default(),
        false => included(&on.reader, &on.run, &on.workspace, &request.include).await?,
    };
    Ok(request.paged(cut.total, cut.items).including(included))
}

async fn included(reader: &Reader, run: &Run, workspace: &Workspace, include: &Include) -> Result<Included> {
    let mut included = Included::default();
    if !include.reaches("run") {
        return Ok(included);
    }
    let resource = reader.run_resource(run, workspace).await?;
    if include.has("run.workspace") {
        let mut workspace = reader.workspace_resource(workspace).await?;
        let run = resource.identifier();
        let links = &mut workspace.relationships;
        for back in [&mut links.current_run, &mut links.locked_by] {
            if back.to_one() == Some(&run) {
                *back = Relationship::default();
            }
        }
        included.add(&workspace);
    }
    included.add(&resource);
    Ok(included)
}

/// Returns the check's log so far, without STX and ETX markers.
async fn output(on: OnPolicyCheck, _: AuthorizedRequest) -> Result<Raw<PlainText>> {
    found(&on, &on.run).await?;
    let file = on.reader.api.engine().open_log(&on.run, Stage::PolicyCheck).await?.map(Arc::new);
    let over = stage::is_stage_finished(&on.run, Stage::PolicyCheck, true);
    let length = log::length(file.as_ref(), over).await?;
    Ok(Raw::with(log::body(file, log::Part::raw(length)).await?, []))
}

async fn override_(
    on: OnPolicyCheck,
    request: AuthorizedRequest<Comment>,
) -> Result<One<PolicyCheckAttributes>> {
    found(&on, &on.run).await?;
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let run = engine.act(user, on.run.id, RunAction::OverridePolicies, request.body.comment).await?;
    Ok(found(&on, &run).await?.into())
}

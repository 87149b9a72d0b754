//! One resource's attributes and history.

use std::collections::BTreeSet;
use std::io::BufReader;

use lifecycle::id::RunId;
use review::PlanMarks;
use review::state::{Attributes, NotShown, State};
use store::{Blob, ChangeSource, PageRequest, ResourceEvent, Run, RunFilter, StateStorage};
use wire::{ResourceDetails, RunState};

use super::origin;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};
use crate::reader::Reader;

pub(super) const PARAMETERS: [Parameter; 2] = [
    Parameter::required(
        "address",
        "The address of a resource instance, as `terraform state list` prints it.",
    ),
    Parameter::new("limit", "How many changes to list. The default is 20, and the limit is 1,000."),
];

const MAX_ADDRESS_BYTES: usize = 4096;
/// How many runs are searched for the latest plan.
const RECENT_RUNS: u32 = 20;

pub(super) async fn show(on: OnWorkspace, request: AuthorizedRequest) -> Result<Plain<ResourceDetails>> {
    let address = request
        .query
        .get("address")
        .filter(|address| address.len() <= MAX_ADDRESS_BYTES && !address.contains('\0'));
    let address = address.ok_or_else(|| {
        ApiError::bad_parameter(
            "address",
            format!("name a resource's address, of at most {MAX_ADDRESS_BYTES} bytes"),
        )
    })?;
    let masked = Box::pin(on.reader.api.engine().masked_address(&on.workspace, address)).await?;
    store::audit_fact("address", masked.as_str());
    let limit = request.query.number::<usize>("limit")?.unwrap_or(20).min(1000);
    let (mut events, is_complete) =
        Box::pin(on.reader.api.engine().resource_history(&on.workspace, &masked, limit + 1)).await?;
    let found = match attributes(&on, address).await? {
        Err(_) if events.is_empty() && is_complete => {
            return Err(ApiError::not_found(format_args!(
                "resource {address:.200} in {}",
                on.workspace.name
            )));
        }
        found => found,
    };
    let has_more = events.len() > limit;
    events.truncate(limit);
    let shown = found.as_ref().ok();
    Ok(Plain(ResourceDetails {
        address: address.to_owned(),
        attributes: shown.map(|shown| shown.values.clone()),
        lines: shown.map(|shown| shown.lines.clone()).unwrap_or_default(),
        provider: shown.and_then(|shown| shown.provider.clone()),
        status: shown.and_then(|shown| shown.status.clone()),
        absence: found.err(),
        history: history(&on.reader, &masked, events).await?,
        has_more,
        is_indexing: !is_complete,
    }))
}

/// The inner error says why the resource has none.
async fn attributes(on: &OnWorkspace, address: &str) -> Result<std::result::Result<Attributes, String>> {
    let api = &on.reader.api;
    if let Some(StateStorage::Backend(kind)) = &on.workspace.state_storage {
        return Ok(Err(format!("the {kind} backend stores the state")));
    }
    let Some(version) = api.store().current_state(on.workspace.id).await? else {
        return Ok(Err(NotShown::Absent.to_string()));
    };
    let secrets = api.engine().state_secrets(&on.workspace, &[&version]).await?;
    if !secrets.are_all {
        let why =
            "the state is a rollback to a version whose secrets are unknown; download the state to read them";
        return Ok(Err(why.to_owned()));
    }
    let address = address.to_owned();
    let share = api.budget().take(2 * version.size).await?;
    let bytes = api.store().blobs().read(on.reader.content(&version)?).await?;
    let plans = latest_plans(on, version.run.as_slice()).await?;
    Ok(async_util::blocking(move || {
        let _share = share;
        let mut state = State::parse(&bytes).map_err(|error| error.to_string())?;
        // An uploaded state can be older than its version says.
        if version.run.is_none() || state.lacks_marks() {
            let mut marks = PlanMarks::default();
            // Without the marks of an unreadable plan, the values stay hidden.
            plans.iter().for_each(|plan| drop(marks.add(BufReader::new(plan.reader()))));
            state.add_marks(&marks);
        }
        state.resource(&address, &secrets.texts).map_err(|why| why.to_string())
    })
    .await)
}

/// The JSON of the workspace's latest plan, and of the plans that wrote its states.
pub(super) async fn latest_plans(on: &OnWorkspace, writers: &[RunId]) -> Result<Vec<Blob>> {
    let store = on.reader.api.store();
    let filter = RunFilter { workspace: Some(on.workspace.id), ..RunFilter::default() };
    let recent = store.newest_runs(&filter, PageRequest::first(RECENT_RUNS)).await?.items;
    let writers = store.runs_with(writers).await?;
    let json = |run: &Run| run.plan.as_ref()?.plan_json;
    let mut plans = Vec::new();
    for digest in
        BTreeSet::from_iter(recent.iter().find_map(json).into_iter().chain(writers.values().filter_map(json)))
    {
        plans.extend(store::unless_lost(store.blobs().open(digest).await)?);
    }
    Ok(plans)
}

async fn history(
    reader: &Reader,
    address: &str,
    events: Vec<ResourceEvent>,
) -> Result<Vec<wire::ResourceEvent>> {
    let (mut runs, mut states) = (Vec::new(), Vec::new());
    for event in &events {
        match event.source {
            ChangeSource::Run(id) => runs.push(id),
            ChangeSource::State(id) => states.push(id),
        }
    }
    let (runs, states) =
        (reader.api.store().runs_with(&runs).await?, reader.api.store().state_versions_with(&states).await?);
    let origins = origin::of_runs(reader, &Vec::from_iter(runs.values())).await?;
    // Retention may have deleted a source since.
    let document = |ResourceEvent { source, at, change }| {
        let run = if let ChangeSource::Run(id) = source { Some(runs.get(&id)?) } else { None };
        let origin = match source {
            ChangeSource::Run(id) => origins.get(&id)?.clone(),
            ChangeSource::State(id) => {
                let state = states.get(&id)?;
                let cause = format!("State serial {}, stored by {}", state.meta.serial, state.created_by);
                wire::RunOrigin { cause, ..wire::RunOrigin::default() }
            }
        };
        let has_moved_away = change.moved_from.as_deref() == Some(address);
        Some(wire::ResourceEvent {
            at,
            action: change.action,
            attributes: change.attributes,
            moved_from: change.moved_from.filter(|_| !has_moved_away),
            moved_to: has_moved_away.then_some(change.address),
            run: run.map(|run| run.id.to_string()),
            run_state: run.map(|run| RunState::Known(run.state)),
            state_version: if let ChangeSource::State(id) = source { Some(id.to_string()) } else { None },
            origin,
        })
    };
    Ok(events.into_iter().filter_map(document).collect())
}

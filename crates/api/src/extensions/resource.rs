//! One resource's attributes and history.

use review::state::{Attributes, State};
use store::{ChangeSource, ResourceEvent, StateStorage};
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
    let limit = request.query.number::<usize>("limit")?.unwrap_or(20).min(1000);
    let (mut events, is_complete) =
        Box::pin(on.reader.api.engine().resource_history(&on.workspace, address, limit + 1)).await?;
    let mut details = ResourceDetails::default();
    match attributes(&on, address).await? {
        Ok(Attributes { status, provider, values, lines }) => {
            (details.status, details.provider) = (status, provider);
            (details.attributes, details.lines) = (Some(values), lines);
        }
        Err(_) if events.is_empty() && is_complete => {
            return Err(ApiError::not_found(format_args!(
                "resource {address:.200} in {}",
                on.workspace.name
            )));
        }
        Err(absence) => details.absence = Some(absence),
    }
    (details.address, details.has_more, details.is_indexing) =
        (address.to_owned(), events.len() > limit, !is_complete);
    events.truncate(limit);
    details.history = history(&on.reader, address, events).await?;
    Ok(Plain(details))
}

/// The inner error says why the resource has none.
async fn attributes(on: &OnWorkspace, address: &str) -> Result<std::result::Result<Attributes, String>> {
    const ABSENT: &str = "it is not in the current state";
    let api = &on.reader.api;
    if let Some(StateStorage::Backend(kind)) = &on.workspace.state_storage {
        return Ok(Err(format!("the {kind} backend stores the state")));
    }
    let Some(version) = api.store().current_state(on.workspace.id).await? else {
        return Ok(Err(ABSENT.to_owned()));
    };
    let (mask, address) = (api.engine().mask_of(&on.workspace).await?, address.to_owned());
    let share = api.budget().take(2 * version.size).await?;
    let bytes = api.store().blobs().read(on.reader.content(&version)?).await?;
    Ok(async_util::blocking(move || {
        let _share = share;
        let state = State::parse(&bytes).map_err(|error| error.to_string())?;
        let has_secret = |text: &str| mask.as_ref().is_some_and(|mask| mask.is_in(text));
        state.resource(&address, &has_secret).ok_or_else(|| ABSENT.to_owned())
    })
    .await)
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
        let mut event = wire::ResourceEvent::default();
        match source {
            ChangeSource::Run(id) => {
                (event.run, event.run_state) =
                    (Some(id.to_string()), Some(RunState::Known(runs.get(&id)?.state)));
                event.origin = origins.get(&id)?.clone();
            }
            ChangeSource::State(id) => {
                let state = states.get(&id)?;
                event.state_version = Some(id.to_string());
                event.origin.cause =
                    format!("State serial {}, stored by {}", state.meta.serial, state.created_by);
            }
        }
        (event.at, event.action, event.attributes) = (at, change.action, change.attributes);
        match change.moved_from {
            Some(old) if old == address => event.moved_to = Some(change.address),
            old => event.moved_from = old,
        }
        Some(event)
    };
    Ok(events.into_iter().filter_map(document).collect())
}

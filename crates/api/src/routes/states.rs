//! State versions and outputs.

use lifecycle::id::StateVersionId;
use lifecycle::{Backing, BackingChange};
use store::{StateOutput, StateStorage, StateVersion, Workspace};
use wire::{
    Body, Document, Included, Many, One, StateContents, StateOutputAttributes, StateResourceAttributes,
    StateVersionAttributes,
};

use crate::document::{state_version, user};
use crate::jsonapi::{ApiError, Fault, Include, Parameter, Result, identity, paginate};
use crate::operation::{
    Accepted, Action, AnyStateVersion, AuthorizedRequest, Download, NO_STATE_VALUES, OnAnyStateVersion,
    OnNamedWorkspace, OnOutput, OnStateVersion, OnWorkspace, Operation, Page, TerraformJson, get, patch,
    post,
};
use crate::reader::Reader;
use crate::resource_counts::if_valid;

const INCLUDES: [&str; 5] = ["outputs", "run", "created_by", "run.created_by", "run.configuration_version"];

const STATUS: [Parameter; 1] = [Parameter::new("filter[status]", "Only finalized versions are listed.")];

const WORKSPACE: [Parameter; 2] = [
    Parameter::required("filter[organization][name]", "The name of the organization."),
    Parameter::required("filter[workspace][name]", "The name of the workspace."),
];

/// The backing data actions: path, change and summary.
const BACKING: [(&str, BackingChange, &str); 3] = [
    (
        "/api/v2/state-versions/{state_version}/actions/soft_delete_backing_data",
        BackingChange::SoftDelete,
        "Soft-deletes the content of an earlier state version.",
    ),
    (
        "/api/v2/state-versions/{state_version}/actions/restore_backing_data",
        BackingChange::Restore,
        "Restores the soft-deleted content of a state version.",
    ),
    (
        "/api/v2/state-versions/{state_version}/actions/permanently_delete_backing_data",
        BackingChange::Delete,
        "Permanently deletes the soft-deleted content of a state version.",
    ),
];

pub(super) fn operations() -> Vec<Operation> {
    let backing = BACKING.map(|(path, change, summary)| {
        post(path, Action::Manage)
            .summary(summary)
            .conflicts()
            .to(move |on, _: AuthorizedRequest| change_backing(on, change))
    });
    let others = vec![
        get("/api/v2/state-versions", Action::ViewState)
            .summary("Lists state versions by organization and workspace name.")
            .includes(&INCLUDES)
            .parameters(&WORKSPACE)
            .parameters(&STATUS)
            .unaudited(NO_STATE_VALUES)
            .to(search),
        get("/api/v2/workspaces/{workspace}/state-versions", Action::ViewState)
            .summary("Lists the state versions of a workspace.")
            .includes(&INCLUDES)
            .parameters(&STATUS)
            .unaudited(NO_STATE_VALUES)
            .to(list),
        patch("/api/v2/workspaces/{workspace}/state-versions", Action::WriteState)
            .summary("Rolls back to an earlier state version, by copying it.")
            .conflicts()
            .to(roll_back),
        get("/api/v2/workspaces/{workspace}/resources", Action::ViewState)
            .summary("Lists the resources in the current state.")
            .conflicts()
            .unaudited(NO_STATE_VALUES)
            .to(resources),
        get("/api/v2/workspaces/{workspace}/current-state-version", Action::ViewState)
            .summary("Reads the current state version.")
            .includes(&INCLUDES)
            .unaudited(NO_STATE_VALUES)
            .to(current),
        get("/api/v2/workspaces/{workspace}/current-state-version-outputs", Action::ViewOutputs)
            .summary("Lists the outputs of the current state version.")
            .conflicts()
            .unaudited(NO_STATE_VALUES)
            .to(current_outputs),
        get("/api/v2/state-versions/{state_version}", Action::ViewState)
            .summary("Reads a state version.")
            .includes(&INCLUDES)
            .unaudited(NO_STATE_VALUES)
            .to(read),
        get("/api/v2/state-versions/{state_version}/download", Action::ReadState)
            .summary("Downloads the raw state file.")
            .to(download),
        get("/api/v2/state-versions/{state_version}/json-download", Action::ReadState)
            .summary("Downloads a state in `terraform show -json` format, if available.")
            .to(download_json),
        get("/api/v2/state-versions/{state_version}/outputs", Action::ViewOutputs)
            .summary("Lists the outputs of a state version.")
            .conflicts()
            .unaudited(NO_STATE_VALUES)
            .to(outputs),
        get("/api/v2/state-version-outputs/{state_version_output}", Action::ViewOutputs)
            .summary("Reads an output, with its value even if it is sensitive.")
            .conflicts()
            .to(output),
    ];
    others.into_iter().chain(backing).collect()
}

async fn include(
    reader: &Reader,
    version: &StateVersion,
    workspace: &Workspace,
    include: &Include,
    included: &mut Included,
) -> Result<()> {
    if include.has("outputs") {
        for output in reader.included_outputs(version).await? {
            included.add(&state_version::listed_output(version.id, output));
        }
    }
    if include.has("created_by") {
        included.add(&user::resource(&version.created_by));
    }
    if include.reaches("run")
        && let Some(run) = version.run
    {
        let run = reader.api.store().run(run).await?;
        reader.add_included_run(&run, workspace, include, "run.", included).await?;
    }
    Ok(())
}

async fn document(
    reader: &Reader,
    version: &StateVersion,
    workspace: &Workspace,
    wanted: &Include,
) -> Result<One<StateVersionAttributes>> {
    let names = reader.output_names(version).await?;
    let mut included = Included::default();
    include(reader, version, workspace, wanted, &mut included).await?;
    let mut resource = reader.state_version_resource(version, Some(&names));
    resource.attributes.contents = contents(reader, version).await?;
    if let Some(commit) = commit(reader, version).await? {
        resource.attributes.vcs_commit_sha = Some(commit.sha);
        resource.attributes.vcs_commit_url =
            commit.pinned.and_then(|pinned| pinned.links).map(|links| links.commit_url);
    }
    Ok(Document::from(resource).including(included))
}

/// Summarizes a state's resources, unless it is too large, encrypted or deleted.
async fn contents(reader: &Reader, version: &StateVersion) -> Result<StateContents> {
    const MAX_STATE_BYTES: u64 = 8 << 20;
    if version.size > MAX_STATE_BYTES || version.meta.is_encrypted() || version.backing != Backing::Available
    {
        return Ok(StateContents::default());
    }
    let resources = if_valid(reader.api.store().blobs().state_resources(version.digest).await)?;
    let Some(resources) = resources else { return Ok(StateContents::default()) };
    Ok(state_version::contents(&reader.masked_resources(version, resources).await?))
}

/// Returns the commit of the run that wrote the state.
async fn commit(reader: &Reader, version: &StateVersion) -> Result<Option<store::Commit>> {
    let store = reader.api.store();
    let Some(run) = version.run else { return Ok(None) };
    let Some(configuration) = store.run(run).await?.configuration_version else { return Ok(None) };
    Ok(store.configuration_version(configuration).await?.commit)
}

async fn page(
    reader: &Reader,
    workspace: &Workspace,
    request: &AuthorizedRequest,
) -> Result<Page<StateVersionAttributes>> {
    // Only finalized versions are listed.
    if request.query.list("filter[status]").is_some_and(|statuses| !statuses.contains(&"finalized")) {
        return Ok(request.paged(0, vec![]));
    }
    let found = reader.api.store().state_versions(workspace.id, request.page).await?;
    let mut included = Included::default();
    let mut resources = Vec::with_capacity(found.items.len());
    for version in &found.items {
        // Listing outputs reads each state file, so do it only on request.
        let names =
            if request.include.has("outputs") { Some(reader.output_names(version).await?) } else { None };
        include(reader, version, workspace, &request.include, &mut included).await?;
        resources.push(reader.state_version_resource(version, names.as_deref()));
    }
    Ok(request.paged(found.total, resources).including(included))
}

async fn search(on: OnNamedWorkspace, request: AuthorizedRequest) -> Result<Page<StateVersionAttributes>> {
    let required = |name: &str| {
        let missing = || {
            ApiError::bad_parameter(
                name,
                "this parameter is required: state versions are listed by workspace",
            )
        };
        request.query.get(name).ok_or_else(missing)
    };
    let organization = required("filter[organization][name]")?;
    let name = required("filter[workspace][name]")?;
    let workspace = on.workspace_by_name(organization, name).await?;
    page(&on.reader, &workspace, &request).await
}

async fn list(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<StateVersionAttributes>> {
    page(&on.reader, &on.workspace, &request).await
}

/// A rollback request, of which only the relationships are used.
type RollBack = Body<serde_json::Map<String, serde_json::Value>>;

async fn roll_back(
    on: OnWorkspace,
    request: AuthorizedRequest<RollBack>,
) -> Result<One<StateVersionAttributes>> {
    const TO: &str = "rollback-state-version";
    let to = request.body.data.relationships.id(TO);
    let missing = || {
        ApiError::invalid(vec![Fault::at(
            format!("/data/relationships/{TO}"),
            "is required: an earlier state version",
        )])
    };
    let to = identity(to.ok_or_else(missing)?)?;
    let Reader { api, user } = &on.reader;
    let version = api.engine().roll_back_state(user.principal(), on.workspace.id, to).await?;
    document(&on.reader, &version, &on.workspace, &request.include).await
}

async fn resources(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<StateResourceAttributes>> {
    let version = current_state(&on).await?;
    let cut = paginate(request.page, on.reader.api.store().blobs().state_resources(version.digest).await?);
    let resources = on.reader.masked_resources(&version, cut.items).await?;
    let documents = resources.into_iter().map(|resource| state_version::resource_in(&version, resource));
    Ok(request.paged(cut.total, documents.collect()))
}

async fn read(on: OnAnyStateVersion, request: AuthorizedRequest) -> Result<One<StateVersionAttributes>> {
    match &on.version {
        AnyStateVersion::Stored(kept) => document(&on.reader, &kept.0, &kept.1, &request.include).await,
        AnyStateVersion::Pending(upload) => Ok(on.reader.state_upload_resource(upload).into()),
    }
}

/// Returns the current state version, or 404 if there is none or an external backend stores it.
pub(crate) async fn current_state(on: &OnWorkspace) -> Result<StateVersion> {
    if let Some(StateStorage::Backend(kind)) = &on.workspace.state_storage {
        return Err(ApiError::not_found(format_args!(
            "a state of workspace {} here, because its backend {kind:?} stores it",
            on.workspace.name
        )));
    }
    let state = on.reader.api.store().current_state(on.workspace.id).await?;
    let missing = || ApiError::not_found(format_args!("a state version of workspace {}", on.workspace.name));
    state.ok_or_else(missing)
}

async fn current(on: OnWorkspace, request: AuthorizedRequest) -> Result<One<StateVersionAttributes>> {
    document(&on.reader, &current_state(&on).await?, &on.workspace, &request.include).await
}

fn listed(version: StateVersionId, outputs: Vec<StateOutput>) -> Vec<wire::StateOutput> {
    outputs.into_iter().map(|output| state_version::listed_output(version, output)).collect()
}

async fn current_outputs(on: OnWorkspace, _: AuthorizedRequest) -> Result<Many<StateOutputAttributes>> {
    if let Some(StateStorage::Backend(_)) = on.workspace.state_storage
        && let Some(outputs) = on.reader.recorded_outputs(&on.workspace, None).await?
    {
        return Ok(listed(on.workspace.id.sibling(), outputs).into());
    }
    let version = current_state(&on).await?;
    Ok(listed(version.id, on.reader.outputs(&version).await?).into())
}

async fn outputs(on: OnStateVersion, request: AuthorizedRequest) -> Result<Page<StateOutputAttributes>> {
    let cut = paginate(request.page, on.reader.outputs(&on.version).await?);
    Ok(request.paged(cut.total, listed(on.version.id, cut.items)))
}

async fn output(on: OnOutput, _: AuthorizedRequest) -> Result<One<StateOutputAttributes>> {
    let outputs = match &on.version {
        Some(version) => on.reader.outputs(version).await?,
        None => on.reader.recorded_outputs(&on.workspace, None).await?.unwrap_or_default(),
    };
    let not_found = || ApiError::not_found(on.id.described());
    let output = outputs.into_iter().find(|output| on.id.matches(output)).ok_or_else(not_found)?;
    store::audit_fact("output", output.name.as_str());
    if output.sensitive {
        on.reader
            .api
            .engine()
            .workspace_for(on.reader.user.principal(), on.workspace.id, Action::ReadOutputs)
            .await?;
        on.reader.share_secrets_of(on.workspace.id, on.version.as_ref()).await?;
    }
    Ok(state_version::single_output(on.id.state_version, output).into())
}

async fn change_backing(on: OnStateVersion, change: BackingChange) -> Result<Accepted> {
    let Reader { api, user } = &on.reader;
    api.admin().change_state_backing(user.principal(), &on.version, change).await?;
    Ok(Accepted)
}

async fn download_json(on: OnStateVersion, request: AuthorizedRequest) -> Result<Download<TerraformJson>> {
    let missing = || ApiError::not_found(format_args!("JSON of {}", on.version.id.described()));
    on.reader.content(&on.version)?;
    on.reader.share_secrets_of(on.version.workspace, Some(&on.version)).await?;
    Download::blob(&on.reader.api, &request.headers, on.version.json.ok_or_else(missing)?).await
}

async fn download(on: OnStateVersion, request: AuthorizedRequest) -> Result<Download<TerraformJson>> {
    on.reader.share_secrets_of(on.version.workspace, Some(&on.version)).await?;
    Download::blob(&on.reader.api, &request.headers, on.reader.content(&on.version)?).await
}

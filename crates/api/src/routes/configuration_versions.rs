//! Creating, uploading and reading configuration versions.

use lifecycle::BackingChange;
use lifecycle::id::{ConfigurationVersionId, WorkspaceId};
use store::{ConfigurationPurpose, ConfigurationStatus, ConfigurationVersion};
use wire::{
    Body, ConfigurationVersionAttributes, Included, IngressAttributesAttributes, NewConfigurationVersion, One,
};

use super::run_create::{CONFIGURATION_VERSION, source};
use crate::ApiState;
use crate::document::configuration_version;
use crate::jsonapi::{ApiError, Fault, Include, Result};
use crate::operation::{
    Accepted, Action, Archive, AuthorizedRequest, Created, Download, EmptyOk, OnConfigurationUpload,
    OnConfigurationVersion, OnRun, OnWorkspace, Operation, Page, SecretInPath, Upload, get, post, put,
};
use crate::reader::Reader;
use crate::spool;

const INCLUDES: [&str; 1] = ["ingress_attributes"];

/// The backing data actions: path, change and summary.
const BACKING: [(&str, BackingChange, &str); 4] = [
    (
        "/api/v2/configuration-versions/{configuration_version}/actions/archive",
        BackingChange::Archive,
        "Archives an unused configuration version, deleting its content.",
    ),
    (
        "/api/v2/configuration-versions/{configuration_version}/actions/soft_delete_backing_data",
        BackingChange::SoftDelete,
        "Soft-deletes the content of a configuration version that no run needs.",
    ),
    (
        "/api/v2/configuration-versions/{configuration_version}/actions/restore_backing_data",
        BackingChange::Restore,
        "Restores the soft-deleted content of a configuration version.",
    ),
    (
        "/api/v2/configuration-versions/{configuration_version}/actions/permanently_delete_backing_data",
        BackingChange::Delete,
        "Permanently deletes the soft-deleted content of a configuration version.",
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
        get("/api/v2/workspaces/{workspace}/configuration-versions", Action::Read)
            .summary("Lists the configuration versions of a workspace.")
            .to(list),
        post("/api/v2/workspaces/{workspace}/configuration-versions", Action::QueueRun)
            .summary("Creates a configuration version. The response has the URL for uploading its content.")
            .to(create),
        put("/uploads/configuration-versions/{configuration_version}/content/{secret}", SecretInPath)
            .summary("Uploads the content of a configuration version, as a tar.gz.")
            .conflicts()
            .to(receive),
        get("/api/v2/configuration-versions/{configuration_version}", Action::Read)
            .summary("Reads a configuration version.")
            .includes(&INCLUDES)
            .to(read),
        get("/api/v2/configuration-versions/{configuration_version}/download", Action::ReadConfiguration)
            .summary("Downloads the content of a configuration version.")
            .to(download),
        get("/api/v2/configuration-versions/{configuration_version}/ingress-attributes", Action::Read)
            .summary("Reads the commit of a configuration version.")
            .to(ingress_attributes),
        get("/api/v2/runs/{run}/configuration-version", Action::Read)
            .summary("Reads the configuration version of a run.")
            .includes(&INCLUDES)
            .to(of_run),
        get("/api/v2/runs/{run}/configuration-version/download", Action::ReadConfiguration)
            .summary("Downloads the configuration of a run.")
            .to(download_of_run),
    ];
    others.into_iter().chain(backing).collect()
}

async fn list(on: OnWorkspace, request: AuthorizedRequest) -> Result<Page<ConfigurationVersionAttributes>> {
    let found = on.reader.api.store().configuration_versions(on.workspace.id, request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(configuration_version::resource).collect()))
}

async fn create(
    on: OnWorkspace,
    request: AuthorizedRequest<Body<NewConfigurationVersion>>,
) -> Result<Created<One<ConfigurationVersionAttributes>>> {
    let wanted = request.body.data.attributes;
    let purpose = ConfigurationPurpose {
        speculative: wanted.speculative.unwrap_or(false),
        provisional: wanted.provisional.unwrap_or(false),
        auto_queue_runs: wanted.auto_queue_runs.unwrap_or(true),
    };
    let Reader { api, user } = &on.reader;
    let source = source(&request.headers);
    let version =
        api.engine().begin_configuration_upload(user.principal(), on.workspace.id, purpose, source).await?;
    let address = api.configuration_upload_url(version.id);
    Ok(Created(configuration_version::with_upload_url(&version, address).into()))
}

async fn receive(on: OnConfigurationUpload, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let received = store_upload(&on, request).await;
    if is_terraform(&on.version.source)
        && let Some(why) = received.as_ref().err().and_then(ApiError::rejected_content)
    {
        if on.api.store().configuration_version(on.version.id).await?.status == ConfigurationStatus::Pending {
            on.api.engine().reject_configuration(&on.version, why.to_owned()).await?;
        }
        return Ok(EmptyOk);
    }
    received.map_err(ApiError::in_status_line)
}

/// Terraform shows only the status code of a failed upload, and polls an errored version until it times out. A rejected
/// upload from Terraform therefore appears to succeed, and run creation reports the reason.
fn is_terraform(source: &str) -> bool {
    source.starts_with("terraform")
}

async fn store_upload(on: &OnConfigurationUpload, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let engine = on.api.engine();
    // This is a retry of a completed upload, whose run may not have been queued yet.
    if on.version.digest().is_some() {
        engine.queue_run_of(&on.version).await?;
        return Ok(EmptyOk);
    }
    let archive = spool::archive(engine, &request.headers, request.body.0).await?;
    engine.finish_configuration(&on.version, archive).await?;
    Ok(EmptyOk)
}

async fn read(
    on: OnConfigurationVersion,
    request: AuthorizedRequest,
) -> Result<One<ConfigurationVersionAttributes>> {
    let mut document = document(&on.version, &request.include);
    let is_rejected = matches!(on.version.status, ConfigurationStatus::Errored { .. });
    if is_rejected && is_terraform(&on.version.source) && is_terraform(source(&request.headers)) {
        document.data.attributes.status = "uploaded".into();
    }
    Ok(document)
}

fn document(version: &ConfigurationVersion, include: &Include) -> One<ConfigurationVersionAttributes> {
    let mut included = Included::default();
    if include.has("ingress_attributes") {
        configuration_version::ingress_attributes(version).iter().for_each(|it| included.add(it));
    }
    One::from(configuration_version::resource(version)).including(included)
}

async fn download(on: OnConfigurationVersion, request: AuthorizedRequest) -> Result<Download<Archive>> {
    content(&on.reader, &request, &on.version).await
}

/// Streams the configuration archive, unless it would reveal the states of other workspaces, or someone's unpushed files.
async fn content(
    Reader { api, user }: &Reader,
    request: &AuthorizedRequest,
    version: &ConfigurationVersion,
) -> Result<Download<Archive>> {
    let missing = || ApiError::not_found(format_args!("the content of {}", version.id.described()));
    let digest = version.digest().ok_or_else(missing)?;
    let pinned = version.commit.as_ref().and_then(|commit| commit.pinned.as_ref());
    if pinned.is_some_and(|commit| commit.is_working_tree())
        && !matches!(user.principal(), authz::Principal::Task(..))
    {
        return Err(ApiError::absent(
            "this configuration cannot be downloaded, because it has the files of a user's working tree",
        ));
    }
    let archive = engine::configuration_archive(api.store(), digest).await?;
    let inspect = move || {
        let found = source_fetch::find_own_data(archive.reader());
        found.map(|found| (found, archive))
    };
    match async_util::spawn_blocking(inspect).await.map_err(std::io::Error::other)?? {
        (None, archive) => Download::verified(archive, &request.headers, digest),
        (Some(path), _) => Err(ApiError::absent(&format!(
            "this configuration cannot be downloaded, because {path:?} is a backup or other data of Signalbox; \
             remove it from the source, and start a new run"
        ))),
    }
}

async fn change_backing(on: OnConfigurationVersion, change: BackingChange) -> Result<Accepted> {
    let Reader { api, user } = &on.reader;
    api.admin().change_configuration_backing(user.principal(), &on.version, change).await?;
    Ok(Accepted)
}

async fn ingress_attributes(
    on: OnConfigurationVersion,
    _: AuthorizedRequest,
) -> Result<One<IngressAttributesAttributes>> {
    let missing = || ApiError::not_found(format_args!("ingress attributes of {}", on.version.id.described()));
    configuration_version::ingress_attributes(&on.version).map(One::from).ok_or_else(missing)
}

/// Loads the run's configuration version. Returns 404 until the configuration has been fetched.
async fn run_configuration(on: &OnRun) -> Result<ConfigurationVersion> {
    let missing = || ApiError::not_found(format_args!("a configuration version of {}", on.run.id));
    let id = on.run.configuration_version.ok_or_else(missing)?;
    on.reader.configuration_version(id, Action::Read).await
}

async fn of_run(on: OnRun, request: AuthorizedRequest) -> Result<One<ConfigurationVersionAttributes>> {
    Ok(document(&run_configuration(&on).await?, &request.include))
}

async fn download_of_run(on: OnRun, request: AuthorizedRequest) -> Result<Download<Archive>> {
    content(&on.reader, &request, &run_configuration(&on).await?).await
}

/// Loads the configuration version for a new run. One from another workspace is reported as missing, to avoid revealing
/// its existence.
pub(super) async fn load_for_run(
    api: &ApiState,
    id: ConfigurationVersionId,
    workspace: WorkspaceId,
) -> Result<ConfigurationVersion> {
    let here = match api.store().configuration_version(id).await {
        Err(store::Error::NotFound(_)) => None,
        found => Some(found?).filter(|version| version.workspace == workspace),
    };
    here.ok_or_else(|| {
        ApiError::invalid(vec![Fault::at(
            CONFIGURATION_VERSION,
            "the workspace has no such configuration version",
        )])
    })
}

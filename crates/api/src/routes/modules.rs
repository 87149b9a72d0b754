//! Terraform's module registry protocol.
//!
//! Terraform shows only the status line of a failed version list, and nothing of a 404. So a refusal that needs an
//! explanation is a 409, with the reason in its status line.

use jiff::Timestamp;
use wire::AvailableVersions;

use crate::jsonapi::{ApiError, Result, Subject};
use crate::operation::{
    Archive, AuthorizedRequest, Download, ModuleLocation, OnModule, OnModuleArchive, OnModuleVersion,
    Operation, Plain, SecretInPath, Visible, get,
};

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/api/registry/v1/modules/{organization}/{module}/{provider}/versions", Visible)
            .summary("Lists the versions of a module.")
            .allow_run_tokens()
            .conflicts()
            .to(versions),
        get("/api/registry/v1/modules/{organization}/{module}/{provider}/{version}/download", Visible)
            .summary("Returns the signed URL of a version's archive in the X-Terraform-Get header.")
            .allow_run_tokens()
            .conflicts()
            .to(download),
        get("/api/registry/v1/archives/{module_version}/{secret}/module.tar.gz", SecretInPath)
            .summary("Downloads the archive of a module version.")
            .to(archive),
    ]
}

/// Includes pending and refused versions, so that a constraint never silently selects an older one.
async fn versions(
    OnModule { module, .. }: OnModule,
    _: AuthorizedRequest,
) -> Result<Plain<AvailableVersions>> {
    module.refresh().await;
    let (error, releases) = (module.error(), module.releases().await?);
    if let Some(error) = error.filter(|_| releases.is_empty()) {
        return Err(ApiError::conflict(format!("cannot read the module's tags: {error}")).in_status_line());
    }
    Ok(Plain(releases.iter().filter(|one| !one.is_withdrawn).map(|one| one.version.to_string()).collect()))
}

/// The URL is relative, so it works under whichever address and path prefix the client used.
async fn download(on: OnModuleVersion, _: AuthorizedRequest) -> Result<ModuleLocation> {
    let id =
        on.module.version(&on.version).await.map_err(|refusal| ApiError::from(refusal).in_status_line())?;
    let secret = on.api.signing_key().sign(Subject::ModuleArchive(id), Timestamp::now());
    Ok(ModuleLocation(format!("../../../../../archives/{id}/{secret}/module.tar.gz")))
}

async fn archive(on: OnModuleArchive, request: AuthorizedRequest) -> Result<Download<Archive>> {
    Download::blob(&on.api, &request.headers, on.archive).await
}

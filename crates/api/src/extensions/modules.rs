//! The state of the module registry, and the daemon's other hostnames.

use lifecycle::id::OrganizationId;
use watcher_rules::releases::Release;
use wire::{ModuleVersion, RegistryModule};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnAccount, OnOrganization, Plain};

pub(super) async fn list(on: OnOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<RegistryModule>>> {
    let (engine, mut modules) = (on.reader.api.engine(), Vec::new());
    if on.id != OrganizationId::CONFIG_FILE {
        return Ok(Plain(modules));
    }
    for name in engine.config().modules.keys() {
        let module =
            Box::pin(on.reader.api.watcher().module_for(on.reader.user.principal(), &on.name, name)).await?;
        let releases = module.releases().await?;
        let mut served = releases.iter().filter(|one| one.published.is_some() && !one.is_withdrawn);
        modules.push(RegistryModule {
            error: module.error(),
            name: module.config.name,
            repository: module.repository,
            path: module.config.path,
            tag_prefix: module.config.tag_prefix,
            latest: served.find(|one| one.version.pre.is_empty()).map(|one| one.version.to_string()),
            versions: releases.into_iter().map(version).collect(),
        });
    }
    modules.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(Plain(modules))
}

fn version(release: Release) -> ModuleVersion {
    let status = match release {
        Release { is_withdrawn: true, .. } => "withdrawn",
        Release { published: Some(_), .. } => "published",
        Release { problem: Some(_), .. } => "refused",
        Release { .. } => "pending",
    };
    ModuleVersion {
        version: release.version.to_string(),
        status: status.to_owned(),
        tag: release.tag,
        commit: release.commit,
        published_at: release.published.as_ref().map(|stored| stored.created_at),
        sha256: release.published.map(|stored| stored.data.archive.to_string()),
        problem: release.problem.filter(|_| !release.is_withdrawn),
    }
}

pub(super) async fn hostname_aliases(on: OnAccount, _: AuthorizedRequest) -> Result<Plain<Vec<String>>> {
    Ok(Plain(on.reader.api.engine().config().server.hostname_aliases.clone()))
}

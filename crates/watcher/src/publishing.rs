//! Stores an archive for each new tag of a registry module.

use std::collections::HashSet;

use config::ModuleConfig;
use store::{ModuleVersion, Object};
use watcher_rules::releases::{self, Release};

use engine::WatcherPort;
use engine::repositories::Error;
use engine::repositories::{Live, PackageKey, Repository};

fn package_key(module: &ModuleConfig, release: &Release) -> PackageKey {
    (release.commit.clone(), module.path.clone(), module.exclude.clone())
}

/// A module's releases as of the last fetch, newest first.
pub(crate) async fn releases(
    context: &WatcherPort,
    live: &Live,
    module: &ModuleConfig,
) -> Result<Vec<Release>, store::Error> {
    let stored = context.store().module_versions(&module.name).await?;
    let mut all = releases::of(module, live.refs().as_deref(), stored);
    for release in all.iter_mut().filter(|release| release.is_due()) {
        release.problem = live.unpublishable.borrow().get(&package_key(module, release)).cloned();
    }
    Ok(all)
}

/// Returns the release's record, and publishes it first if necessary.
pub(crate) async fn publish(
    context: &WatcherPort,
    live: &Live,
    module: &ModuleConfig,
    release: &Release,
) -> Result<Object<ModuleVersion>, Error> {
    match (&release.published, &release.problem) {
        (Some(published), _) => return Ok(published.clone()),
        (None, Some(problem)) => return Err(Error::Other(problem.clone())),
        (None, None) if context.is_low_on_space() => return Err(Error::LowSpace),
        (None, None) => {}
    }
    let _guard = live.packing.lock().await;
    let packed = live.mirror.package(&release.commit, &module.path, &module.exclude).await;
    if let Err(git_mirror::Error::Unpublishable(why)) = &packed {
        let key = package_key(module, release);
        live.unpublishable.send_modify(|known| drop(known.insert(key, why.to_string())));
    }
    let content = ModuleVersion {
        tag: release.tag.clone(),
        commit: release.commit.clone(),
        path: module.path.clone(),
        archive: context.store().blobs().put_bytes(packed?).await?.digest,
    };
    let (name, version) = (&module.name, release.version.to_string());
    let stored = context.store().publish_module_version(name, version, content, context.now()).await?;
    tracing::info!(module = name, version = stored.name(), commit = stored.data.commit, "published");
    Ok(stored)
}

/// Publishes pending versions, and logs each problem not yet in `reported`. One failure does not block other versions.
pub(crate) async fn publish_all(
    context: &WatcherPort,
    repository: &Repository,
    reported: &mut HashSet<String>,
) -> Result<(), Error> {
    let mut result = Ok(());
    for module in repository.modules.values() {
        let listed = releases(context, &repository.live, module).await;
        for mut release in listed.map_err(|error| result = Err(error.into())).unwrap_or_default() {
            if release.is_due() {
                let _turn = context.repositories().publishing.lock().await;
                // Publication is permanent, so a corrected block takes effect at once.
                if context.config().modules.get(&module.name) != Some(module) {
                    break;
                }
                match publish(context, &repository.live, module, &release).await {
                    Err(Error::Git(git_mirror::Error::Unpublishable(why))) => {
                        release.problem = Some(why.to_string())
                    }
                    published => result = result.and(published.map(drop)),
                }
            }
            if let Some(problem) = release.problem.filter(|_| !release.is_withdrawn) {
                let warning = format!("module {} {}: {problem}", module.name, release.version);
                if reported.insert(warning.clone()) {
                    tracing::warn!("{warning}");
                }
            }
        }
    }
    result
}

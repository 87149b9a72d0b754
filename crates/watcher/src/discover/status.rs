//! Requests about discovery.

use std::time::Duration;

use config::{Config, Derived, Expanded, Presence, Source};
use engine::repositories::{Error, Repository};
use futures::future::BoxFuture;
use watcher_rules::discovery::{Note, Scanned};

use super::branch::last_adopted;
use super::facts::Search;
use super::units::follow_directories;
use crate::Watcher;
use crate::trees::{Trees, tip_of};

/// How long a command waits for the commit that determines its order.
const FETCH_LIMIT: Duration = Duration::from_secs(20);

/// The state of a block with `discover`.
#[derive(Debug)]
pub struct BlockStatus {
    /// The block's label.
    pub label: String,
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The last commit that was searched.
    pub commit: Option<String>,
    /// The number of workspaces on the branch.
    pub workspaces: usize,
    /// Why the workspaces may be outdated.
    pub error: Option<String>,
    /// The roots that have no workspace.
    pub conflicts: Vec<Note>,
    /// The repository's settings that have no effect.
    pub ignored: Vec<Note>,
}

impl Watcher {
    /// The state of every block with `discover`, by label.
    pub fn discovery_status(&self) -> Vec<BlockStatus> {
        let (registry, derived, mut all) =
            (self.context.repositories().latest(), self.context.settings().derived(), Vec::new());
        for repository in registry.repositories.values() {
            for block in &repository.blocks {
                let label = block.selector.label.clone();
                let last = repository.live.searched.borrow().get(&label).cloned().unwrap_or_default();
                let lacks_ref = repository.live.refs().is_some_and(|refs| tip_of(block, &refs).is_none());
                let ignored = last
                    .scan
                    .iter()
                    .flatten()
                    .flat_map(|scan| &scan.ignored)
                    .filter(|(directory, _)| block.selector.covers(directory));
                let known = derived.workspaces.get(&label).into_iter().flat_map(|all| all.values());
                all.push(BlockStatus {
                    repository: repository.remote.name(),
                    commit: Some(last.commit).filter(|commit| !commit.is_empty()),
                    workspaces: known.filter(|one| one.presence == Presence::Present).count(),
                    ignored: ignored
                        .map(|(directory, text)| Note { directory: directory.clone(), text: text.clone() })
                        .chain(last.unused_modules)
                        .collect(),
                    error: (repository.live.fetches.error().or_else(|| last.scan?.err())).or_else(|| {
                        lacks_ref.then(|| "the repository lacks the block's branch or tag".to_owned())
                    }),
                    conflicts: last.conflicts,
                    label,
                });
            }
        }
        all.sort_by(|one, other| one.label.cmp(&other.label));
        all
    }

    /// Predicts what discovery makes of an expanded configuration once it is loaded. Also returns the labels of the blocks whose repositories are not fetched yet.
    pub fn preview_discovery<'a>(
        &'a self,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(Expanded, Vec<String>), Error>> {
        Box::pin(async move {
            let (context, registry) = (&self.context, self.context.repositories().registry().await?);
            let (mut derived, mut trees, mut unknown) =
                (Derived::clone(&context.settings().derived()), Trees::default(), Vec::new());
            for (label, block) in &config.discover {
                let is_its = |repository: &&Repository| matches!(&block.template.source, Some(Source::Git(git)) if git.url == repository.remote.url);
                let repository = registry.repositories.values().find(is_its);
                let Some((repository, (tip, url))) =
                    repository.and_then(|one| Some((one, tip_of(block, &*one.live.refs()?)?)))
                else {
                    unknown.push(label.clone());
                    continue;
                };
                let before =
                    last_adopted(context, repository, label, &Scanned { url, tip: tip.clone() }).await?;
                let (commit, branch) = (&tip.sha, tip.name.as_str());
                let search = Search { context, repository, config, block, before, commit, branch };
                let Ok(outcome) = search.resolve(&derived, &mut trees).await? else {
                    unknown.push(label.clone());
                    continue;
                };
                let changed = outcome.resolution.changed;
                derived
                    .workspaces
                    .entry(label.clone())
                    .or_default()
                    .extend(changed.into_iter().map(|one| (one.name.clone(), one)));
            }
            Ok((config.expand(&derived), unknown))
        })
    }

    /// Reads the order of the Terragrunt workspaces that no push keeps current. After a failure, the last order stays.
    pub fn refresh_unit_order(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Ok(registry) = self.context.repositories().registry().await else { return };
            let config = self.context.config();
            let is_unwatched =
                |name: &String| config.workspaces.get(name).is_some_and(|block| block.vcs.is_none());
            let stale = registry
                .repositories
                .values()
                .filter(|one| one.units.iter().any(|unit| is_unwatched(&unit.name)));
            futures::future::join_all(stale.map(|repository| repository.live.fetches.complete(FETCH_LIMIT)))
                .await;
            if let Err(error) = follow_directories(&self.context).await {
                tracing::warn!(%error, "cannot update the order of Terragrunt units");
            }
        })
    }
}

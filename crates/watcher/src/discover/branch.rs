//! Adopts the roots of the commits that blocks follow.

use std::sync::Arc;
use std::time::Duration;

use config::{Config, DiscoverBlock, Presence, Scan};
use engine::repositories::{Error, Repository, Searched};
use engine::{DerivedChange, SyncError, WatcherPort};
use store::{Origin, Tracked as _, Workspace};
use vcs_types::{Refs, Tip};
use watcher_rules::discovery::{Note, Recovering, Scanned, owner};

use super::facts::{Outcome, Search};
use super::{teardown, units};
use crate::trees::{Trees, tip_of};

/// How long the daemon's start waits for the workspaces of a new block.
const FIRST_SEARCH_LIMIT: Duration = Duration::from_secs(20);

/// Waits until blocks that were never searched have their workspaces, so that the first command finds them.
pub(crate) async fn await_first_search(context: &WatcherPort) -> Result<(), store::Error> {
    let (registry, derived) = (context.repositories().registry().await?, context.settings().derived());
    let is_new = |block: &DiscoverBlock| !derived.workspaces.contains_key(&block.selector.label);
    let new = registry.repositories.values().filter(|repository| repository.blocks.iter().any(is_new));
    // The watcher logs a failure, and retries.
    futures::future::join_all(new.map(|repository| repository.live.fetches.complete(FIRST_SEARCH_LIMIT)))
        .await;
    Ok(())
}

/// Brings the repository's blocks and units up to date. The registry must be read again afterwards.
pub(crate) async fn follow(
    context: &WatcherPort,
    repository: &Repository,
    refs: &Refs,
    trees: &mut Trees,
) -> Result<(), Error> {
    for block in &repository.blocks {
        let label = &block.selector.label;
        let (config, last) =
            (context.config(), repository.live.searched.borrow().get(label).cloned().unwrap_or_default());
        let (Some((tip, url)), true) = (tip_of(block, refs), config.discover.get(label) == Some(block))
        else {
            continue;
        };
        // A conflict can end without a commit, when a workspace is destroyed or deleted.
        if last.commit == tip.sha && last.config.ptr_eq(&Arc::downgrade(&config)) && last.conflicts.is_empty()
        {
            continue;
        }
        if let Some(Ok(scan)) = last.scan.as_ref().filter(|_| last.commit == tip.sha) {
            trees.remember(&tip.sha, tip.name.as_str(), scan);
        }
        let now = Scanned { url, tip: tip.clone() };
        let (scan, conflicts, unused_modules) =
            match Box::pin(adopt(context, repository, &config, block, now, trees)).await? {
                Ok(Adopted { scan, conflicts, unused_modules }) => (Ok(scan), conflicts, unused_modules),
                Err(why) => (Err(why), Vec::new(), Vec::new()),
            };
        if let Err(error) = &scan
            && last.commit != tip.sha
        {
            tracing::error!(
                block = label,
                commit = tip.sha,
                error,
                "cannot discover workspaces; the last result stays"
            );
        }
        for Note { directory, text } in conflicts.iter().filter(|note| !last.conflicts.contains(note)) {
            tracing::warn!(block = label, directory, "a root module gets no workspace: {text}");
        }
        let searched = Searched {
            commit: tip.sha,
            config: Arc::downgrade(&config),
            scan: Some(scan),
            conflicts,
            unused_modules,
        };
        repository.live.searched.send_modify(|all| drop(all.insert(label.clone(), searched)));
    }
    if !repository.blocks.is_empty() {
        Box::pin(teardown::queue_destroys(context, repository)).await?;
    }
    Box::pin(units::follow(context, repository, refs, trees)).await
}

/// The commit that a block has last adopted, if it was of the same repository and branch as `now`.
pub(super) async fn last_adopted(
    context: &WatcherPort,
    repository: &Repository,
    label: &str,
    now: &Scanned,
) -> Result<Option<Tip>, Error> {
    let Some(last) = context.store().tracked::<Scanned>(owner(label)).await?.pop() else { return Ok(None) };
    let is_same = last.tip.name.branch() == now.tip.name.branch()
        && (last.url == now.url || repository.live.mirror.has_commit(&last.tip.sha).await?);
    Ok(is_same.then_some(last.tip))
}

struct Adopted {
    scan: Arc<Scan>,
    conflicts: Vec<Note>,
    unused_modules: Vec<Note>,
}

/// Stores the differences. The inner error says why the commit cannot be searched.
async fn adopt(
    context: &WatcherPort,
    repository: &Repository,
    config: &Config,
    block: &DiscoverBlock,
    now: Scanned,
    trees: &mut Trees,
) -> Result<Result<Adopted, String>, Error> {
    let _guard = context.repositories().discovering.lock().await;
    context.settings().sync().await.map_err(|error| Error::Other(error.to_string()))?;
    let (label, derived) = (&block.selector.label, context.settings().derived());
    let before = last_adopted(context, repository, label, &now).await?;
    let mut progress = Vec::from_iter((before.as_ref() != Some(&now.tip)).then(|| now.saved(owner(label))));
    let (commit, branch) = (&now.tip.sha, now.tip.name.as_str());
    let search = Search { context, repository, config, block, before, commit, branch };
    let Outcome { scan, resolution, modules } = match search.resolve(&derived, trees).await? {
        Ok(outcome) => outcome,
        Err(why) => return Ok(Err(why)),
    };
    progress.extend(modules.map(|modules| modules.saved(owner(label))));
    let conflicts = resolution.conflicts.into_iter().map(|(_, note)| note);
    let mut conflicts = Vec::from_iter(conflicts.chain(resolution.undecided));
    for one in &resolution.changed {
        let was = derived.workspaces.get(label).and_then(|all| all.get(&one.name)).map(|old| &old.presence);
        if was != Some(&one.presence) {
            let similar = resolution.replaced.get(&one.name).map(String::as_str);
            progress.extend(teardown::prepare(context, block, one, was, similar, &now).await?);
            if one.presence != Presence::Present || one.before.is_some() {
                tracing::info!(workspace = one.name, root = %one.root.id, presence = ?one.presence, "discovery has changed");
            }
        }
    }
    let changed = resolution.changed.iter().map(|one| (label.clone(), one.clone())).collect();
    let cause = [("commit".to_owned(), now.tip.sha.as_str().into())].into();
    let omitted = match context
        .settings()
        .change_derived(DerivedChange { changed, cause, progress, ..DerivedChange::default() })
        .await
    {
        Ok(omitted) => omitted,
        Err(SyncError::Store(error)) => return Err(error.into()),
        Err(conflict) => {
            let note = Note { directory: ".".to_owned(), text: conflict.to_string() };
            return Ok(Ok(Adopted {
                scan,
                conflicts: vec![note],
                unused_modules: resolution.unused_modules,
            }));
        }
    };
    finish_recovery(context, label).await?;
    for one in resolution.changed.iter().filter(|one| omitted.names.contains(&one.name)) {
        conflicts.push(Note {
            directory: one.root.id.to_string(),
            text: format!("the block is invalid for it: {}", omitted.error),
        });
    }
    Ok(Ok(Adopted { scan, conflicts, unused_modules: resolution.unused_modules }))
}

/// After a restore, makes the first plans of the roots that have reappeared wait for a confirmation.
async fn finish_recovery(context: &WatcherPort, label: &str) -> Result<(), store::Error> {
    let store = context.store();
    let Some(reminder) = store.tracked::<Recovering>(owner(label)).await?.pop() else { return Ok(()) };
    let derived = context.settings().derived();
    let is_new = |one: &&Workspace| {
        one.origin == Origin::ConfigFile
            && one.current_state_version.is_none()
            && derived.workspaces.get(label).is_some_and(|all| all.contains_key(&one.name))
    };
    let ids = store.workspaces().await?.iter().filter(is_new).map(|one| one.id).collect();
    store.pause_restored(Some(ids), context.now()).await?;
    store.track(vec![reminder.removed(owner(label))]).await
}

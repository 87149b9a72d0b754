//! Keeps the running configuration expanded with what repositories determine. The `watcher` crate decides on the changes.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use config::{Config, Derived, Discovered, Expanded, Presence};
use store::{ACCOUNTS, CreatedUser, Store, Tracked as _, TrackedWrite};
use watcher_rules::discovery::{
    KnownModules, PendingDestroy, Recovering, Scanned, StoredRoot, UNITS, UnitDependencies, owner,
};

use super::running::WorkspaceSettings;
use super::sync::{self, SyncError};
use crate::audit::Facts;

/// A change to what repositories determine.
#[derive(Default)]
pub struct DerivedChange {
    /// New and changed workspaces, each with the label of its block.
    pub changed: Vec<(String, Discovered)>,
    /// Proposed workspaces that no pull request has any longer.
    pub withdrawn: Vec<(String, Discovered)>,
    /// The new dependencies of Terragrunt workspaces.
    pub units: Vec<UnitDependencies>,
    /// A user that single sign-on has created.
    pub user: Option<CreatedUser>,
    /// Such a user to remove.
    pub unlinked: Option<CreatedUser>,
    /// What the audit log records about the cause of `changed` and `withdrawn`, such as the commit.
    pub cause: Facts,
    /// Written in the same transaction.
    pub progress: Vec<TrackedWrite>,
}

/// The workspaces of a change that were omitted, because their block is invalid for them.
#[derive(Debug, Default)]
pub struct Omitted {
    /// Their names.
    pub names: BTreeSet<String>,
    /// The first error.
    pub error: String,
}

pub(crate) async fn load(store: &Store) -> Result<Derived, store::Error> {
    let mut derived = Derived::default();
    for (key, StoredRoot(one)) in store.tracked_of(None).await? {
        let label = key.trim_start_matches(&owner("")).to_owned();
        derived.workspaces.entry(label).or_default().insert(one.name.clone(), one);
    }
    let units = store.tracked::<UnitDependencies>(UNITS).await?;
    derived.units = units.into_iter().map(|unit| (unit.workspace, unit.directories)).collect();
    let users = store.tracked::<CreatedUser>(ACCOUNTS).await?;
    derived.users = users.into_iter().map(|user| (user.name, (user.issuer, user.subject))).collect();
    Ok(derived)
}

/// Expands a configuration, and logs the workspaces that it omits.
pub(crate) fn expanded(config: &Arc<Config>, derived: &Derived) -> Arc<Config> {
    if !config.depends_on(derived) {
        return config.clone();
    }
    let Expanded { config, invalid, error, .. } = config.expand(derived);
    if let Some(workspace) = invalid.first() {
        tracing::error!(workspace, count = invalid.len(), error, "discovered workspaces are omitted");
    }
    Arc::new(config)
}

/// Expands a configuration, and makes it the running one before it is stored.
pub(crate) fn reconfigure(settings: &WorkspaceSettings, config: &Arc<Config>) {
    // The borrow keeps discovery from publishing a newer result first.
    let found = settings.derived.borrow();
    settings.publish(expanded(config, &found));
}

/// Forgets the workspaces of blocks that no longer exist. If such a block returns, it finds them by their directories.
pub(crate) async fn prune(settings: &WorkspaceSettings) -> Result<(), store::Error> {
    let _guard = settings.synced.lock().await;
    let (config, mut derived) = (settings.config(), Derived::clone(&settings.derived.borrow()));
    let mut labels: BTreeSet<String> = derived.workspaces.keys().cloned().collect();
    let scanned = settings.store.tracked_of::<Scanned>(None).await?;
    labels.extend(scanned.iter().map(|(key, _)| key.trim_start_matches(&owner("")).to_owned()));
    labels.retain(|label| !config.discover.contains_key(label));
    if labels.is_empty() {
        return Ok(());
    }
    let kinds = [StoredRoot::KIND, Scanned::KIND, PendingDestroy::KIND, KnownModules::KIND, Recovering::KIND];
    settings
        .store
        .untrack(labels.iter().flat_map(|label| kinds.map(|kind| (kind.to_owned(), owner(label)))).collect())
        .await?;
    derived.workspaces.retain(|label, _| !labels.contains(label));
    settings.derived.send_replace(Arc::new(derived));
    Ok(())
}

/// Completes a restore. The roots that were added after the backup are known only once their blocks have searched again.
pub(crate) async fn finish_recovery(settings: &WorkspaceSettings) -> Result<(), store::Error> {
    let reminders =
        settings.config().discover.keys().map(|label| Recovering {}.saved(owner(label))).collect();
    settings.store.finish_recovery(reminders).await
}

impl WorkspaceSettings {
    /// Whether `new` puts a workspace in another project. If a move could do that, whoever may move a directory could take over
    /// another team's state, or leave the rules of their own project.
    async fn changes_project(
        &self,
        running: &Config,
        new: &Config,
        name: &str,
    ) -> Result<bool, store::Error> {
        let Some(moved) = new.block_of(name) else { return Ok(false) };
        if let Some(block) = running.block_of(name) {
            return Ok(block.project != moved.project);
        }
        let Some(removed) = self.store.workspace_by_name(name).await? else { return Ok(false) };
        let authorizer = self.authorizer();
        let project =
            authorizer.project_name(removed.project).filter(|name| running.projects.contains_key(*name));
        Ok(project != moved.project.as_deref())
    }

    /// Stores a change, and makes it part of the running configuration.
    pub async fn change_derived(&self, mut change: DerivedChange) -> Result<Omitted, SyncError> {
        let mut omitted = Omitted::default();
        if change.changed.is_empty()
            && change.withdrawn.is_empty()
            && change.units.is_empty()
            && change.user.is_none()
            && change.unlinked.is_none()
        {
            return Ok(self.store.track(change.progress).await.map(|()| omitted)?);
        }
        let mut synced = self.synced.lock().await;
        let (running, before) = (self.config(), self.derived());
        // The first account with an address keeps it.
        change.user.take_if(|user| before.users.contains_key(&user.name));
        let mut derived = with(&before, &change);
        let Expanded { mut config, mut invalid, mut error, .. } = running.expand(&derived);
        for (label, one) in &change.changed {
            let earlier = before.workspaces.get(label).and_then(|all| all.get(&one.name));
            if earlier.is_some_and(|earlier| {
                earlier.presence != Presence::Proposed && earlier.root.id != one.root.id
            }) && self.changes_project(&running, &config, &one.name).await?
            {
                invalid.insert(one.name.clone());
                error = format!(
                    "the move would take {} to another project, which only the config file can do; move the directory back, and \
                     first set that workspace's `project` by its `each.key`",
                    one.name
                );
            }
        }
        let refused: Vec<_> = change.changed.extract_if(.., |(_, one)| invalid.contains(&one.name)).collect();
        if !refused.is_empty() {
            change.changed.extend(refused.iter().filter_map(|(label, one)| {
                Some((label.clone(), before.workspaces.get(label)?.get(&one.name)?.held_back_from(one)?))
            }));
            omitted = Omitted { names: refused.into_iter().map(|(_, one)| one.name).collect(), error };
            derived = with(&before, &change);
            config = running.expand(&derived).config;
        }
        let is_of_roots = !change.changed.is_empty() || !change.withdrawn.is_empty();
        let mut writes = change.progress;
        writes.extend(change.user.map(|user| user.saved(ACCOUNTS)));
        writes.extend(change.unlinked.map(|user| user.removed(ACCOUNTS)));
        writes.extend(change.changed.into_iter().map(|(label, one)| StoredRoot(one).saved(owner(&label))));
        writes
            .extend(change.withdrawn.into_iter().map(|(label, one)| StoredRoot(one).removed(owner(&label))));
        writes.extend(
            change.units.iter().map(|unit| {
                if unit.directories.is_empty() { unit.removed(UNITS) } else { unit.saved(UNITS) }
            }),
        );

        // If the second write fails or is cut off, the next sync undoes the first, and discovery repeats both.
        let config = Arc::new(config);
        *synced = Weak::new();
        sync::store(self, &config, None).await?;
        if is_of_roots {
            Box::pin(self.audit().discovery(&running, &config, change.cause, writes)).await?;
        } else {
            self.store.track(writes).await?;
        }
        self.derived.send_replace(Arc::new(derived));
        self.publish(config.clone());
        *synced = Arc::downgrade(&config);
        Box::pin(sync::refresh(self)).await;
        Ok(omitted)
    }
}

fn with(before: &Derived, change: &DerivedChange) -> Derived {
    let mut derived = before.clone();
    for (label, one) in &change.changed {
        derived.workspaces.entry(label.clone()).or_default().insert(one.name.clone(), one.clone());
    }
    for (label, one) in &change.withdrawn {
        derived.workspaces.entry(label.clone()).or_default().remove(&one.name);
    }
    derived.units.extend(change.units.iter().map(|unit| (unit.workspace.clone(), unit.directories.clone())));
    derived.users.extend(change.user.clone().map(|user| (user.name, (user.issuer, user.subject))));
    if let Some(user) = &change.unlinked {
        derived.users.remove(&user.name);
    }
    derived.units.retain(|_, directories| !directories.is_empty());
    derived
}

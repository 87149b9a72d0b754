//! Copies the config file's workspaces and objects into the store.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Weak};

use config::{Config, Expanded, WorkspaceConfig};
use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use store::{Conflict, Digest, FileWorkspaces, SyncMode, SyncReport, WorkspaceBlock};

use super::declare::{self, FileManaged};
use super::roster;
use super::running::WorkspaceSettings;
use crate::Refusal;
use crate::run_data::clean_up::clean_up;

/// How many blobs are read or written at once.
const BLOBS_AT_ONCE: usize = 16;

/// An error while syncing a configuration to the store. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum SyncError {
    /// The configuration conflicts with API-managed objects. Each message names the file and line, if known.
    #[error("the config file conflicts with what was created through the API: {}", .0.first().map_or("", String::as_str))]
    Conflicts(Vec<String>),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] store::Error),
}

/// Why a reload took no effect.
#[derive(Debug, thiserror::Error)]
pub enum ReloadError {
    /// The configuration conflicts with API-managed objects, or is invalid for a discovered workspace.
    #[error("{}", .0.join("; "))]
    Rejected(Vec<String>),
    /// The audit log cannot be written.
    #[error(transparent)]
    Unrecorded(#[from] store::Error),
}

/// A configuration that a reload accepts.
pub struct Admitted {
    /// The configuration with the workspaces that are discovered so far.
    pub config: Arc<Config>,
    /// What storing it does to workspaces. A failure of the store is no reason to reject it.
    pub synced: Result<SyncReport, store::Error>,
}

impl From<SyncError> for Refusal {
    fn from(error: SyncError) -> Self {
        match error {
            SyncError::Store(error) => Self::Failed(error),
            // Report a transient error, so that runs for pushes, schedules and triggers are retried.
            SyncError::Conflicts(_) => Self::Failed(store::Error::Database {
                kind: store::DatabaseFailure::Busy,
                reason: "the config file is not fully loaded; the daemon's log has the cause".to_owned(),
            }),
        }
    }
}

impl WorkspaceSettings {
    /// Syncs the running configuration to the store, unless it is already synced.
    pub async fn sync(&self) -> Result<(), SyncError> {
        let mut synced = self.synced.lock().await;
        let config = self.config();
        if !Weak::ptr_eq(&synced, &Arc::downgrade(&config)) {
            store_running(self, &config).await?;
            *synced = Arc::downgrade(&config);
        }
        Ok(())
    }
}

/// Stores the running configuration again if a held or removed workspace has changed, which may resolve a conflict or leave
/// the workspace empty.
pub(crate) async fn revisit(settings: &WorkspaceSettings) {
    let revisited = async {
        if !settings.store.is_sync_outdated().await? {
            return Ok(());
        }
        let _guard = settings.synced.lock().await;
        store_running(settings, &settings.config()).await
    };
    if let Err(error) = revisited.await {
        tracing::warn!(%error, "blocked and removed workspaces cannot be checked; trying again");
    }
}

/// The running configuration cannot be rejected, so renames and adoptions are held if they would bring conflicting objects along.
async fn store_running(settings: &WorkspaceSettings, config: &Arc<Config>) -> Result<(), SyncError> {
    match store(settings, config, None).await {
        Err(SyncError::Conflicts(conflicts)) => {
            let reason = conflicts.first().map(|conflict| format!("{conflict}, then send SIGHUP"));
            store(settings, config, reason).await?;
        }
        stored => stored?,
    }
    Box::pin(refresh(settings)).await;
    Ok(())
}

/// Runs the transaction of a reload, and rolls it back.
pub(crate) async fn dry_run(
    settings: &WorkspaceSettings,
    config: &Arc<Config>,
) -> Result<SyncReport, SyncError> {
    let blobs = declare::secrets(config).into_iter().map(|text| (text, Digest::of(b""))).collect();
    Ok(transact(settings, config, blobs, None, SyncMode::DryRun).await?.0)
}

/// Decides whether a configuration can replace the running one, and changes nothing. Reloads and their previews share this.
pub(crate) async fn admit(
    settings: &WorkspaceSettings,
    config: &Arc<Config>,
) -> Result<Admitted, Vec<String>> {
    let derived = settings.derived();
    let config = if config.depends_on(&derived) {
        let Expanded { config, lost, error, .. } = config.expand(&derived);
        if let Some(name) = lost.first() {
            return Err(vec![format!(
                "the block of the discovered workspace {name} is invalid ({error}); correct it"
            )]);
        }
        Arc::new(config)
    } else {
        config.clone()
    };
    let synced = match dry_run(settings, &config).await {
        Ok(report) => Ok(report),
        Err(SyncError::Store(error)) => Err(error),
        Err(SyncError::Conflicts(conflicts)) => return Err(conflicts),
    };
    Ok(Admitted { config, synced })
}

/// Records a new configuration in the audit log, stores it, and makes it the running one.
pub(crate) async fn reload(settings: &WorkspaceSettings, config: &Arc<Config>) -> Result<(), ReloadError> {
    let mut synced = settings.synced.lock().await;
    let running = settings.config();
    let audit = settings.audit();
    // A removal that was never recorded would be undone by a user of the same name.
    if !Weak::ptr_eq(&synced, &Arc::downgrade(&running)) {
        roster::record(settings, &running).await?;
    }
    let config = match admit(settings, config).await {
        Ok(admitted) => admitted.config,
        Err(reasons) => {
            audit.rejection(&running, false).await?;
            return Err(ReloadError::Rejected(reasons));
        }
    };
    let is_recorded = audit.reload(&running, &config).await?;
    match store(settings, &config, None).await {
        Ok(()) => *synced = Arc::downgrade(&config),
        // A request has created the conflict since the dry run.
        Err(SyncError::Conflicts(conflicts)) => {
            audit.rejection(&running, is_recorded).await?;
            return Err(ReloadError::Rejected(conflicts));
        }
        // A revoked token must not wait for the database. The supervisor retries, and no run is queued until then.
        Err(SyncError::Store(error)) => tracing::error!(%error, "the configuration cannot be stored yet"),
    }
    settings.publish(config);
    Box::pin(refresh(settings)).await;
    Ok(())
}

/// Refreshes the caches derived from projects and workspaces.
pub(super) async fn refresh(settings: &WorkspaceSettings) {
    if let Err(error) = super::relations::store(settings).await {
        tracing::error!(%error, "the relations of workspaces cannot be stored; the next reload tries again");
    }
    settings.repositories.invalidate();
    if let Err(error) = settings.authz.reload().await {
        tracing::error!(%error, "permissions cannot be read; the next request tries again");
    }
}

pub(super) fn store<'a>(
    settings: &'a WorkspaceSettings,
    config: &'a Arc<Config>,
    blocked_by: Option<String>,
) -> BoxFuture<'a, Result<(), SyncError>> {
    Box::pin(async move {
        let blobs = store_secrets(settings, config).await?;
        // The transaction can add workspaces to freezes.
        let freezing = settings.freezes.lock().await;
        let (synced, managed) = transact(settings, config, blobs, blocked_by, SyncMode::Commit).await?;
        settings.file_managed.send_replace(managed);
        log(&synced);
        for run in synced.canceled {
            clean_up(&settings.pending_cleanup, settings.runner.run_dir(run), run, BTreeSet::new()).await;
        }
        settings.freezes.load(&settings.store).await?;
        drop(freezing);
        Ok(roster::record(settings, config).await?)
    })
}

fn transact<'a>(
    settings: &'a WorkspaceSettings,
    config: &'a Arc<Config>,
    blobs: HashMap<String, Digest>,
    blocked_by: Option<String>,
    mode: SyncMode,
) -> BoxFuture<'a, Result<(SyncReport, Arc<FileManaged>), SyncError>> {
    Box::pin(async move {
        let now = settings.now();
        let blocks =
            config.workspaces.iter().map(|(name, workspace)| (name.clone(), block(workspace))).collect();
        // Shared, because a failed transaction also needs it to locate conflicts.
        let managed = Arc::new(tokio::sync::watch::Sender::new(Arc::<FileManaged>::default()));
        let declare = {
            let (config, managed) = (config.clone(), managed.clone());
            move |workspaces: &HashMap<&str, _>| {
                let (declared, found) = declare::declare(&config, workspaces, &blobs, now);
                managed.send_replace(Arc::new(found));
                declared
            }
        };
        let synced =
            settings.store.sync_config_file(FileWorkspaces { blocks, blocked_by }, mode, now, declare).await;
        let managed = managed.borrow().clone();
        let synced = synced.map_err(|error| match error {
            store::SyncError::Store(error) => SyncError::Store(error),
            store::SyncError::Conflicts(all) => {
                SyncError::Conflicts(all.into_iter().map(|one| located(one, &managed)).collect())
            }
        })?;
        Ok((synced, managed))
    })
}

fn log(synced: &SyncReport) {
    for (before, workspace) in &synced.renamed {
        tracing::info!(%workspace, %before, "renamed");
    }
    for (before, workspace) in &synced.not_renamed {
        tracing::warn!(%workspace, "`renamed_from` has no effect: no other workspace named {before} has resources");
    }
    for workspace in &synced.adopted {
        tracing::info!(%workspace, "adopted by the config file");
    }
    for (workspace, earlier) in &synced.replaced {
        tracing::info!(%workspace, "the removed workspace of this name is now called {earlier}");
    }
    for (workspace, resources) in &synced.returned {
        tracing::warn!(%workspace, "returned to the configuration with {resources}");
    }
    for (workspace, resources) in &synced.removed {
        match resources {
            Some(resources) => {
                tracing::warn!(%workspace, "removed from the configuration, but still has {resources}")
            }
            None => tracing::info!(%workspace, "removed from the configuration"),
        }
    }
    for (workspace, reason) in &synced.held {
        tracing::error!(%workspace, "runs are blocked, because {reason}");
    }
}

fn located(Conflict { id, message }: Conflict, managed: &FileManaged) -> String {
    match managed.objects.get(&id).or_else(|| managed.labels.get(&id).map(|(_, place)| place)) {
        Some(place) => format!("{place}: {message}"),
        None => message,
    }
}

fn block(workspace: &WorkspaceConfig) -> WorkspaceBlock {
    WorkspaceBlock {
        access: workspace.access.iter().map(|(team, level)| (team.clone(), *level)).collect(),
        renamed_from: workspace.renamed_from.clone(),
        adopt: workspace.adopt,
        variables: if workspace.adopt { declare::variable_names(workspace) } else { BTreeSet::new() },
    }
}

/// A blob for each secret. Blobs are salted, so those of the last sync are reused to keep unchanged records unchanged.
async fn store_secrets(
    settings: &WorkspaceSettings,
    config: &Config,
) -> Result<HashMap<String, Digest>, store::Error> {
    let mut missing = declare::secrets(config);
    let mut blobs = HashMap::new();
    if missing.is_empty() {
        return Ok(blobs);
    }
    let known = stream::iter(settings.store.file_inventory().await?.secrets);
    let mut known = known
        .map(|blob| async move { (blob, settings.store.blobs().read_secret(blob).await) })
        .buffer_unordered(BLOBS_AT_ONCE);
    while let Some((blob, text)) = known.next().await {
        match text {
            Ok(text) => blobs.extend(missing.take(&text).map(|text| (text, blob))),
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "a secret of the config file cannot be read, and is stored again")
            }
        }
    }
    let new = stream::iter(missing)
        .map(|text| async move { settings.store.blobs().put_secret(&text).await.map(|blob| (text, blob)) });
    blobs.extend(new.buffer_unordered(BLOBS_AT_ONCE).try_collect::<Vec<_>>().await?);
    Ok(blobs)
}

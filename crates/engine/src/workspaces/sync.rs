//! Copies the config file's workspaces and objects into the store.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use config::Config;
use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use store::{Conflict, Digest, FileWorkspaces};

use super::declare::{self, FileManaged};
use crate::Refusal;
use crate::context::Context;

/// How many blobs are read or written at once.
const BLOBS_AT_ONCE: usize = 16;

/// Why a configuration is not in the store. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum SyncError {
    /// It conflicts with what was created through the API. Each message names the file and line, if there is one.
    #[error("the config file conflicts with what was created through the API: {}", .0.first().map_or("", String::as_str))]
    Conflicts(Vec<String>),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] store::Error),
}

impl From<SyncError> for Refusal {
    fn from(error: SyncError) -> Self {
        match error {
            SyncError::Store(error) => Self::Failed(error),
            // transient, so that runs for pushes, schedules and triggers are retried
            SyncError::Conflicts(_) => Self::Failed(store::Error::Database {
                kind: store::DatabaseFailure::Busy,
                reason: "the config file is not fully loaded; the daemon's log has the cause".to_owned(),
            }),
        }
    }
}

/// Stores the running configuration, unless that was done.
pub(crate) async fn sync(context: &Context) -> Result<(), SyncError> {
    let mut synced = context.synced.lock().await;
    let config = context.config();
    if !Weak::ptr_eq(&synced, &Arc::downgrade(&config)) {
        store(context, &config).await?;
        Box::pin(refresh(context)).await;
        *synced = Arc::downgrade(&config);
    }
    Ok(())
}

/// Stores a new configuration, and calls `publish` unless it has conflicts.
pub(crate) async fn reload(
    context: &Context,
    config: &Arc<Config>,
    publish: impl FnOnce(),
) -> Result<(), Vec<String>> {
    let mut synced = context.synced.lock().await;
    match store(context, config).await {
        Ok(()) => *synced = Arc::downgrade(config),
        Err(SyncError::Conflicts(conflicts)) => return Err(conflicts),
        // A revoked token must not wait for the database. The supervisor retries, and no run is queued until then.
        Err(SyncError::Store(error)) => tracing::error!(%error, "the configuration cannot be stored yet"),
    }
    publish();
    Box::pin(refresh(context)).await;
    Ok(())
}

/// Updates what is derived from projects and workspaces.
async fn refresh(context: &Context) {
    context.watched.invalidate();
    if let Err(error) = context.read_directory().await {
        tracing::error!(%error, "permissions cannot be read; the next request tries again");
    }
}

fn store<'a>(context: &'a Context, config: &'a Arc<Config>) -> BoxFuture<'a, Result<(), SyncError>> {
    Box::pin(async move {
        let (blobs, now) = (store_secrets(context, config).await?, context.now());
        // also needed after a conflict, to locate it
        let managed = Arc::new(tokio::sync::watch::Sender::new(Arc::<FileManaged>::default()));
        let declare = {
            let (config, managed) = (config.clone(), managed.clone());
            move |workspaces: &HashMap<&str, _>| {
                let (declared, found) = declare::declare(&config, workspaces, &blobs, now);
                managed.send_replace(Arc::new(found));
                declared
            }
        };
        let synced = context.store.sync_config_file(workspaces(config), now, declare).await;
        let managed = managed.borrow().clone();
        let synced = synced.map_err(|error| match error {
            store::SyncError::Store(error) => SyncError::Store(error),
            store::SyncError::Conflicts(all) => {
                SyncError::Conflicts(all.into_iter().map(|one| located(one, &managed)).collect())
            }
        })?;
        context.file_managed.send_replace(managed);
        for (before, workspace) in synced.renamed {
            tracing::info!(%workspace, %before, "renamed");
        }
        for workspace in synced.removed {
            tracing::info!(%workspace, "removed from the configuration");
        }
        for workspace in synced.foreign {
            tracing::error!(
                %workspace,
                "the config file names a workspace that was created through the API, which is left unchanged; rename one \
                 of them"
            );
        }
        Ok(())
    })
}

fn located(Conflict { id, message }: Conflict, managed: &FileManaged) -> String {
    match managed.objects.get(&id).or_else(|| managed.labels.get(&id).map(|(_, place)| place)) {
        Some(place) => format!("{place}: {message}"),
        None => message,
    }
}

fn workspaces(config: &Config) -> FileWorkspaces {
    let mut all = FileWorkspaces::default();
    for (name, workspace) in &config.workspaces {
        all.access.insert(
            name.clone(),
            workspace.access.iter().map(|(team, level)| (team.clone(), *level)).collect(),
        );
        let before = workspace.renamed_from.clone().filter(|before| !config.workspaces.contains_key(before));
        all.renames.extend(before.map(|before| (before, name.clone())));
    }
    all
}

/// A blob for each secret. Blobs are salted, so those of the last sync are reused to keep unchanged records unchanged.
async fn store_secrets(context: &Context, config: &Config) -> Result<HashMap<String, Digest>, store::Error> {
    let mut missing = declare::secrets(config);
    let mut blobs = HashMap::new();
    if missing.is_empty() {
        return Ok(blobs);
    }
    let known = stream::iter(context.store.file_inventory().await?.secrets);
    let mut known =
        known.map(|blob| async move { (blob, context.reveal(blob).await) }).buffer_unordered(BLOBS_AT_ONCE);
    while let Some((blob, text)) = known.next().await {
        match text {
            Ok(text) => blobs.extend(missing.take(&text).map(|text| (text, blob))),
            Err(error) if error.can_pass() => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "a secret of the config file cannot be read, and is stored again")
            }
        }
    }
    let new = stream::iter(missing)
        .map(|text| async move { context.put_salted(text.as_bytes()).await.map(|blob| (text, blob)) });
    blobs.extend(new.buffer_unordered(BLOBS_AT_ONCE).try_collect::<Vec<_>>().await?);
    Ok(blobs)
}

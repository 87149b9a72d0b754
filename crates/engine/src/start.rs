//! Starts and stops the engine.

use std::sync::Arc;
use std::time::Duration;

use authz::AuthorizerCache;
use futures::future::BoxFuture;
use ractor::Actor as _;
use runner::reserve;
use tokio::task::JoinHandle;

use crate::actors::Root;
use crate::audit::ConfigAudit;
use crate::context::{Context, Parts};
use crate::engine::Engine;
use crate::reload::prefetch_versions;
use crate::run_data::shared_files;
use crate::stage;
use crate::upkeep::token_uses;
use crate::workspaces::derived;
use crate::workspaces::sync::SyncError;

/// The engine stopped unexpectedly. The daemon must exit so that it can be restarted.
#[derive(Debug, thiserror::Error)]
#[error("the root supervisor stopped after repeated failures; see the log")]
pub struct Ended;

/// Why the engine could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The store can't be read or written.
    #[error(transparent)]
    Store(#[from] store::Error),
    /// The config file cannot be copied into the store.
    #[error(transparent)]
    Sync(#[from] SyncError),
    /// The root supervisor could not be spawned.
    #[error(transparent)]
    Actors(#[from] ractor::SpawnErr),
}

impl Engine {
    /// Starts the actors, and resumes unfinished runs.
    ///
    /// The join handle resolves when the actors stop, after [`Engine::stop`] or repeated failures.
    pub fn start(parts: Parts) -> BoxFuture<'static, Result<(Self, JoinHandle<()>), StartError>> {
        // An async function is compiled in each crate that awaits it, and this one reaches nearly the whole engine.
        Box::pin(Self::start_actors(parts))
    }

    /// Waits for pending writes, and releases the data directory.
    pub async fn close(&self) {
        // A database that does not answer must not delay the shutdown for these.
        let _ = tokio::time::timeout(Duration::from_secs(2), token_uses::save(&self.context)).await;
        self.context.store.clone().close().await;
    }

    /// Stops the actors. Executions keep running, and the next daemon reattaches to them.
    pub fn stop(&self) {
        self.root.stop(None);
    }

    async fn start_actors(mut parts: Parts) -> Result<(Self, JoinHandle<()>), StartError> {
        let derived = derived::load(&parts.store).await?;
        parts.config = derived::expanded(&parts.config, &derived);
        crate::upgrade::take_steps_before_sync(&parts.store, &parts.config).await?;
        ConfigAudit { store: &parts.store, now: (parts.clock)() }.start(&parts.config).await?;
        let authz = AuthorizerCache::load(parts.store.records().clone(), parts.config.clone()).await?;
        let context = Arc::new(Context::new(parts, authz, derived));
        // The workspaces must exist before the daemon reports that it is ready.
        context.settings.sync().await?;
        derived::prune(&context.settings).await?;
        derived::finish_recovery(&context.settings).await?;
        shared_files::restore_all(&context.store, &context.data_dir).await?;
        crate::upgrade::take_due_steps(&context).await?;
        prefetch_versions(&context);
        stage::recover_tokens(&context).await?;
        crate::identity::keys::load_keys(&context).await?;
        let data_dir = context.data_dir.clone();
        // Reserve disk space now, so that no apply waits for it. A failure is retried later.
        async_util::spawn_blocking(move || reserve::allocate(&data_dir));
        #[expect(
            clippy::disallowed_methods,
            reason = "the root has no supervisor: its end is the end of the daemon"
        )]
        let (root, ended) = Root::spawn(None, Root, context.clone()).await?;
        Ok((Self { context, root: root.get_cell() }, ended))
    }
}

//! The engine's public handle.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use authz::Authorizer;
use config::{Config, TokenDigest};
use executor::ExecutionResult;
use lifecycle::Stage;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::LowSpace;
use lifecycle::slots::SlotUsage;
use ractor::ActorCell;
use runner::{Log, Mask, RunDir};
use store::{Records, Run, Workspace};

use crate::LogTail;
use crate::context::Context;
use crate::logs::log;
use crate::logs::secrets;
use crate::runs::run_variables;
use crate::upkeep::retention::{Removed, sweep};
use crate::upkeep::token_uses;
use crate::workspaces::settings::PublicSettings;
use crate::workspaces::{derived, sync};

/// A running engine: a handle that is cheap to clone.
#[derive(Clone)]
pub struct Engine {
    pub(crate) context: Arc<Context>,
    pub(crate) root: ActorCell,
}

impl Engine {
    /// Returns read-only access to the store. All writes go through the engine.
    pub fn store(&self) -> &Records {
        self.context.store.records()
    }

    /// Resolves when the daemon may no longer write to its database, and must stop.
    pub async fn lost_database(&self) -> store::Error {
        self.context.store.lost().await
    }

    /// Reloads tokens and permissions if the last reload failed. Call this before authenticating.
    ///
    /// # Errors
    /// If the store fails, a revoked token may still look valid, so reject the request.
    pub async fn refresh_stale_authorizer(&self) -> Result<(), store::Error> {
        self.context.authz.reload_if_stale().await
    }

    /// Waits for pending writes, and releases the data directory.
    pub async fn close(&self) {
        // A database that does not answer must not delay the shutdown for these.
        let _ = tokio::time::timeout(Duration::from_secs(2), token_uses::save(&self.context)).await;
        self.context.store.clone().close().await;
    }

    /// The key that signs URLs, if the daemons of a cluster have to share it.
    pub fn shared_url_key(&self) -> Option<[u8; 32]> {
        self.context.signing_keys.get().filter(|_| self.context.is_clustered()).map(|keys| keys.first.url_key)
    }

    /// Returns the daemon's base URL, without a trailing slash.
    pub fn address(&self) -> &str {
        self.context.address()
    }

    /// The current time, as used for record timestamps.
    pub fn now(&self) -> jiff::Timestamp {
        self.context.now()
    }

    /// Returns the current configuration.
    pub fn config(&self) -> Arc<Config> {
        self.context.config()
    }

    /// Returns the current snapshot of tokens and permissions.
    pub fn authorizer(&self) -> Arc<Authorizer> {
        self.context.authorizer()
    }

    /// Returns the principal that owns a valid token: a user, team, organization or active run.
    pub fn authenticate(&self, token: &TokenDigest, now: jiff::Timestamp) -> Option<String> {
        let holder = self.authorizer().authenticate(token, now);
        holder
            .inspect(|_| self.token_uses().note(token, now))
            .or_else(|| self.context.run_tokens.authenticate(token))
    }

    /// When each token was last used.
    pub fn token_uses(&self) -> &authz::TokenUses {
        self.context.authz.uses()
    }

    /// Returns the durations and outcomes of a stage's steps, or `None` if the result is absent or unreadable.
    pub async fn execution(&self, run: RunId, stage: Stage) -> Option<ExecutionResult> {
        let directory = RunDir::new(&self.context.data_dir, run).execution(stage);
        let read = async_util::spawn_blocking(move || executor::result_in(&directory));
        read.await.ok()?.inspect_err(|error| tracing::warn!(%error, %run, "a result can't be read")).ok()?
    }

    /// Opens a stage's log, if it exists. The handle stays valid when the file moves to the blob store. The log is
    /// complete once the stage is recorded as finished.
    pub async fn open_log(&self, run: &Run, stage: Stage) -> Result<Option<Log>, store::Error> {
        log::open(&self.context, run, stage).await
    }

    /// Watches the log of a running or queued stage for new output.
    pub fn tail_log(&self, run: RunId, stage: Stage) -> LogTail {
        let Context { log_watch, data_dir, .. } = &*self.context;
        log_watch.tail(data_dir, &RunDir::new(data_dir, run).log(stage))
    }

    /// Returns a mask for the workspace's current secrets, or `None` if it has none or was removed.
    pub async fn mask_of(&self, workspace: &Workspace) -> Result<Option<Arc<Mask>>, store::Error> {
        secrets::of_workspace(&self.context, workspace).await
    }

    /// Returns the run's own variables that are known not to be sensitive.
    pub async fn plain_variables(&self, run: &Run) -> Result<Vec<lifecycle::RunVariable>, store::Error> {
        run_variables::plain(&self.context, run).await
    }

    /// The engine that made the run's plan, or else the one that the run's settings select.
    pub async fn engine_of(&self, run: &Run) -> Result<versions::Engine, store::Error> {
        if let Some(engine) = run.plan.as_ref().and_then(|plan| plan.engine) {
            return Ok(engine);
        }
        Ok(self.context.engine_of(&self.context.settings_of_run(run).await?.unwrap_or_default()))
    }

    /// Returns the run's directory.
    pub fn run_dir(&self, run: RunId) -> RunDir {
        RunDir::new(&self.context.data_dir, run)
    }

    /// How many of the daemon's slots for plans and applies are taken, and how many there are.
    pub fn execution_slots(&self) -> (usize, usize) {
        self.context.slots.borrow().of_executions()
    }

    /// How many execution slots are taken, and how many runs wait for one.
    pub fn slot_counts(&self) -> (usize, usize) {
        let slots = self.context.slots.borrow();
        (slots.held(), slots.waiting())
    }

    /// Returns the settings that any reader of these workspaces may see. Removed workspaces are omitted.
    pub async fn public_settings(
        &self,
        workspaces: &[&Workspace],
    ) -> Result<HashMap<WorkspaceId, PublicSettings>, store::Error> {
        self.context.public_settings(workspaces).await
    }

    /// Returns the slot usage that is relevant to `run`.
    pub fn slot_facts(&self, run: RunId) -> SlotUsage {
        self.context.slots.borrow().usage_for(run)
    }

    /// Returns the data directory's free space if it is too low to start runs.
    pub fn low_space(&self) -> Option<LowSpace> {
        *self.context.low_space.borrow()
    }

    /// Runs the hourly retention sweep now. Returns `None` if one is in progress.
    pub async fn sweep(&self) -> Result<Option<Removed>, store::Error> {
        sweep(self.context.clone()).await
    }

    /// Applies a changed configuration: workspaces, teams and limits.
    ///
    /// Queued runs retain their binary, environment, source and variables. Permissions (and thus auto-apply), policy
    /// sets and the cancel grace period always follow the current configuration.
    pub fn reconfigure(&self, config: Arc<Config>) {
        // The borrow keeps discovery from publishing a newer result first.
        let found = self.context.derived.borrow();
        self.context.publish(derived::expanded(&config, &found));
        prefetch_versions(&self.context);
    }

    /// Syncs a changed configuration to the store, and then [reconfigures](Self::reconfigure).
    ///
    /// # Errors
    /// Returns the conflicts with API-managed objects, and changes nothing.
    pub async fn reload(&self, config: Arc<Config>) -> Result<(), Vec<String>> {
        sync::reload(&self.context, &config).await?;
        prefetch_versions(&self.context);
        if let Err(error) = Box::pin(derived::prune(&self.context)).await {
            tracing::warn!(%error, "cannot remove the records of deleted `discover` blocks; the next reload tries again");
        }
        Ok(())
    }

    /// Previews the workspace changes of [`Self::reload`] for an expanded configuration, without applying them.
    ///
    /// # Errors
    /// Returns the conflicts that would reject the reload, or a store error.
    pub async fn preview_reload(&self, config: &Arc<Config>) -> Result<store::SyncReport, sync::SyncError> {
        sync::dry_run(&self.context, config).await
    }

    /// Stops the actors. Executions keep running, and the next daemon reattaches to them.
    pub fn stop(&self) {
        self.root.stop(None);
    }
}

/// Caches the version of each configured Terraform binary in the background, so that runs and requests need not wait.
pub(crate) fn prefetch_versions(context: &Arc<Context>) {
    let context = context.clone();
    async_util::spawn(async move {
        let config = context.config();
        let own = config.workspaces.values().map(|workspace| config.engine_of(workspace));
        let all: HashSet<_> = own.chain([config.default_engine()]).collect();
        for settings in all {
            context.runner.programs().find(&settings, context.runner.host()).await;
        }
    });
}

//! The engine's public handle.

use std::collections::HashMap;
use std::sync::Arc;

use authz::Authorizer;
use config::{Config, TokenDigest};
use executor::ExecutionResult;
use jiff::SignedDuration;
use lifecycle::Stage;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::LowSpace;
use lifecycle::slots::SlotUsage;
use ractor::ActorCell;
use runner::RunDir;
use store::{Records, Run, Workspace};

use crate::context::Context;
use crate::run_data::run_variables;
use crate::workspaces::settings::PublicSettings;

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

    /// The key that signs URLs, if the daemons of a cluster have to share it.
    pub fn shared_url_key(&self) -> Option<[u8; 32]> {
        self.context
            .signing_keys
            .get()
            .filter(|_| self.context.store.is_clustered())
            .map(|keys| keys.first.url_key)
    }

    /// Returns the daemon's base URL, without a trailing slash.
    pub fn address(&self) -> &str {
        self.context.address()
    }

    /// The current time, as used for record timestamps.
    pub fn now(&self) -> jiff::Timestamp {
        self.context.now()
    }

    /// Returns when a run that is canceled now may be force-canceled.
    pub(crate) fn force_cancel_from(&self) -> jiff::Timestamp {
        let cool_off = SignedDuration::try_from(self.context.config().server.force_cancel_after);
        cool_off
            .ok()
            .and_then(|cool_off| self.context.now().checked_add(cool_off).ok())
            .unwrap_or(jiff::Timestamp::MAX)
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
            .inspect(|holder| {
                self.token_uses().note(token, now);
                if let authz::Principal::User(user) = authz::Principal::parse(holder) {
                    self.token_uses().note_user(user, now);
                }
            })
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

    /// Returns the run's own variables that are known not to be sensitive.
    pub async fn plain_variables(&self, run: &Run) -> Result<Vec<lifecycle::RunVariable>, store::Error> {
        run_variables::plain(&self.context.store, run).await
    }

    /// The engine that made the run's plan, or else the one that the run's settings select.
    pub async fn engine_of(&self, run: &Run) -> Result<versions::Engine, store::Error> {
        if let Some(engine) = run.plan.as_ref().and_then(|plan| plan.facts.engine) {
            return Ok(engine);
        }
        Ok(self.context.settings.engine_of(&self.context.settings.of_run(run).await?.unwrap_or_default()))
    }

    /// Returns the run's directory.
    pub fn run_dir(&self, run: RunId) -> RunDir {
        RunDir::new(&self.context.data_dir, run)
    }

    /// How many of the daemon's slots for plans and applies are taken, and how many there are.
    pub fn execution_slots(&self) -> (usize, usize) {
        self.context.capacity.slots.borrow().of_executions()
    }

    /// How many execution slots are taken, and how many runs wait for one.
    pub fn slot_counts(&self) -> (usize, usize) {
        let slots = self.context.capacity.slots.borrow();
        (slots.held(), slots.waiting())
    }

    /// Returns the settings that any reader of these workspaces may see. Removed workspaces are omitted.
    pub async fn public_settings(
        &self,
        workspaces: &[&Workspace],
    ) -> Result<HashMap<WorkspaceId, PublicSettings>, store::Error> {
        self.context.settings.public(workspaces).await
    }

    /// Returns the slot usage that is relevant to `run`.
    pub fn slot_facts(&self, run: RunId) -> SlotUsage {
        self.context.capacity.slots.borrow().usage_for(run)
    }

    /// Returns the data directory's free space if it is too low to start runs.
    pub fn low_space(&self) -> Option<LowSpace> {
        self.context.capacity.disk.low_space()
    }
}

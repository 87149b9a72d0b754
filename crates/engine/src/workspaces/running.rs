//! The running configuration, and what the engine has derived from it.

use std::path::PathBuf;
use std::sync::{Arc, Weak};

use authz::{Authorizer, AuthorizerCache};
use config::{Config, Derived};
use jiff::Timestamp;
use runner::Runner;
use store::Store;
use tokio::sync::{Mutex, MutexGuard, watch};

use super::declare::FileManaged;
use super::freezes::Freezes;
use crate::audit::ConfigAudit;
use crate::local::machine_settings;
use crate::repositories::Repositories;
use crate::run_data::clean_up::PendingCleanup;

/// Keeps the stored workspaces in step with the running configuration, and gives each its settings. No method checks permissions.
pub struct WorkspaceSettings {
    pub(super) store: Store,
    pub(super) authz: Arc<AuthorizerCache>,
    pub(super) runner: Arc<Runner>,
    pub(super) repositories: Arc<Repositories>,
    pub(super) pending_cleanup: PendingCleanup,
    /// Paths hidden from runs, in addition to the data directory.
    hidden: Vec<PathBuf>,
    clock: fn() -> Timestamp,
    /// The configuration last synced to the store. Locked during a sync.
    pub(super) synced: Mutex<Weak<Config>>,
    /// What repositories add to the configuration. Changed only while `synced` is locked.
    pub(super) derived: watch::Sender<Arc<Derived>>,
    pub(super) file_managed: watch::Sender<Arc<FileManaged>>,
    pub(crate) freezes: Freezes,
}

/// What [`WorkspaceSettings`] shares with the rest of the engine.
pub(crate) struct Shared {
    pub(crate) store: Store,
    pub(crate) authz: Arc<AuthorizerCache>,
    pub(crate) runner: Arc<Runner>,
    pub(crate) repositories: Arc<Repositories>,
    pub(crate) pending_cleanup: PendingCleanup,
    pub(crate) clock: fn() -> Timestamp,
}

impl WorkspaceSettings {
    pub(crate) fn new(shared: Shared, hidden: Vec<PathBuf>, derived: Derived) -> Self {
        let Shared { store, authz, runner, repositories, pending_cleanup, clock } = shared;
        Self {
            store,
            authz,
            runner,
            repositories,
            pending_cleanup,
            hidden,
            clock,
            synced: Mutex::default(),
            derived: watch::Sender::new(Arc::new(derived)),
            file_managed: watch::Sender::default(),
            freezes: Freezes::default(),
        }
    }

    /// What repositories add to the running configuration.
    pub fn derived(&self) -> Arc<Derived> {
        self.derived.borrow().clone()
    }

    /// The objects that the synced configuration manages.
    pub(crate) fn file_managed(&self) -> Arc<FileManaged> {
        self.file_managed.borrow().clone()
    }

    /// Delays reloads and syncs until the guard is dropped.
    pub(crate) async fn pause_syncs(&self) -> MutexGuard<'_, Weak<Config>> {
        self.synced.lock().await
    }

    /// Makes an expanded configuration the running one.
    pub(super) fn publish(&self, config: Arc<Config>) {
        self.runner.reconfigure(machine_settings(&config, &self.hidden));
        self.authz.set_config(config);
    }

    pub(super) fn audit(&self) -> ConfigAudit<'_> {
        ConfigAudit { store: &self.store, now: self.now() }
    }

    pub(super) fn authorizer(&self) -> Arc<Authorizer> {
        self.authz.current()
    }

    pub(super) fn config(&self) -> Arc<Config> {
        self.authorizer().config.clone()
    }

    pub(super) fn now(&self) -> Timestamp {
        (self.clock)()
    }
}

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use config::{Config, TokenDigest};
use executor::ExecutionResult;
use lifecycle::Stage;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::slots::SlotFacts;
use lifecycle::waiting::LowSpace;
use ractor::ActorCell;
use runner::{Log, Mask, RunDir};
use store::{Records, Run, Workspace};

use crate::LogTail;
use crate::context::Context;
use crate::directory::Directory;
use crate::local::machine_settings;
use crate::logs::log;
use crate::logs::secrets;
use crate::runs::run_variables;
use crate::upkeep::retention::{Removed, sweep};
use crate::workspaces::settings::PublicSettings;
use crate::workspaces::sync;

/// A running engine: a handle that is cheap to clone.
#[derive(Clone)]
pub struct Engine {
    pub(crate) context: Arc<Context>,
    pub(crate) root: ActorCell,
}

impl Engine {
    /// The records, for reading. Whoever changes something goes through the engine.
    pub fn store(&self) -> &Records {
        self.context.store.records()
    }

    /// Resolves when the daemon may no longer write to its database, and must stop.
    pub async fn lost_database(&self) -> store::Error {
        self.context.store.lost().await
    }

    /// Reads the stored tokens and permissions again if that failed after their last change. Call it before authenticating.
    ///
    /// # Errors
    /// Of the store. A revoked token may then still look valid, so refuse the request.
    pub async fn refresh_stale_directory(&self) -> Result<(), store::Error> {
        self.context.refresh_stale_directory().await
    }

    /// Waits until every write that was begun is done, and frees the data directory.
    pub async fn close(&self) {
        self.context.store.clone().close().await;
    }

    /// The key that signs URLs, if the daemons of a cluster have to share it.
    pub fn shared_url_key(&self) -> Option<[u8; 32]> {
        self.context.signer.get().filter(|_| self.context.is_clustered()).map(|signer| signer.url_key)
    }

    /// Where clients reach the daemon, without a slash at its end.
    pub fn address(&self) -> &str {
        self.context.address()
    }

    /// The configuration as it is now.
    pub fn config(&self) -> Arc<Config> {
        self.context.config()
    }

    /// Who may do what now.
    pub fn directory(&self) -> Arc<Directory> {
        self.context.directory()
    }

    /// The name of who has this token, if it is good now: a person, a team, an organization, or a run that goes on.
    pub fn who_has(&self, token: &TokenDigest, now: jiff::Timestamp) -> Option<String> {
        self.directory().who_has(token, now).or_else(|| self.context.run_tokens.who_has(token))
    }

    /// What the steps of a stage took and how they ended; `None` before that, and after a release that kept it otherwise.
    pub async fn execution(&self, run: RunId, stage: Stage) -> Option<ExecutionResult> {
        let directory = RunDir::new(&self.context.data_dir, run).execution(stage);
        let read = tasks::spawn_blocking(move || executor::result_in(&directory));
        read.await.ok()?.inspect_err(|error| tracing::warn!(%error, %run, "a result can't be read")).ok()?
    }

    /// Opens the log of a stage; `None` if there is none, or none yet. What was opened can be read on whatever happens to
    /// its name: the blob is the same file. The log is whole as soon as the record says that the stage is over.
    ///
    /// # Errors
    /// [`store::Error`]: the log or the record can't be read.
    pub async fn open_log(&self, run: &Run, stage: Stage) -> Result<Option<Log>, store::Error> {
        log::open(&self.context, run, stage).await
    }

    /// Follows the log of a stage that works, or soon will: says when there may be more of it to read.
    pub fn tail_log(&self, run: RunId, stage: Stage) -> LogTail {
        let Context { log_watch, data_dir, .. } = &*self.context;
        log_watch.tail(data_dir, &RunDir::new(data_dir, run).log(stage))
    }

    /// What the workspace calls sensitive now; `None` if that is nothing, or if it was removed.
    ///
    /// # Errors
    /// [`store::Error`]: its settings can't be read.
    pub async fn mask_of(&self, workspace: &Workspace) -> Result<Option<Mask>, store::Error> {
        secrets::of_workspace(&self.context, workspace).await
    }

    /// The run's own variables that are known not to be secret.
    ///
    /// # Errors
    /// [`store::Error`]: their blob cannot be read.
    pub async fn plain_variables(&self, run: &Run) -> Result<Vec<lifecycle::RunVariable>, store::Error> {
        run_variables::plain(&self.context, run).await
    }

    /// The files of a run.
    pub fn run_dir(&self, run: RunId) -> RunDir {
        RunDir::new(&self.context.data_dir, run)
    }

    /// How many execution slots are taken, and how many runs wait for one.
    pub fn slot_counts(&self) -> (usize, usize) {
        let slots = self.context.slots.borrow();
        (slots.held(), slots.waiting())
    }

    /// What everybody sees of the settings of these workspaces, who may read them; one that was removed has none.
    ///
    /// # Errors
    /// [`store::Error`]: settings can't be read.
    pub async fn public_settings(
        &self,
        workspaces: &[&Workspace],
    ) -> Result<HashMap<WorkspaceId, PublicSettings>, store::Error> {
        self.context.public_settings(workspaces).await
    }

    /// How the execution slots look to this run.
    pub fn slots_beside(&self, run: RunId) -> SlotFacts {
        self.context.slots.borrow().beside(run)
    }

    /// The free space where the data lies, when it is too little for new runs.
    pub fn low_space(&self) -> Option<LowSpace> {
        *self.context.low_space.borrow()
    }

    /// Removes what is not kept any more, as happens every hour by itself; `None` while that goes on already.
    ///
    /// # Errors
    /// Of the store.
    pub async fn sweep(&self) -> Result<Option<Removed>, store::Error> {
        sweep(self.context.clone()).await
    }

    /// Takes over a changed configuration: added, changed and removed workspaces, teams, limits.
    ///
    /// What terraform sees of a run stays what it was when the run was queued: binary, environment, source and variables.
    /// What is decided about it follows the configuration as it is then: who may act on it (and so whether it is
    /// auto-applied), which policy sets are checked, and the grace period of a cancel.
    pub fn reconfigure(&self, config: Arc<Config>) {
        self.context.runner.reconfigure(machine_settings(&config, &self.context.hidden));
        self.context.directory.send_modify(|now| *now = Arc::new(Directory::new(config, now.granted())));
        ask_for_versions(&self.context);
    }

    /// Copies a changed configuration into the store, and then [reconfigures](Self::reconfigure).
    ///
    /// # Errors
    /// Its conflicts with what was created through the API. Nothing was changed.
    pub async fn reload(&self, config: Arc<Config>) -> Result<(), Vec<String>> {
        sync::reload(&self.context, &config, || self.reconfigure(config.clone())).await
    }

    /// What [`Self::reload`] would do to workspaces. Changes nothing.
    ///
    /// # Errors
    /// The conflicts that would reject the reload, or a failure of the store.
    pub async fn preview_reload(&self, config: &Arc<Config>) -> Result<store::Synced, sync::SyncError> {
        sync::dry_run(&self.context, config).await
    }

    /// Stops the actors. Executions go on; the next start finds them.
    pub fn stop(&self) {
        self.root.stop(None);
    }
}

/// Asks every terraform of the configuration for its version, so that no run and no reader waits for the answer.
pub(crate) fn ask_for_versions(context: &Arc<Context>) {
    let context = context.clone();
    tasks::spawn(async move {
        let config = context.config();
        let own = config.workspaces.values().map(|workspace| config.engine_of(workspace));
        let all: HashSet<_> = own.chain([config.default_engine()]).collect();
        for settings in all {
            context.runner.programs().find(&settings, context.runner.host()).await;
        }
    });
}

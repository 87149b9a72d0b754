//! Stores new runs with their settings snapshots: one, or several in one transaction.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::id::RunId;
use runner::RunDir;
use store::{AuditEvent, NewRun, RecordError, Run, RunWrite, Settings, TrackedWrite, Workspace};

use super::ending::DECIDED_AT_ONCE;
use crate::context::Context;
use crate::run_data::{shared_files, snapshot};
use crate::{Refusal, run_tasks};

/// A run that has passed every check, and is not stored yet.
pub(crate) struct Prepared {
    pub(super) new: NewRun,
    pub(super) settings: Settings,
    /// The workspace's settings, unless the run is plan-only.
    pub(super) last_settings: Option<Settings>,
    pub(super) progress: Vec<TrackedWrite>,
    pub(super) workspace: Workspace,
}

impl Prepared {
    /// The write that stores the run, with this entry in the audit log.
    pub(super) fn write(&self, event: AuditEvent) -> RunWrite {
        let create = RunWrite::Create(Box::new(self.new.clone()), self.progress.clone());
        RunWrite::Audited(Box::new(event), Box::new(create))
    }
}

impl Context {
    /// # Errors
    /// [`store::Error::Exists`] for a duplicate run ID.
    pub(super) async fn create(&self, prepared: Prepared) -> Result<Run, Refusal> {
        let id = prepared.new.id;
        // An existing run's snapshot must be neither replaced nor deleted.
        let guard = self.creating.lock(id).await;
        if self.store.has_run(id).await? {
            return Err(store::Error::Exists(id.to_string()).into());
        }
        let run_dir = RunDir::new(&self.data_dir, id);
        // Write the snapshot first, because the run may start immediately.
        snapshot::write(self.store.blobs(), run_dir.clone(), prepared.settings.clone()).await?;
        let create = async {
            shared_files::share(&self.store, &run_dir, vec![run_dir.settings()]).await?;
            self.store.create_tracked_run(prepared.new.clone(), prepared.progress.clone()).await
        };
        let (durable, run) = tokio::join!(snapshot::make_durable(run_dir.clone()), create);
        if run.is_err() {
            self.discard_snapshot(id).await;
        } else if let Err(error) = durable {
            // If a power failure loses the snapshot, the run fails with an error.
            tracing::warn!(%error, "the settings of a new run can't be made durable");
        }
        drop(guard);
        let run = run.map_err(|error| match error {
            store::Error::WorkspaceRemoved(name) => Refusal::not_found(format_args!("workspace {name}")),
            store::Error::Refused(reason) => Refusal::Conflict(reason),
            other => Refusal::Failed(other),
        })?;
        self.complete(&prepared, &run).await;
        Ok(run)
    }

    /// Makes the writes in one transaction, so that a crash or a dropped request leaves all of them or none. They include the
    /// [write](Prepared::write) of each prepared run, whose ID must be random.
    pub(super) async fn create_together(
        &self,
        prepared: &[&Prepared],
        writes: Vec<RunWrite>,
    ) -> Result<Vec<Run>, RecordError> {
        let stored = async {
            let snapshots = Vec::from_iter(prepared.iter().map(|one| self.store_snapshot(one)));
            stream::iter(snapshots).buffer_unordered(DECIDED_AT_ONCE).try_collect::<()>().await?;
            store::unaudited(self.record_together(writes)).await
        };
        let runs = stored.await;
        for one in prepared {
            match runs.iter().flatten().find(|run| run.id == one.new.id) {
                Some(run) => self.complete(one, run).await,
                None => self.discard_snapshot(one.new.id).await,
            }
        }
        runs
    }

    async fn store_snapshot(&self, prepared: &Prepared) -> Result<(), store::Error> {
        let run_dir = RunDir::new(&self.data_dir, prepared.new.id);
        snapshot::write(self.store.blobs(), run_dir.clone(), prepared.settings.clone()).await?;
        snapshot::make_durable(run_dir.clone()).await?;
        store::unaudited(shared_files::share(&self.store, &run_dir, vec![run_dir.settings()])).await
    }

    /// A commit may have succeeded although its reply was lost. Retention removes a directory without a run.
    async fn discard_snapshot(&self, id: RunId) {
        if self.store.has_run(id).await.is_ok_and(|exists| !exists) {
            snapshot::discard(RunDir::new(&self.data_dir, id)).await;
        }
    }

    /// Stores what can be made up for later.
    async fn complete(&self, Prepared { workspace, last_settings, .. }: &Prepared, run: &Run) {
        if let Err(error) = run_tasks::create_stages(self, run, workspace).await {
            tracing::warn!(%error, "can't record the run's tasks yet; they are recorded when the first one is due");
        }
        if let Some(settings) = last_settings
            && let Err(error) = self.settings.remember(workspace, settings).await
        {
            tracing::warn!(%error, "can't store the workspace's settings; its next run tries again");
        }
        tracing::info!(run = %run.id, workspace = %workspace.name, by = run.created_by, "queued");
    }
}

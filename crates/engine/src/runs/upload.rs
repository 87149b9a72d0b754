//! Configuration version uploads.

use std::io::{self, BufReader};

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::{ConfigurationVersionId, RunId, WorkspaceId};
use store::{
    Blob, ConfigurationPurpose, ConfigurationResult, ConfigurationStatus, ConfigurationVersion,
    NewConfigurationVersion, RunOptions,
};

use crate::runs::queue::Submission;
use crate::{Engine, Refusal, RunRequest};

impl Engine {
    /// Creates a pending configuration version, which [`finish_configuration`](Self::finish_configuration) completes.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or the workspace has a source and the version is not
    /// speculative.
    pub async fn begin_configuration_upload(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        purpose: ConfigurationPurpose,
        source: &str,
    ) -> Result<ConfigurationVersion, Refusal> {
        let found = self.workspace_for(caller, workspace, Action::QueueRun).await?;
        let settings = self.context.settings.of(&found).await?;
        if !purpose.speculative && settings.is_some_and(|settings| settings.source.is_some()) {
            return Err(Refusal::Invalid {
                pointer: "/data/attributes/speculative",
                detail: format!(
                    "workspace {} applies only the configuration of its source. `terraform plan` works with an \
                     upload; to apply, change the source and start a run",
                    found.name
                ),
            });
        }
        let new = NewConfigurationVersion {
            id: ConfigurationVersionId::generate(),
            workspace,
            source: source.to_owned(),
            purpose,
            created_at: self.context.now(),
            created_by: Some(caller.name()),
        };
        Ok(self.context.store.create_configuration_version(new).await?)
    }

    /// Stores a pending configuration version's archive, and queues its run if requested. Its creator must still have
    /// permission.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for an unusable archive, which marks the version as errored, or [`Refusal::Conflict`] if it
    /// already is.
    pub async fn finish_configuration(
        &self,
        version: &ConfigurationVersion,
        archive: Blob,
    ) -> Result<(), Refusal> {
        let store = &self.context.store;
        if let ConfigurationStatus::Errored { message } = &version.status {
            return Err(Refusal::Conflict(format!("{message}; create a new configuration version")));
        }
        let missing = || Refusal::not_found(version.id.described());
        let user = version.created_by.as_deref().map(Principal::parse).ok_or_else(missing)?;
        self.workspace_for(user, version.workspace, Action::QueueRun).await?;
        let archive = match self.validate_archive(archive).await? {
            Ok(archive) => archive,
            Err(diagnostic) => {
                self.reject_configuration(version, diagnostic.to_string()).await?;
                return Err(Refusal::Invalid { pointer: "", detail: diagnostic.to_string() });
            }
        };
        let blob = store.blobs().put_blob(archive).await?;
        let result = ConfigurationResult::Uploaded { digest: blob.digest, size: blob.size, commit: None };
        store.finish_configuration_version(version.id, result, self.context.now()).await?;
        self.queue_run_of(version).await
    }

    /// Marks a pending configuration version as errored.
    pub async fn reject_configuration(
        &self,
        version: &ConfigurationVersion,
        message: String,
    ) -> Result<(), Refusal> {
        let result = ConfigurationResult::Errored { message };
        let write = self.context.store.finish_configuration_version(version.id, result, self.context.now());
        store::audited_as("configuration.reject", write).await?;
        Ok(())
    }

    /// Queues the version's run if it has `auto-queue-runs`. Idempotent, because the run's ID derives from the
    /// version's.
    ///
    /// # Errors
    /// See [`queue_run`](Self::queue_run).
    pub async fn queue_run_of(&self, version: &ConfigurationVersion) -> Result<(), Refusal> {
        let (Some(user), true) =
            (version.created_by.as_deref().map(Principal::parse), version.purpose.auto_queue_runs)
        else {
            return Ok(());
        };
        let id: RunId = version.id.sibling();
        if self.context.store.has_run(id).await? {
            return Ok(());
        }
        let workspace = self.workspace_for(user, version.workspace, Action::QueueRun).await?;
        let permissions = self.access(user, &workspace);
        match self
            .context
            .queue_with(
                &workspace,
                self.context.settings.for_new_run(&workspace).await?,
                Submission::by_user(id, user, permissions),
                &run_of(version),
            )
            .await
        {
            // A concurrent upload may have queued the run.
            Ok(_) | Err(Refusal::Failed(store::Error::Exists(_))) => Ok(()),
            Err(refusal) => Err(refusal),
        }
    }

    /// Validates an archive, and returns it.
    async fn validate_archive(&self, archive: Blob) -> Result<Result<Blob, source_fetch::Error>, Refusal> {
        let limits = self.context.configuration_limits();
        let examine = move || {
            let packed = BufReader::with_capacity(64 * 1024, archive.reader());
            source_fetch::validate_archive(packed, limits).map(|()| archive)
        };
        let examined = async_util::spawn_blocking(examine).await;
        examined.map_err(|error| {
            Refusal::Failed(store::Error::file("the uploaded configuration", &io::Error::other(error)))
        })
    }
}

/// Builds the request for an upload's automatic run.
fn run_of(version: &ConfigurationVersion) -> RunRequest {
    let message = "Queued by the upload of its configuration".to_owned();
    RunRequest {
        options: RunOptions { message, ..RunOptions::default() },
        source: store::BY_UPLOAD.to_owned(),
        plan_only: version.purpose.speculative,
        configuration_version: Some(version.id),
        ..RunRequest::default()
    }
}

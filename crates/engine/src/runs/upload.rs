//! Configurations that people bring: announced, sent, looked through, and kept.

use std::io::{self, BufReader};

use lifecycle::access::Action;
use lifecycle::id::{ConfigurationVersionId, RunId, WorkspaceId};
use store::{
    Blob, ConfigurationPurpose, ConfigurationResult, ConfigurationStatus, ConfigurationVersion,
    NewConfigurationVersion, RunOptions,
};

use crate::runs::queue::Asked;
use crate::{Engine, Refusal, RunRequest};

/// The source of runs that an upload queues.
pub(crate) const BY_UPLOAD: &str = "tfe-configuration-version";

impl Engine {
    /// Announces a configuration whose content comes in a request of its own
    /// ([`finish_configuration`](Self::finish_configuration)).
    ///
    /// # Errors
    /// [`Refusal`]: no such workspace, no right to queue runs there, or a configuration that could be applied in a workspace
    /// with a source of its own.
    pub async fn announce_configuration(
        &self,
        user: &str,
        workspace: WorkspaceId,
        purpose: ConfigurationPurpose,
        source: &str,
    ) -> Result<ConfigurationVersion, Refusal> {
        let found = self.workspace_for(user, workspace, Action::QueueRun).await?;
        let settings = self.context.settings(&found).await?;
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
            created_by: Some(user.to_owned()),
        };
        Ok(self.context.store.create_configuration_version(new).await?)
    }

    /// Takes the content of a configuration that was announced, and queues a run of it if it was announced with one. Who
    /// announced it still has to have the right.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for what no run could take, which ends the configuration as errored; [`Refusal::Conflict`] for one
    /// that has ended so before; otherwise it is as it was.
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
        let user = version.created_by.as_deref().ok_or_else(missing)?;
        self.workspace_for(user, version.workspace, Action::QueueRun).await?;
        let archive = match self.examined(archive).await? {
            Ok(archive) => archive,
            Err(mistake) => {
                self.reject_configuration(version, mistake.to_string()).await?;
                return Err(Refusal::Invalid { pointer: "", detail: mistake.to_string() });
            }
        };
        let blob = store.blobs().put_blob(archive).await?;
        let result = ConfigurationResult::Uploaded { digest: blob.digest, size: blob.size, commit: None };
        store.finish_configuration_version(version.id, result, self.context.now()).await?;
        self.queue_run_of(version).await
    }

    /// Ends a configuration that was announced as errored, for this reason.
    ///
    /// # Errors
    /// Of the store.
    pub async fn reject_configuration(
        &self,
        version: &ConfigurationVersion,
        message: String,
    ) -> Result<(), Refusal> {
        let result = ConfigurationResult::Errored { message };
        self.context.store.finish_configuration_version(version.id, result, self.context.now()).await?;
        Ok(())
    }

    /// Queues the run that comes of a configuration by itself, if it was announced with one. Its id follows from the configuration's:
    /// however often this is done, there is one.
    ///
    /// # Errors
    /// As [`queue_run`](Self::queue_run).
    pub async fn queue_run_of(&self, version: &ConfigurationVersion) -> Result<(), Refusal> {
        let (Some(user), true) = (version.created_by.as_deref(), version.purpose.auto_queue_runs) else {
            return Ok(());
        };
        let id: RunId = version.id.sibling();
        match self.context.store.run(id).await {
            Err(store::Error::NotFound(_)) => {}
            found => return Ok(found.map(drop)?),
        }
        let workspace = self.workspace_for(user, version.workspace, Action::QueueRun).await?;
        let rights = self.access(user, &workspace);
        match self.context.queue(&workspace, Asked::by_user(id, user, rights), &run_of(version)).await {
            // somebody sent it at the same time
            Ok(_) | Err(Refusal::Failed(store::Error::Exists(_))) => Ok(()),
            Err(refusal) => Err(refusal),
        }
    }

    /// The archive, if runs can take it.
    async fn examined(&self, archive: Blob) -> Result<Result<Blob, source::Error>, Refusal> {
        let limits = self.context.configuration_limits();
        let examine = move || {
            let packed = BufReader::with_capacity(64 * 1024, archive.reader());
            source::examine(packed, limits).map(|()| archive)
        };
        let examined = tasks::spawn_blocking(examine).await;
        examined.map_err(|error| {
            Refusal::Failed(store::Error::file("the uploaded configuration", &io::Error::other(error)))
        })
    }
}

/// The run that comes of a configuration by itself.
fn run_of(version: &ConfigurationVersion) -> RunRequest {
    let message = "Queued by the upload of its configuration".to_owned();
    RunRequest {
        options: RunOptions { message, ..RunOptions::default() },
        source: BY_UPLOAD.to_owned(),
        plan_only: version.purpose.speculative,
        configuration_version: Some(version.id),
        ..RunRequest::default()
    }
}

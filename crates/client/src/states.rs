//! Downloads, uploads and rolls back state.

use std::io;
use std::path::Path;

use md5::{Digest as _, Md5};
use wire::{
    Attributes as _, Body, NewStateVersion, StateOutput, StateVersion, StateVersionAttributes,
    WorkspaceLimits,
};

use crate::{Client, ClientError};

impl Client {
    /// Downloads a workspace's current state file. Returns `None` if the daemon stores no state for it.
    pub async fn current_state(&self, workspace_id: &str) -> Result<Option<Vec<u8>>, ClientError> {
        let url = self.v2(["workspaces", workspace_id, "current-state-version"]);
        let version: StateVersion = match self.for_state().get(url.clone(), &[]).await {
            Ok(version) => version,
            Err(ClientError::NotFound(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let missing = || self.unexpected(&url, "its response has no download URL for the state");
        let address = version.attributes.hosted_state_download_url.as_deref().ok_or_else(missing)?;
        self.bytes(self.resolve_url(address, &url)?, &[]).await.map(Some)
    }

    /// Lists the resource addresses in the current state, like `terraform state list`. Returns `None` if the daemon
    /// stores no state.
    pub async fn current_addresses(&self, workspace_id: &str) -> Result<Option<Vec<String>>, ClientError> {
        match self
            .for_state()
            .get_json(self.extension_url(["workspaces", workspace_id, "addresses"]), &[])
            .await
        {
            Ok(addresses) => Ok(Some(addresses)),
            Err(ClientError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The addresses of a workspace's resources as of its last run, also if another backend has the state.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] without permission to read state.
    pub async fn known_addresses(&self, workspace_id: &str) -> Result<Vec<String>, ClientError> {
        self.get_json(self.extension_url(["workspaces", workspace_id, "known-addresses"]), &[]).await
    }

    /// A resource's attributes without secrets, and up to `limit` of its newest changes.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the workspace has no trace of the address, or the user may not read its state.
    pub async fn resource(
        &self,
        workspace_id: &str,
        address: &str,
        limit: usize,
    ) -> Result<wire::ResourceDetails, ClientError> {
        let query = [("address", address.to_owned()), ("limit", limit.to_string())];
        self.for_state().get_json(self.extension_url(["workspaces", workspace_id, "resource"]), &query).await
    }

    /// Restores an earlier state as a new state version.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] unless the user holds the workspace lock.
    pub async fn roll_back_state(&self, workspace_id: &str, to: &str) -> Result<StateVersion, ClientError> {
        let url = self.v2(["workspaces", workspace_id, "state-versions"]);
        let to = serde_json::json!({ "data": { "type": StateVersionAttributes::TYPE, "id": to } });
        let relationships = serde_json::json!({ "rollback-state-version": to });
        let body = serde_json::json!({ "data": { "type": StateVersionAttributes::TYPE, "relationships": relationships } });
        self.for_state().patch(url, &body).await
    }

    /// Lists the current state's outputs, without sensitive values. Returns `None` if the daemon stores no state.
    pub async fn current_outputs(&self, workspace_id: &str) -> Result<Option<Vec<StateOutput>>, ClientError> {
        let url = self.v2(["workspaces", workspace_id, "current-state-version-outputs"]);
        match self.for_state().list(url, &[]).await {
            Ok(page) => Ok(Some(page.items)),
            Err(ClientError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// One output, with its value.
    pub async fn output(&self, id: &str) -> Result<StateOutput, ClientError> {
        self.for_state().get(self.v2(["state-version-outputs", id]), &[]).await
    }

    /// The size of the largest state that can be pushed, in bytes; `None` if the daemon is too old to report it.
    pub async fn max_state_size(&self, workspace_id: &str) -> Result<Option<u64>, ClientError> {
        match self.get_json(self.extension_url(["workspaces", workspace_id, "limits"]), &[]).await {
            Ok(WorkspaceLimits { max_state_size }) => Ok(Some(max_state_size)),
            Err(ClientError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Uploads a state file as the workspace's new state version.
    ///
    /// The workspace must be locked by the user, or by Signalbox after it failed to store a state. `force` allows a
    /// different lineage, or different content with the same serial. The version is created with the file's MD5, and
    /// the file is then streamed, so it need not fit in memory.
    ///
    /// # Errors
    /// * [`ClientError::Conflict`] without the lock, or if the state is not a successor of the current one.
    /// * [`ClientError::Invalid`] if the file is not a state.
    /// * [`ClientError::File`] if the file cannot be read.
    pub async fn push_state(
        &self,
        workspace_id: &str,
        file: &Path,
        force: bool,
    ) -> Result<StateVersion, ClientError> {
        let unreadable = |why: io::Error| ClientError::File { path: file.to_owned(), why: why.to_string() };
        let path = file.to_owned();
        let summed = async_util::spawn_blocking(move || {
            let mut file = std::fs::File::open(path)?;
            let mut sum = Md5Writer(Md5::new());
            let length = io::copy(&mut file, &mut sum)?;
            Ok((hex::encode(sum.0.finalize()), length))
        });
        let (md5, length) = summed.await.map_err(io::Error::other).flatten().map_err(unreadable)?;
        let attributes = NewStateVersion { md5: Some(md5), force, ..NewStateVersion::default() };
        let body = Body::new(StateVersionAttributes::TYPE, attributes);
        let url = self.v2(["workspaces", workspace_id, "state-versions"]);
        let announced: StateVersion = self.post(url.clone(), &body).await?;
        let missing = || self.unexpected(&url, "its response has no upload URL for the state");
        let address = announced.attributes.hosted_state_upload_url.as_deref().ok_or_else(missing)?;
        let opened = tokio::fs::File::open(file).await.map_err(unreadable)?;
        self.put_file(self.resolve_url(address, &url)?, opened, length).await?;
        self.for_state().get(self.v2(["state-versions", &announced.id]), &[]).await
    }
}

/// Adapts an MD5 hasher to `io::Write`.
struct Md5Writer(Md5);

impl io::Write for Md5Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

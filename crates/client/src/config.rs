//! The daemon's config file.

use wire::{ConfigDiff, ConfigDiffRequest, ConfigPreview, ConfigStatus, DiscoveryStatus, WorkspaceNotice};

use crate::{Client, ClientError};

impl Client {
    /// Which config file the daemon uses, and whether its last reload was rejected.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn config_status(&self) -> Result<ConfigStatus, ClientError> {
        self.get_json(self.extension_url(["config"]), &[]).await
    }

    /// Returns the state of each `workspace` block with `discover`.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn discovery_status(&self) -> Result<Vec<DiscoveryStatus>, ClientError> {
        self.get_json(self.extension_url(["config", "discovery"]), &[]).await
    }

    /// Returns the changes that a reload would make.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn config_diff(&self, request: &ConfigDiffRequest) -> Result<ConfigDiff, ClientError> {
        Ok(self.config_preview(request).await?.diff)
    }

    /// Like [`Client::config_diff`], but includes the effects on stored workspaces.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn config_preview(&self, request: &ConfigDiffRequest) -> Result<ConfigPreview, ClientError> {
        self.post_with_long_timeout(self.extension_url(["config", "diff"]), request).await
    }

    /// The visible workspaces that are held, or were removed and still have resources. An older daemon reports none.
    pub async fn workspace_notices(&self) -> Result<Vec<WorkspaceNotice>, ClientError> {
        match self
            .get_json(
                self.extension_url(["organizations", self.organization().await?, "workspace-notices"]),
                &[],
            )
            .await
        {
            Err(ClientError::NotFound(_)) => Ok(Vec::new()),
            notices => notices,
        }
    }

    /// The pauses of auto-apply in the visible workspaces. An older daemon reports none.
    pub async fn auto_apply_pauses(&self) -> Result<Vec<wire::AutoApplyPause>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "auto-apply-pauses"]);
        match self.get_json(url, &[]).await {
            Err(ClientError::NotFound(_)) => Ok(Vec::new()),
            pauses => pauses,
        }
    }
}

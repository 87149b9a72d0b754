//! The daemon's config file.

use wire::{ConfigDiffRequest, ConfigPreview, ConfigStatus, DiscoveryStatus};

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

    /// Returns the changes that a reload would make, with their effects on stored workspaces.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn config_preview(&self, request: &ConfigDiffRequest) -> Result<ConfigPreview, ClientError> {
        self.post_with_long_timeout(self.extension_url(["config", "diff"]), request).await
    }
}

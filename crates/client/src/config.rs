//! The daemon's config file.

use wire::{ConfigDiff, ConfigDiffRequest, ConfigStatus};

use crate::{Client, ClientError};

impl Client {
    /// Which config file the daemon uses, and whether its last reload was rejected.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner, and the others.
    pub async fn config_status(&self) -> Result<ConfigStatus, ClientError> {
        self.plain(self.own(["config"]), &[]).await
    }

    /// What a reload would change.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner, and the others.
    pub async fn config_diff(&self, request: &ConfigDiffRequest) -> Result<ConfigDiff, ClientError> {
        self.post_patiently(self.own(["config", "diff"]), request).await
    }
}

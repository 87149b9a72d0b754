//! The private module registry.

use wire::RegistryModule;

use crate::{Client, ClientError};

impl Client {
    /// The organization's modules with their versions, by name.
    pub async fn modules(&self) -> Result<Vec<RegistryModule>, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "modules"]), &[]).await
    }

    /// The daemon's `hostname_aliases`.
    pub async fn hostname_aliases(&self) -> Result<Vec<String>, ClientError> {
        self.get_json(self.extension_url(["hostname-aliases"]), &[]).await
    }
}

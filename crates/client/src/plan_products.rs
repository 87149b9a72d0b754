//! What a plan-only run produces for the working tree: a lock file, or configuration for imports.

use lifecycle::upgrade::UpgradeReport;
use serde::Deserialize;

use crate::{Client, ClientError};

/// The part of a plan's JSON with the generated configuration.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Changes {
    resource_changes: Vec<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    change: Change,
}

#[derive(Deserialize)]
struct Change {
    generated_config: Option<String>,
}

impl Client {
    /// Fetches what a run has installed for its provider upgrade. Returns `None` if it did not get that far.
    pub async fn upgrade_report(&self, run_id: &str) -> Result<Option<UpgradeReport>, ClientError> {
        self.get_optional_json(self.extension_url(["runs", run_id, "upgrade"]), &[]).await
    }

    /// Fetches the `resource` blocks that a plan has generated for imports, even if it then failed. Secrets are masked.
    pub async fn generated_configuration(
        &self,
        run: lifecycle::id::RunId,
    ) -> Result<Vec<String>, ClientError> {
        let url = self.v2(["plans", &run.plan().to_string(), "json-output-redacted"]);
        let changes: Changes = match self.get_optional_json(url, &[]).await {
            Err(ClientError::NotFound(_)) => Changes::default(),
            changes => changes?.unwrap_or_default(),
        };
        Ok(changes.resource_changes.into_iter().filter_map(|one| one.change.generated_config).collect())
    }
}

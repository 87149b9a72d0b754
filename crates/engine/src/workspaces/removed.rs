//! Destroy runs in workspaces that were removed from the config file.
//!
//! The settings of such a workspace disappear with its block, so those of its last run are stored, without secrets.

use store::{Origin, Settings, Workspace};

use super::declare::variable_names;
use super::last_settings::{LastSettings, suppliers};
use super::running::WorkspaceSettings;
use crate::{Refusal, RunRequest};

impl WorkspaceSettings {
    /// Stores the settings of a new run in a workspace of the config file, if they have changed.
    pub(crate) async fn remember(
        &self,
        workspace: &Workspace,
        settings: &Settings,
    ) -> Result<(), store::Error> {
        if workspace.origin == Origin::Api
            || workspace.removed_at.is_some()
            || workspace.hold_reason().is_some()
        {
            return Ok(());
        }
        let config = self.config();
        let block = config.workspaces.get(&workspace.name);
        let own = block.map(variable_names).unwrap_or_default();
        let mut suppliers = suppliers(&self.stored_variables(workspace, block).await?);
        suppliers.retain(|name, _| !own.contains(name));
        let last = LastSettings::new(settings.clone(), suppliers);
        if let Some(blob) = self.store.last_settings(workspace.id).await?
            && self
                .store
                .blobs()
                .read_secret_json(blob)
                .await
                .is_ok_and(|stored: LastSettings| stored == last)
        {
            return Ok(());
        }
        self.store.set_last_settings(workspace.id, self.store.blobs().put_secret_json(&last).await?).await
    }

    /// The settings of the last run that could apply, without secrets, in a workspace of the config file.
    pub async fn of_last_run(&self, workspace: &Workspace) -> Result<Option<Settings>, store::Error> {
        let Some(blob) = self.store.last_settings(workspace.id).await? else { return Ok(None) };
        Ok(Some(self.store.blobs().read_secret_json::<LastSettings>(blob).await?.settings))
    }

    /// The settings and the request for a destroy run in a removed workspace. It uses the configuration that was applied last,
    /// because the source is often deleted together with the block.
    pub async fn prepare_destroy(
        &self,
        workspace: &Workspace,
        request: &RunRequest,
    ) -> Result<(Settings, RunRequest), Refusal> {
        let name = &workspace.name;
        let refuse = |why: &str| Refusal::Conflict(format!("{name} was removed from the config file, {why}"));
        if !request.destroy && self.config().retired.contains_key(name) {
            return Err(Refusal::Conflict(format!(
                "the directory of {name} was deleted, so it accepts only destroy runs"
            )));
        }
        if !request.destroy {
            return Err(refuse("so it accepts only destroy runs; restore its block for any other run"));
        }
        if let Some(heir) = self.heir_of_state(name) {
            return Err(Refusal::Conflict(format!(
                "{heir} now has the state of {name}, so a destroy would remove its resources; use `signalbox workspace forget {name}`"
            )));
        }
        if let Some(block) = self.config().retired.get(name) {
            return Box::pin(self.prepare_deleted(workspace, block, request)).await;
        }
        let Some(blob) = self.store.last_settings(workspace.id).await? else {
            return Err(refuse(
                "and its settings are not stored; restore its block to destroy its resources",
            ));
        };
        let last: LastSettings = self.store.blobs().read_secret_json(blob).await?;
        let missing = last.missing_secrets(&self.stored_variables(workspace, None).await?);
        if !missing.is_empty() {
            let needs_block = missing.iter().any(|name| name.starts_with("backend/"));
            return Err(refuse(&format!(
                "and its secrets are not stored ({}); restore its block{}",
                missing.join(", "),
                if needs_block {
                    ""
                } else {
                    ", set them on the workspace, or attach a variable set that has them"
                }
            )));
        }
        let mut settings = last.settings;
        self.add_variables(workspace, None, &mut settings).await?;
        let applied = self.store.last_applied_run(workspace.id).await?;
        let configuration_version = request.configuration_version.or_else(|| applied?.configuration_version);
        Ok((settings, RunRequest { configuration_version, ..request.clone() }))
    }
}

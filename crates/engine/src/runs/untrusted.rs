//! Restricts the runs of code that no one who may apply has accepted.

use authz::Principal;
use config::PullRequestConfig;
use lifecycle::access::Action;
use lifecycle::id::ConfigurationVersionId;
use store::{Origin, Settings, Workspace};

use crate::context::Context;

/// Omits the hooks that are not for pull requests, and replaces the workspace's environment if pull requests have their own.
pub fn restrict_for_pull_request(settings: &mut Settings, config: &PullRequestConfig) {
    settings.hooks.retain(|hook| !hook.skips_pull_requests);
    if let Some((plain, sensitive)) = &config.environment {
        settings.replaced_environment =
            settings.environment.keys().chain(settings.sensitive_environment.keys()).cloned().collect();
        settings.api_environment.clear();
        settings.team_environment.clear();
        // Terraform would prefer a team's variable to the environment's value for it.
        for input in plain.keys().chain(sensitive.keys()).filter_map(|name| name.strip_prefix("TF_VAR_")) {
            if settings.team_variables.remove(input) {
                settings.variables.remove(input);
                settings.sensitive_variables.remove(input);
            }
        }
        settings.has_weaker_environment = true;
        settings.environment = plain.clone().into_iter().collect();
        settings.sensitive_environment =
            sensitive.iter().map(|(name, value)| (name.clone(), value.expose().clone())).collect();
    }
}

impl Context {
    /// Treats the upload of a user who may not apply like a pull request, whoever queues its run. A workspace with pull requests
    /// has a source, so its uploads are only ever planned.
    pub(super) async fn restrict_upload(
        &self,
        workspace: &Workspace,
        version: Option<ConfigurationVersionId>,
        settings: &mut Settings,
    ) -> Result<(), store::Error> {
        let config = self.config();
        let block = config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        let limits = block.and_then(|block| block.vcs.as_ref()?.pull_requests.as_ref());
        let Some((id, limits)) = version.zip(limits) else { return Ok(()) };
        let uploader = self.store.configuration_version(id).await?.created_by;
        if uploader.is_some_and(|by| !self.access(Principal::parse(&by), workspace).allows(Action::Apply)) {
            restrict_for_pull_request(settings, limits);
        }
        Ok(())
    }
}

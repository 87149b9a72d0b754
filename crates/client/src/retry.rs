//! Retries a run, or plans it again. A retry is an ordinary new run, so the daemon checks the permissions of the user who retries.

use lifecycle::RunVariable;
use wire::{ConfigurationVersionAttributes, CreateRun, NewRun};

use crate::document::linked;
use crate::resources::to_one;
use crate::{Client, ClientError, Run};

impl Run {
    /// Why the run cannot be retried, given new values for some of its variables.
    pub fn retry_obstacle(&self, given: &[RunVariable]) -> Option<String> {
        if !self.is_final() {
            return Some("the run has not finished; wait for it, or cancel it".to_owned());
        }
        if let Some(commit) = self.signalbox.commit.as_ref().filter(|commit| commit.is_unmerged())
            && linked(&self.relationships.configuration_version).is_none()
        {
            let command = if commit.is_working_tree { "plan" } else { "vcs plan" };
            return Some(format!("the run never fetched its commit; use `signalbox {command}`"));
        }
        let hidden = self.variables.iter().filter(|variable| variable.value.is_none());
        let missing: Vec<_> = hidden
            .map(|variable| variable.key.as_str())
            .filter(|key| given.iter().all(|one| one.key != *key))
            .collect();
        (!missing.is_empty()).then(|| {
            let names = missing.join(", ");
            format!("the run's values for {names} are not available; pass them to `signalbox run retry` with --var")
        })
    }

    /// The request for a retry. Auto-apply and `allow-new-state` are consent to one run, and are not copied.
    fn retry(&self, given: &[RunVariable]) -> NewRun {
        let kept = self.variables.iter().filter(|variable| given.iter().all(|one| one.key != variable.key));
        let kept =
            kept.filter_map(|one| Some(RunVariable { key: one.key.clone(), value: one.value.clone()? }));
        NewRun {
            exclude_addrs: self.signalbox.exclude_addrs.clone(),
            retry_of: Some(self.id.clone()),
            options: self.options.0.clone(),
            message: Some(self.message.clone()),
            is_destroy: self.is_destroy,
            plan_only: Some(self.plan_only),
            auto_apply: Some(false),
            allow_empty_apply: self.allow_empty_apply,
            save_plan: self.save_plan,
            allow_config_generation: self.allow_config_generation,
            variables: kept.chain(given.iter().cloned()).collect(),
            ..NewRun::default()
        }
    }
}

impl Client {
    /// Replaces a run whose apply has not started with one of the current code and settings, and returns that. It belongs to the
    /// same change, and starts no pause.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] for a plan-only run, or if the apply has started.
    pub async fn replan_run(&self, id: &str, comment: Option<&str>) -> Result<Run, ClientError> {
        let url = self.extension_url(["runs", id, "actions", "replan"]);
        let queued: wire::One<wire::RunAttributes> =
            self.post_with_long_timeout(url, &serde_json::json!({ "comment": comment })).await?;
        self.run(&queued.data.id).await
    }

    /// Queues a new run with the configuration version, options and run variables of a finished one. It is never
    /// auto-applied. `variables` replace those of the run; see [`NewRun::command_line_variables`] for the last argument.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] with the [`Run::retry_obstacle`], and as [`Client::create_run`].
    pub async fn retry_run(
        &self,
        run: &Run,
        variables: &[RunVariable],
        command_line_variables: Vec<String>,
    ) -> Result<Run, ClientError> {
        if let Some(obstacle) = run.retry_obstacle(variables) {
            return Err(ClientError::Conflict(crate::Problems::of(obstacle)));
        }
        let workspace: crate::Workspace =
            self.get(self.v2(["workspaces", run.workspace_id().unwrap_or_default()]), &[]).await?;
        let mut new = NewRun { command_line_variables, ..run.retry(variables) };
        // A plan-only run may have overridden the workspace's Terraform version.
        if let Some(version) = &run.terraform_version
            && run.plan_only
            && ![version.as_str(), "latest"].contains(&workspace.terraform_version_in_use())
        {
            new.terraform_version.clone_from(version);
        }
        let mut body = serde_json::json!(CreateRun::new(&workspace.id, new));
        if let Some(id) = linked(&run.relationships.configuration_version) {
            body["data"]["relationships"]["configuration-version"] =
                to_one::<ConfigurationVersionAttributes>(id);
        }
        self.post(self.v2(["runs"]), &body).await
    }
}

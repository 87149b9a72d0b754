//! Compares the stamp of a plan with the one that a new plan would get.
//!
//! A plan's settings are in its run's snapshot, and its policies and its engine's version are in its record.

use std::collections::HashMap;
use std::sync::Arc;

use lifecycle::readiness::StampChanges;
use runner::{RunDir, StageSettings};
use store::{Digest, Extent, PlanSummary, Run, Settings, Workspace, unless_lost};
use versions::EngineSettings;
use versions::Version;

use super::caches::Compared;
use super::stamp::Stamp;
use super::stamp_key;
use crate::context::Context;
use crate::readiness::policy_versions::PolicyVersions;
use crate::run_data::snapshot;
use crate::workspaces::fingerprints::Selection;

/// What is looked up once for a batch of plans.
#[derive(Default)]
pub(crate) struct Lookups {
    policies: PolicyVersions,
    /// The version of the binary that the settings select. Finding it searches `PATH`.
    engines: HashMap<EngineSettings, Option<String>>,
}

impl Context {
    /// What has changed since the run got its settings.
    pub(crate) async fn stamp_changes(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: &PlanSummary,
        lookups: &mut Lookups,
    ) -> Result<StampChanges, store::Error> {
        // The name of a held workspace may refer to another one's block.
        if run.facts.plan_only
            || run.has_launched_apply()
            || run.state.is_final()
            || workspace.hold_reason().is_some()
        {
            return Ok(StampChanges::default());
        }
        // Without its snapshot, the run's apply fails.
        let Some(compared) = self.compared(run, workspace).await? else { return Ok(StampChanges::default()) };
        let mut then = compared.then.clone().with_version(&plan.facts.terraform_version);
        let mut now =
            compared.now.clone().with_version(&self.next_version(run, plan, &compared, lookups).await);
        let checked = plan.basis.as_ref().and_then(|basis| basis.policy_sets.clone());
        if let Some(mut checked) = checked.filter(|_| run.state.has_waiting_plan()) {
            let current = lookups.policies.of(self, workspace).await?;
            // A set that no longer applies has no objection.
            checked.0.retain(|key, _| current.0.contains_key(key));
            let authorizer = self.authorizer();
            let name = |key: &str| authorizer.policy_set_name(key).unwrap_or(key).to_owned();
            then = then.with_policies(&checked, name);
            now = now.with_policies(&current, name);
        }
        Ok(then.changes_to(&now))
    }

    /// The stamp of a pull request's plan, in a form that may be stored. `None` while a policy set is unknown.
    pub(crate) async fn stamp_summary(
        &self,
        workspace: &Workspace,
        settings: &Settings,
        policies: &mut PolicyVersions,
    ) -> Result<Option<Digest>, store::Error> {
        let stamp = self.stamp_of(workspace, settings.clone());
        let stamp = stamp.with_policies(&policies.of(self, workspace).await?, str::to_owned);
        Ok(stamp.summary(stamp_key::of(self).await?))
    }

    /// The stamp of the settings that a run has, in a form that may be stored.
    pub(crate) async fn inputs_of(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Option<String>, store::Error> {
        let Some(settings) = self.settings.of_run(run).await? else { return Ok(None) };
        self.inputs(workspace, settings).await
    }

    /// The same for the settings that a new run would get.
    pub(crate) async fn inputs_of_new_run(
        &self,
        id: lifecycle::id::WorkspaceId,
    ) -> Result<Option<String>, store::Error> {
        let Some(workspace) = store::unless_lost(self.store.workspace(id).await)? else { return Ok(None) };
        match self.settings.for_new_run(&workspace).await {
            Ok(settings) => self.inputs(&workspace, settings).await,
            Err(crate::Refusal::Failed(error)) if error.is_transient() => Err(error),
            Err(_) => Ok(None),
        }
    }

    async fn inputs(
        &self,
        workspace: &Workspace,
        settings: Settings,
    ) -> Result<Option<String>, store::Error> {
        let summary = self.stamp_of(workspace, settings).summary(stamp_key::of(self).await?);
        Ok(summary.map(|digest| digest.to_string()))
    }

    fn stamp_of(&self, workspace: &Workspace, mut settings: Settings) -> Stamp {
        settings.execution_mode = Some(self.authorizer().execution_mode(workspace, &settings));
        if let Some(store::Source::Git { url, .. }) = &mut settings.source {
            *url = crate::workspaces::fingerprints::public_url(url);
        }
        Stamp::of(&settings)
    }

    async fn compared(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Option<Arc<Compared>>, store::Error> {
        let config = Arc::downgrade(&self.config());
        let revision = self.store.revision();
        if let Some(known) = self.readiness.runs().get(&run.id)
            && known.config.ptr_eq(&config)
            && self.store.is_unchanged(Extent::Workspace(run.workspace), known.revision)
        {
            return Ok(Some(known.clone()));
        }
        let run_dir = RunDir::new(&self.data_dir, run.id);
        let Ok(Some(mut then)) = snapshot::read(self.store.blobs(), &run_dir) else { return Ok(None) };
        // Settings that cannot be read match no plan. A removed workspace has none that could differ.
        let now = unless_lost(self.settings.even_if_deleted(workspace).await)?
            .unwrap_or_else(|| Some(Settings::default()));
        let now =
            Settings { run_variables: then.run_variables.clone(), ..now.unwrap_or_else(|| then.clone()) };
        self.respell(workspace, &mut then, &now);
        let stages = (!run.facts.on_agent).then(|| StageSettings::read(&self.cipher(), &run_dir));
        let compared = Arc::new(Compared {
            config,
            revision,
            engine: now.engine.clone(),
            reported_version: stages.and_then(|stages| stages.ok()?.terraform().version),
            then: self.stamp_of(workspace, then),
            now: self.stamp_of(workspace, now),
        });
        self.readiness.runs().insert(run.id, compared.clone());
        Ok(Some(compared))
    }

    /// Gives `then` the current spelling of the settings that still mean the same.
    fn respell(&self, workspace: &Workspace, then: &mut Settings, now: &Settings) {
        let refs = self.repositories.refs_of(workspace.id);
        let before = Selection { settings: then, refs: refs.as_deref() }.fingerprints();
        let current = Selection { settings: now, refs: refs.as_deref() };
        if before.source.is_some_and(|digest| current.means(&digest)) {
            then.source.clone_from(&now.source);
            then.working_directory.clone_from(&now.working_directory);
        }
        let (old, new) = (&mut then.command_options, &now.command_options);
        if before.var_files.is_some_and(|digest| current.means(&digest)) {
            old.var_files.clone_from(&new.var_files);
        }
        if old.terraform_workspace.as_deref().unwrap_or("default")
            == new.terraform_workspace.as_deref().unwrap_or("default")
        {
            old.terraform_workspace.clone_from(&new.terraform_workspace);
        }
        // The version that a constraint selects is compared instead.
        then.engine.terraform_version.clone_from(&now.engine.terraform_version);
    }

    /// The version of the engine that a new plan would use, as far as the daemon can tell.
    async fn next_version(
        &self,
        run: &Run,
        plan: &PlanSummary,
        compared: &Compared,
        lookups: &mut Lookups,
    ) -> String {
        if !run.facts.on_agent && !lookups.engines.contains_key(&compared.engine) {
            let binary = self.runner.programs().find(&compared.engine, self.runner.host()).await;
            lookups.engines.insert(compared.engine.clone(), binary.and_then(|binary| binary.version));
        }
        let found = lookups.engines.get(&compared.engine).filter(|_| !run.facts.on_agent).cloned().flatten();
        let planned = Version::parse(&plan.facts.terraform_version).ok();
        match (found, &compared.engine.terraform_version) {
            (Some(version), _) if Some(&version) != compared.reported_version.as_ref() => version,
            (None, Some(wanted)) if planned.is_some_and(|planned| !wanted.allows(&planned)) => {
                wanted.to_string()
            }
            _ => plan.facts.terraform_version.clone(),
        }
    }
}

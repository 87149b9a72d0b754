//! The settings and requests for new runs, including those of discovered roots that a commit has changed or deleted.

use std::sync::Arc;

use config::{Discovered, Presence, Source, WorkspaceConfig};
use lifecycle::baseline::Fingerprints;
use lifecycle::id::{ConfigurationVersionId, WorkspaceId};
use store::{Cause, Origin, Settings, Workspace};
use watcher_rules::discovery::Proposal;

use super::fingerprints::Selection;
use super::running::WorkspaceSettings;
use super::settings::from_config;
use crate::repositories::{Live, Remote};
use crate::{Refusal, RunRequest};

impl WorkspaceSettings {
    /// The settings that a new run would get.
    pub async fn for_new_run(&self, workspace: &Workspace) -> Result<Settings, Refusal> {
        // A run must not miss a run task or a variable set that the running configuration has.
        self.sync().await?;
        let settings = self.of(workspace).await?;
        // Blocks are found by name, so after a swap these would be another workspace's settings.
        let current = self.store.workspace(workspace.id).await?;
        if (&current.name, current.origin) != (&workspace.name, workspace.origin) {
            let reason = "the workspace was just renamed or adopted; try again".to_owned();
            return Err(store::Error::Database { kind: store::DatabaseFailure::Busy, reason }.into());
        }
        settings.ok_or_else(|| Refusal::not_found(format_args!("workspace {}", workspace.name)))
    }

    /// The workspace's current settings, even if its root was deleted.
    pub(crate) async fn even_if_deleted(
        &self,
        workspace: &Workspace,
    ) -> Result<Option<Settings>, store::Error> {
        let config = self.config();
        if workspace.origin == Origin::Api {
            // Which binary the workspace gets depends on the version of the server's.
            self.runner.programs().find(&config.default_engine(), self.runner.host()).await;
        }
        match config.retired.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile) {
            Some(block) => self.of_block(workspace, block).await.map(Some),
            None if workspace.removed_at.is_some() => Ok(None),
            None => self.of(workspace).await,
        }
    }

    /// The settings for a pull request's plan, which uses the root as the pull request has it.
    pub async fn for_pull_request(
        &self,
        workspace: &Workspace,
        proposal: Option<&Proposal>,
    ) -> Result<Settings, Refusal> {
        let is_current = |root: &config::Root| {
            let derived = self.derived.borrow();
            derived
                .workspaces
                .values()
                .any(|all| all.get(&workspace.name).is_some_and(|one| one.root == *root))
        };
        let current = self.for_new_run(workspace).await;
        let Some(root) = proposal.and_then(Proposal::root) else { return current };
        // A deleted root has no current settings.
        if !self.is_retired(workspace) && (current.is_err() || is_current(root)) {
            return current;
        }
        let block = self.config().with_root(&workspace.name, root);
        let block = block.ok_or_else(|| {
            Refusal::Conflict(format!(
                "the block of {} is invalid for {}, or gives it another project there",
                workspace.name, root.id
            ))
        })?;
        Ok(self.of_block(workspace, &block).await?)
    }

    pub(crate) async fn of_block(
        &self,
        workspace: &Workspace,
        block: &WorkspaceConfig,
    ) -> Result<Settings, store::Error> {
        let mut settings = from_config(&self.config(), block);
        self.add_variables(workspace, Some(block), &mut settings).await?;
        Ok(settings)
    }

    /// The configuration that was applied last, unless it belongs to another directory than these settings.
    pub async fn applied_configuration(
        &self,
        workspace: &Workspace,
        settings: &Settings,
    ) -> Result<Option<ConfigurationVersionId>, store::Error> {
        let applied = self.store.last_applied_run(workspace.id).await?;
        Ok(applied.filter(|run| self.has_source_of(run, settings)).and_then(|run| run.configuration_version))
    }

    /// Whether the run's configuration fits the source, directory and variable files of these settings.
    pub(crate) fn has_source_of(&self, run: &store::Run, settings: &Settings) -> bool {
        run.basis().is_none_or(|basis| self.selects(run.workspace, settings, &basis.fingerprints))
    }

    /// Whether these settings select the source that has these fingerprints.
    pub fn selects(&self, workspace: WorkspaceId, settings: &Settings, source: &Fingerprints) -> bool {
        Selection { settings, refs: self.repositories.refs_of(workspace).as_deref() }.matches(source)
    }

    /// The discovered workspace that has the state location of a removed one.
    pub(super) fn heir_of_state(&self, name: &str) -> Option<String> {
        let derived = self.derived.borrow();
        let all = || derived.workspaces.values().flat_map(|block| block.values());
        let old = all().find(|one| one.name == name && one.presence == Presence::Left)?;
        let has_state =
            |one: &&Discovered| one.root.location.is_some() && one.root.location == old.root.location;
        all().filter(has_state).find(|one| one.presence == Presence::Present).map(|one| one.name.clone())
    }

    /// Whether the workspace was removed because its discovered root was deleted.
    pub(crate) fn is_retired(&self, workspace: &Workspace) -> bool {
        workspace.removed_at.is_some() && self.config().retired.contains_key(&workspace.name)
    }

    /// The key of the repository from which the workspace's root was deleted.
    pub(crate) fn repository_of_deleted(&self, workspace: &Workspace) -> Option<String> {
        let config = self.config();
        let Some(Source::Git(git)) = &config.retired.get(&workspace.name)?.source else { return None };
        Some(Remote::of_config(&config, git, None).key())
    }

    /// The repository whose pushes can replace the workspace's plans, or restore its root.
    pub(crate) async fn followed_repository(
        &self,
        workspace: &Workspace,
    ) -> Result<Option<Arc<Live>>, store::Error> {
        let registry = self.repositories.registry().await?;
        let key =
            registry.workspaces.get(&workspace.id).cloned().or_else(|| self.repository_of_deleted(workspace));
        Ok(key.and_then(|key| Some(registry.repositories.get(&key)?.live.clone())))
    }

    /// The settings and the request for a destroy run of a deleted root. It uses the configuration that was applied last, or else
    /// the last commit that had the root.
    pub(super) async fn prepare_deleted(
        &self,
        workspace: &Workspace,
        block: &WorkspaceConfig,
        request: &RunRequest,
    ) -> Result<(Settings, RunRequest), Refusal> {
        let (settings, mut request) = (self.of_block(workspace, block).await?, request.clone());
        request.configuration_version =
            request.configuration_version.or(self.applied_configuration(workspace, &settings).await?);
        if request.configuration_version.is_some() {
            return Ok((settings, request));
        }
        let (Some(Source::Git(git)), Some(tip)) =
            (&block.source, block.discovery.as_ref().and_then(|it| it.before.clone()))
        else {
            return Err(Refusal::Conflict(format!(
                "no configuration of {} is stored; restore its directory",
                workspace.name
            )));
        };
        let registry = self.repositories.registry().await?;
        let url = text::url::without_login(&git.url);
        let repository = registry.repository_of(&self.config(), git);
        let commit = repository.map(|repository| repository.pinned_at(url, tip, Cause::Request, None));
        request.options.commit =
            Some(commit.ok_or_else(|| Refusal::Conflict("the repository is no longer watched".to_owned()))?);
        Ok((settings, request))
    }
}

//! The settings and requests for runs of discovered workspaces whose roots a commit has changed or deleted.

use std::sync::Arc;

use config::{Discovered, Presence, Source, WorkspaceConfig};
use lifecycle::id::ConfigurationVersionId;
use store::{Cause, PinnedCommit, Run, Settings, Tracked as _, Workspace};
use watcher_rules::discovery::Proposal;
use watcher_rules::{Followed, Pushed};

use super::fingerprints::Selection;
use super::settings::from_config;
use crate::context::Context;
use crate::repositories::Live;
use crate::repositories::Remote;
use crate::{Refusal, RunRequest, Submission};

impl Context {
    /// The settings for a pull request's plan, which uses the root as the pull request has it.
    pub(crate) async fn settings_for(
        &self,
        workspace: &Workspace,
        proposal: Option<&Proposal>,
    ) -> Result<Settings, Refusal> {
        let settings = self.settings_to_queue(workspace).await?;
        let is_current = |root: &&config::Root| {
            self.derived
                .borrow()
                .workspaces
                .values()
                .any(|all| all.get(&workspace.name).is_some_and(|one| one.root == **root))
        };
        let Some(root) = proposal.and_then(Proposal::root).filter(|root| !is_current(root)) else {
            return Ok(settings);
        };
        let block = self.config().with_root(&workspace.name, root);
        let block = block.ok_or_else(|| {
            Refusal::Conflict(format!("the block of {} is invalid for {}", workspace.name, root.id))
        })?;
        Ok(self.settings_of_block(workspace, &block).await?)
    }

    pub(crate) async fn settings_of_block(
        &self,
        workspace: &Workspace,
        block: &WorkspaceConfig,
    ) -> Result<Settings, store::Error> {
        let mut settings = from_config(&self.config(), block);
        self.add_variables(workspace, &mut settings).await?;
        Ok(settings)
    }

    /// The configuration that was applied last, unless it belongs to another directory than these settings.
    pub(crate) async fn applied_configuration(
        &self,
        workspace: &Workspace,
        settings: &Settings,
    ) -> Result<Option<ConfigurationVersionId>, store::Error> {
        let applied = self.store.last_applied_run(workspace.id).await?;
        Ok(applied.filter(|run| self.has_source_of(run, settings)).and_then(|run| run.configuration_version))
    }

    /// Whether the run's configuration fits the source, directory and variable files of these settings.
    pub(crate) fn has_source_of(&self, run: &store::Run, settings: &Settings) -> bool {
        let refs = self.watched.refs_of(run.workspace);
        let selection = Selection { settings, refs: refs.as_deref() };
        run.basis().is_none_or(|basis| selection.matches(&basis.fingerprints))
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

    /// The key of the repository from which the workspace's root was deleted.
    fn repository_of_deleted(&self, workspace: &Workspace) -> Option<String> {
        let config = self.config();
        let Some(Source::Git(git)) = &config.retired.get(&workspace.name)?.source else { return None };
        Some(Remote::of_config(&config, git, None).key())
    }

    /// The repository whose pushes can replace the workspace's plans, or restore its root.
    pub(crate) async fn followed_repository(
        &self,
        workspace: &Workspace,
    ) -> Result<Option<Arc<Live>>, store::Error> {
        let registry = self.registry().await?;
        let key =
            registry.workspaces.get(&workspace.id).cloned().or_else(|| self.repository_of_deleted(workspace));
        Ok(key.and_then(|key| Some(registry.repositories.get(&key)?.live.clone())))
    }

    /// Queues a destroy run in a removed workspace.
    pub(crate) async fn queue_destroy(
        &self,
        workspace: &Workspace,
        mut submission: Submission<'_>,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        let (settings, mut request) = self.prepare_destroy(workspace, request).await?;
        self.join_deletion(workspace, &mut submission, &mut request).await?;
        self.queue_with(workspace, settings, submission, &request).await
    }

    /// Makes a destroy of a deleted root part of the commit that deleted it, in place of the one that did not succeed.
    async fn join_deletion(
        &self,
        workspace: &Workspace,
        submission: &mut Submission<'_>,
        request: &mut RunRequest,
    ) -> Result<(), store::Error> {
        let options = &request.options;
        let is_whole =
            !request.plan_only && options.plan.target_addrs.is_empty() && options.exclude_addrs.is_empty();
        let Some(key) = self.repository_of_deleted(workspace).filter(|_| is_whole) else { return Ok(()) };
        let pushes = self.store.tracked::<Pushed>(&key).await?.into_iter();
        let Some(last) = pushes.filter(|push| push.workspace == workspace.id).max_by_key(|push| push.at)
        else {
            return Ok(());
        };
        let earlier = self.store.runs_with(&[last.followed.run]).await?.into_values().next();
        let Some(earlier) = earlier.filter(|run| run.facts.destroy) else { return Ok(()) };
        request.options.change = request.options.change.or(earlier.options.change);
        let followed = Followed::queued(submission.id);
        submission.progress.push(Pushed { at: self.now(), followed, is_repeat: true, ..last }.saved(&key));
        Ok(())
    }

    /// The settings and the request for a destroy run of a deleted root. It uses the configuration that was applied last, or else
    /// the last commit that had the root.
    pub(super) async fn prepare_deleted(
        &self,
        workspace: &Workspace,
        block: &WorkspaceConfig,
        request: &RunRequest,
    ) -> Result<(Settings, RunRequest), Refusal> {
        let (settings, mut request) = (self.settings_of_block(workspace, block).await?, request.clone());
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
        let key = Remote::of_config(&self.config(), git, None).key();
        let (registry, url) = (self.registry().await?, source_fetch::without_credentials(&git.url));
        let commit: Option<Box<PinnedCommit>> = registry
            .repositories
            .get(&key)
            .map(|repository| repository.pinned_at(url, tip, Cause::Request, None));
        request.options.commit =
            Some(commit.ok_or_else(|| Refusal::Conflict("the repository is no longer watched".to_owned()))?);
        Ok((settings, request))
    }
}

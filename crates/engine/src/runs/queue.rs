//! Queues runs for users and automation.

use authz::Principal;
use futures::future::BoxFuture;
use lifecycle::access::Action;
use lifecycle::consent::{AutoApplySettings, Requester};
use lifecycle::id::{ConfigurationVersionId, RunId};
use lifecycle::{Consent, Facts, Priority, RunCause, TaskStage, TaskStages, WorkspacePermissionSet};
use store::{
    Digest, ExecutionMode, NewRun, Origin, Run, RunOptions, Settings, Source, StateStorage, TrackedWrite,
    Workspace,
};
use versions::Engine;

use super::create::Prepared;
use crate::context::Context;
use crate::request::EXCLUDE;
use crate::run_data::run_variables;
use crate::{Refusal, RunRequest, run_tasks};

/// A new run's ID, cause, creator, permissions and priority.
pub struct Submission<'a> {
    /// The new run's ID, which must not exist yet.
    pub id: RunId,
    /// What queues it.
    pub cause: RunCause,
    /// Its creator.
    pub by: Principal<'a>,
    /// The creator's permissions.
    pub permissions: WorkspacePermissionSet,
    /// Its priority for a slot.
    pub priority: Priority,
    /// Written in the same transaction as the run.
    pub progress: Vec<TrackedWrite>,
}

impl<'a> Submission<'a> {
    pub(crate) const fn by_user(id: RunId, by: Principal<'a>, permissions: WorkspacePermissionSet) -> Self {
        Self {
            id,
            cause: RunCause::User,
            by,
            permissions,
            priority: Priority::Interactive,
            progress: Vec::new(),
        }
    }

    /// For a run that the workspace's settings call for.
    pub const fn by_daemon(id: RunId, cause: RunCause) -> Self {
        Self {
            id,
            cause,
            by: Principal::DAEMON,
            permissions: WorkspacePermissionSet::WRITE,
            priority: Priority::Automatic,
            progress: Vec::new(),
        }
    }
}

impl Context {
    /// Queues a run with these settings. The caller has checked permissions.
    ///
    /// # Errors
    /// [`Refusal`] if the request is invalid or conflicts with the workspace, or [`store::Error::Exists`] for a
    /// duplicate run ID.
    pub(crate) fn queue_with<'a>(
        &'a self,
        workspace: &'a Workspace,
        settings: Settings,
        asked: Submission<'a>,
        request: &'a RunRequest,
    ) -> BoxFuture<'a, Result<Run, Refusal>> {
        Box::pin(async move { self.create(self.prepare(workspace, settings, asked, request).await?).await })
    }

    /// Does all of [`Self::queue_with`] but store the run.
    pub(super) fn prepare<'a>(
        &'a self,
        workspace: &'a Workspace,
        mut settings: Settings,
        asked: Submission<'a>,
        request: &'a RunRequest,
    ) -> BoxFuture<'a, Result<Prepared, Refusal>> {
        Box::pin(async move {
            self.can_run(workspace, &settings, request)?;
            request.validate()?;
            self.check_undeclared_rename(workspace, &settings, request).await?;
            if request.options.force_unlock.is_some() {
                self.check_force_unlock(workspace).await?;
            }
            if !request.options.exclude_addrs.is_empty()
                && self.runner.programs().expected(&settings.engine, self.runner.host()).await.engine
                    != Engine::Tofu
            {
                let detail =
                    "only OpenTofu can exclude resources; use targets, or set `engine = \"tofu\"`".to_owned();
                return Err(Refusal::Invalid { pointer: EXCLUDE, detail });
            }
            if request.terraform_version.is_some() {
                settings.engine.terraform_version.clone_from(&request.terraform_version);
                settings.engine.engine = self.runner.programs().engine(&settings.engine, self.runner.host());
                settings.engine.terraform = None;
            }
            let configuration_version = match (request.configuration_version, &settings.source) {
                (None, None) => Some(self.current_configuration(workspace).await?),
                (named, _) => named,
            };
            self.restrict_upload(workspace, configuration_version, &mut settings).await?;
            let tasks = if asked.cause.is_assessment() {
                TaskStages::NONE
            } else {
                run_tasks::stages(self, workspace).await?
            };
            let pool = self.settings.choose_pool(workspace, &settings).await?.map(Box::new);
            let last_settings = (!request.plan_only).then(|| settings.clone());
            settings.execution_mode = Some(self.authorizer().execution_mode(workspace, &settings));
            let new = NewRun {
                id: asked.id,
                workspace: workspace.id,
                facts: facts(request, &asked, &settings, tasks, pool.is_some()),
                options: RunOptions {
                    agent_pool: pool,
                    ..run_variables::move_to_snapshot(request.options.clone(), &mut settings)
                },
                source: request.source.clone(),
                created_by: asked.by.name(),
                created_at: self.now(),
                configuration_version,
            };
            Ok(Prepared {
                new,
                settings,
                last_settings,
                progress: asked.progress,
                workspace: workspace.clone(),
            })
        })
    }

    /// Refuses to release a backend lock that one of the workspace's own runs may be holding. A later run has a new lock ID.
    async fn check_force_unlock(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let name = &workspace.name;
        if workspace.state_storage == Some(StateStorage::Daemon) {
            return Err(Refusal::Conflict(format!(
                "{name} has no backend lock, because Signalbox stores its state; use `signalbox workspace unlock {name}`"
            )));
        }
        let queue = self.store.queue(workspace.id).await?;
        match queue.iter().find(|entry| !entry.bypasses_queue && entry.state.execution().is_some()) {
            Some(entry) => Err(Refusal::Conflict(format!(
                "{} is in progress and may hold the lock; wait for it, or cancel it",
                entry.run
            ))),
            None => Ok(()),
        }
    }

    /// Rejects a request that the workspace's settings forbid.
    fn can_run(
        &self,
        workspace: &Workspace,
        settings: &Settings,
        request: &RunRequest,
    ) -> Result<(), Refusal> {
        if self.authorizer().execution_mode(workspace, settings) == ExecutionMode::Local {
            let detail = format!(
                "workspace {} has the execution mode local, so terraform runs on the user's machine",
                workspace.name
            );
            return Err(Refusal::Invalid { pointer: "/data/relationships/workspace", detail });
        }
        if request.destroy && settings.forbid_destroy {
            let detail =
                format!("workspace {} does not allow destroy plans (allow-destroy-plan)", workspace.name);
            return Err(Refusal::Invalid { pointer: "/data/attributes/is-destroy", detail });
        }
        if request.destroy && !request.plan_only && settings.auto_apply && request.relies_on_auto_apply {
            let detail = format!(
                "a destroy needs confirmation, but with backend \"remote\" terraform does not prompt in a workspace \
                 with auto-apply; use a cloud block, or signalbox run start {} --destroy",
                workspace.name
            );
            return Err(Refusal::Invalid { pointer: "/data/attributes/is-destroy", detail });
        }
        Ok(())
    }

    /// Rejects a run in a new workspace that has the source of a removed one. That is probably an undeclared rename,
    /// and would duplicate its resources.
    async fn check_undeclared_rename(
        &self,
        workspace: &Workspace,
        settings: &Settings,
        request: &RunRequest,
    ) -> Result<(), Refusal> {
        let (Origin::ConfigFile, Some(source)) = (workspace.origin, &settings.source) else { return Ok(()) };
        let source = serde_json::to_vec(&(source, &settings.working_directory)).unwrap_or_default();
        let before = self.store.record_source(workspace.id, Digest::of(&source)).await?;
        let is_new = workspace.current_state_version.is_none() && !request.options.allow_new_state;
        let Some(before) = before.filter(|_| is_new) else { return Ok(()) };
        if let Some(reason) = workspace.hold_reason() {
            return Err(Refusal::Conflict(reason.to_owned()));
        }
        let (name, config) = (&workspace.name, self.config());
        // Discovery has followed this root from another directory, so it is not the deleted one.
        if config.names_of(name).nth(1).is_some() && config.retired.contains_key(&before) {
            return Ok(());
        }
        // Environments of one discovered directory share their source.
        if config.retired.contains_key(&before)
            && config.workspaces.get(name).is_some_and(|block| block.discovery.is_some())
            && let Some(removed) = self.store.workspace_named(workspace.organization, &before).await?
            && removed.removed_at.is_some_and(|at| workspace.created_at < at)
        {
            return Ok(());
        }
        Err(Refusal::Conflict(format!(
            "the workspace {before} used this source, and is no longer in the config file: {name} has no state, and \
             would create everything a second time. If it is the same workspace, add `renamed_from = \"{before}\"` \
             to the block of {name}; if not, start the run with --allow-new-state"
        )))
    }

    /// Returns the current configuration version, which is the default in a workspace without a source.
    async fn current_configuration(&self, workspace: &Workspace) -> Result<ConfigurationVersionId, Refusal> {
        let current = self.store.current_configuration_version(workspace.id).await?;
        current.map(|version| version.id).ok_or_else(|| Refusal::Invalid {
            pointer: "/data/relationships/configuration-version",
            // The tfe provider matches the start of this message.
            detail: format!(
                "Configuration version is missing: workspace {} has no source, and nothing was uploaded yet; run terraform \
                 with a cloud block that names it, or add a source block to it",
                workspace.name
            ),
        })
    }
}

/// Computes the facts that are fixed when a run is queued.
fn facts(
    request: &RunRequest,
    submission: &Submission<'_>,
    settings: &Settings,
    tasks: TaskStages,
    on_agent: bool,
) -> Facts {
    let origin = request.options.repeats.as_ref().map_or(submission.cause, |first| first.cause);
    let requester = match origin {
        RunCause::Trigger if request.auto_apply != Some(false) => Requester::System,
        RunCause::User
        | RunCause::Trigger
        | RunCause::Command
        | RunCause::Push
        | RunCause::PullRequest
        | RunCause::WorkingTree
        | RunCause::Schedule
        | RunCause::Undo
        | RunCause::DriftCheck => Requester::User { auto_apply: request.auto_apply },
    };
    let is_push = origin == RunCause::Push;
    let auto_apply = AutoApplySettings {
        user_runs: settings.auto_apply || (is_push && settings.auto_apply_reviewed),
        triggered_runs: settings.auto_apply_run_trigger,
    };
    let names_none = request.configuration_version.is_none();
    Facts {
        cause: submission.cause,
        plan_only: request.plan_only,
        destroy: request.destroy,
        consent: if request.plan_only { Consent::None } else { Consent::of(requester, auto_apply) },
        queued_with_apply_right: submission.permissions.allows(Action::Apply),
        allow_empty_apply: request.allow_empty_apply,
        fetches: names_none && fetches(settings, tasks, on_agent),
        reuses_upload: names_none && settings.source.is_none(),
        save_plan: request.save_plan,
        tasks,
        on_agent,
        priority: submission.priority,
    }
}

/// Whether a run of the workspace's source fetches it in a step of its own.
pub(super) fn fetches(settings: &Settings, tasks: TaskStages, on_agent: bool) -> bool {
    match settings.source {
        Some(Source::Git { .. }) => true,
        // Pre-plan tasks review the very files that are planned, and an agent cannot read the directory.
        Some(Source::Directory { .. }) => on_agent || tasks.has(TaskStage::PrePlan),
        None => false,
    }
}

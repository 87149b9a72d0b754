//! Gives a run the current settings when it starts, because it may have waited for days.

use std::mem::take;

use runner::RunDir;
use store::{ExecutionMode, Run, Settings, Workspace};

use super::queue;
use crate::Refusal;
use crate::context::Context;
use crate::run_data::shared_files;
use crate::run_data::snapshot;

impl Context {
    /// Updates a pending run's settings and agent pool. Returns whether it has moved to another pool, and so needs another slot.
    pub(crate) async fn refresh(&self, run: &Run) -> Result<bool, store::Error> {
        let Some((workspace, queued, current)) = self.old_and_current(run).await? else { return Ok(false) };
        let is_discovered =
            self.config().block_of(&workspace.name).is_some_and(|block| block.discovery.is_some());
        let mut settings = at_start(queued.clone(), current, run.facts.cause.is_automatic(), is_discovered);
        let mode = self.authorizer().execution_mode(&workspace, &settings);
        let pool = unless_refused(self.settings.choose_pool(&workspace, &settings).await)?;
        let pool = pool.filter(|_| mode != ExecutionMode::Local);
        settings.execution_mode = if pool.is_some() { Some(mode) } else { queued.execution_mode };
        let own = run.options.agent_pool.as_ref().map(|pool| pool.id);
        let moved = pool.filter(|pool| pool.as_ref().map(|pool| pool.id) != own).map(|pool| {
            let fetches = queue::fetches(&settings, run.facts.tasks, pool.is_some());
            (pool, fetches && run.configuration_version.is_none())
        });
        if settings != queued {
            self.settings
                .remember(&workspace, &Settings { run_variables: Vec::new(), ..settings.clone() })
                .await?;
            self.replace_snapshot(run, settings).await?;
        }
        let Some((pool, fetches)) = moved else { return Ok(false) };
        self.store.reassign(run.id, pool, fetches).await.map(|()| true)
    }

    /// Moves a plan that no agent has claimed to the pool that its workspace now has. Returns whether the pools differed.
    ///
    /// An apply stays, because its plan was made with the credentials and the paths of its pool.
    pub(crate) async fn follow_pool(&self, run: &Run) -> Result<bool, store::Error> {
        let workspace = self.store.workspace(run.workspace).await?;
        let Some(settings) = unless_refused(self.settings.for_new_run(&workspace).await)? else {
            return Ok(false);
        };
        let Some(pool) = unless_refused(self.settings.choose_pool(&workspace, &settings).await)? else {
            return Ok(false);
        };
        let mode = self.authorizer().execution_mode(&workspace, &settings);
        if mode == ExecutionMode::Local
            || pool.as_ref().map(|pool| pool.id) == run.options.agent_pool.as_ref().map(|pool| pool.id)
        {
            return Ok(false);
        }
        let Ok(Some(queued)) = snapshot::read(self.store.blobs(), &RunDir::new(&self.data_dir, run.id))
        else {
            return Ok(false);
        };
        let moved = match run.facts.plan_only {
            false => with_credentials(queued, settings),
            // It keeps its environment, and the other pool must not get secrets that the workspace no longer has.
            true if queued.has_weaker_environment
                || queued.sensitive_environment == settings.sensitive_environment =>
            {
                queued
            }
            true => return Ok(false),
        };
        self.replace_snapshot(run, Settings { execution_mode: Some(mode), ..moved }).await?;
        self.capacity.board.remove(run.id);
        self.store.reassign(run.id, pool, run.facts.fetches).await.map(|()| true)
    }

    /// Updates only the environment and the SSH key of a run that has left the queue.
    pub(crate) async fn refresh_credentials(&self, run: &Run) -> Result<(), store::Error> {
        let Some((_, queued, current)) = self.old_and_current(run).await? else { return Ok(()) };
        let settings = with_credentials(queued.clone(), current);
        if settings == queued { Ok(()) } else { self.replace_snapshot(run, settings).await }
    }

    /// `None` if the run keeps its settings. A plan-only run does, because those of pull requests and drift checks are not the
    /// workspace's.
    async fn old_and_current(
        &self,
        run: &Run,
    ) -> Result<Option<(Workspace, Settings, Settings)>, store::Error> {
        if run.facts.plan_only {
            return Ok(None);
        }
        let Ok(Some(queued)) = snapshot::read(self.store.blobs(), &RunDir::new(&self.data_dir, run.id))
        else {
            return Ok(None);
        };
        let workspace = self.store.workspace(run.workspace).await?;
        let current = match workspace.removed_at {
            _ if workspace.hold_reason().is_some() => None,
            Some(_) => store::unless_lost(self.settings.even_if_deleted(&workspace).await)?.flatten(),
            None => unless_refused(self.settings.for_new_run(&workspace).await)?,
        };
        Ok(current.map(|current| (workspace, queued, current)))
    }

    async fn replace_snapshot(&self, run: &Run, settings: Settings) -> Result<(), store::Error> {
        let run_dir = RunDir::new(&self.data_dir, run.id);
        snapshot::write(self.store.blobs(), run_dir.clone(), settings).await?;
        snapshot::make_durable(run_dir.clone()).await?;
        shared_files::share(&self.store, &run_dir, vec![run_dir.settings()]).await?;
        // The run may have been canceled and cleaned up while its secrets were written.
        let run = self.store.run(run.id).await?;
        if run.state.is_final() {
            self.clean_up(run.id, run.logs.into_keys().collect()).await;
        }
        Ok(())
    }
}

fn with_credentials(mut queued: Settings, current: Settings) -> Settings {
    queued.team_values.environment = current.team_values.environment;
    let Settings {
        environment,
        sensitive_environment,
        api_environment,
        team_environment,
        ssh_private_key,
        ..
    } = current;
    Settings {
        environment,
        sensitive_environment,
        api_environment,
        team_environment,
        ssh_private_key,
        ..queued
    }
}

/// Only an error that a retry can resolve remains.
fn unless_refused<T>(result: Result<T, Refusal>) -> Result<Option<T>, store::Error> {
    match result {
        Err(Refusal::Failed(error)) if error.is_transient() => Err(error),
        result => Ok(result.ok()),
    }
}

/// The settings with which a run starts. A user's run keeps its Terraform variables and its choice of files. Any run keeps that
/// choice if its commit belongs to another source, or may have another layout than the newest.
fn at_start(
    mut queued: Settings,
    mut current: Settings,
    is_automatic: bool,
    is_discovered: bool,
) -> Settings {
    current.run_variables = take(&mut queued.run_variables);
    if !is_automatic {
        current.variables = queued.variables;
        current.sensitive_variables = queued.sensitive_variables;
        current.team_variables = queued.team_variables;
        current.team_values.inputs = queued.team_values.inputs;
        current.fixed_variables = queued.fixed_variables;
    }
    if is_discovered {
        current.command_options.backend_config_files = queued.command_options.backend_config_files;
    }
    if !is_automatic || is_discovered || queued.source != current.source {
        current.source = queued.source;
        current.vcs_repo = queued.vcs_repo;
        current.working_directory = queued.working_directory;
        current.command_options.var_files = queued.command_options.var_files;
        current.command_options.terragrunt = queued.command_options.terragrunt;
    }
    current
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_run_gets_new_credentials_but_a_users_run_keeps_its_variables() {
        let settings = |value: &str| Settings {
            variables: [("size".to_owned(), value.into())].into(),
            sensitive_environment: [("TOKEN".to_owned(), value.to_owned())].into(),
            working_directory: value.to_owned(),
            ..Settings::default()
        };
        let started = |is_automatic, is_discovered| {
            let found = at_start(settings("old"), settings("new"), is_automatic, is_discovered);
            format!(
                "{} {} {}",
                found.variables["size"], found.sensitive_environment["TOKEN"], found.working_directory
            )
        };

        assert_eq!(started(true, false), r#""new" new new"#);
        assert_eq!(started(true, true), r#""new" new old"#);
        assert_eq!(started(false, false), r#""old" new old"#);
    }
}

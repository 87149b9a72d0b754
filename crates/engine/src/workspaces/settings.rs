//! Builds a workspace's settings from its block or its record, and from its variable sets.

use std::collections::{BTreeMap, HashMap};

use authz::config_pool_id;
use config::{Config, WorkspaceConfig};
use lifecycle::CommandOptions;
use lifecycle::id::{SshKeyId, WorkspaceId};
use runner::TERRAFORM_WORKSPACE;
use runner::job::Access;
use runner::variables::literal;
use serde_json::Value;
use store::{
    ExecutionMode, Object, Origin, Run, Settings, Source, SshKey, Variable, VariableCategory, Workspace,
};
use versions::{Engine, EngineSettings, Version};

use super::running::WorkspaceSettings;
use super::team_values;
use crate::run_data::snapshot;
use crate::workspaces::layers::layers;

/// The workspace settings that any reader of the workspace may see.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicSettings {
    /// The workspace's description.
    pub description: Option<String>,
    /// See [`Settings::source`]. The URL of a repository may have credentials in it.
    pub source: Option<Source>,
    /// See [`Settings::working_directory`].
    pub working_directory: String,
    /// See [`Settings::auto_apply`].
    pub auto_apply: bool,
    /// The version of the terraform that runs use, or why that is not known.
    pub terraform_version: Result<String, String>,
    /// See [`Settings::execution_mode`]. Defaults to the project's or organization's mode.
    pub execution_mode: ExecutionMode,
    /// Whether the workspace has an execution mode of its own.
    pub own_execution_mode: bool,
    /// See [`Settings::auto_apply_run_trigger`].
    pub auto_apply_run_trigger: bool,
    /// See [`Settings::forbid_destroy`].
    pub forbid_destroy: bool,
    /// See [`Settings::global_remote_state`].
    pub global_remote_state: bool,
    /// See [`Settings::project_remote_state`].
    pub project_remote_state: bool,
    /// See [`Settings::ssh_key`].
    pub ssh_key: Option<SshKeyId>,
    /// The configured engine.
    pub engine: Engine,
    /// See [`Settings::command_options`].
    pub command_options: CommandOptions,
    /// The names of the secret backend arguments.
    pub sensitive_backend_keys: Vec<String>,
    /// See [`Settings::vcs_repo`].
    pub vcs_repo: Option<store::VcsRepo>,
    /// See [`Settings::assessments_enabled`].
    pub assessments_enabled: bool,
    /// See [`Settings::auto_apply_reviewed`].
    pub auto_apply_reviewed: bool,
    /// See [`Settings::notes`].
    pub notes: BTreeMap<String, Value>,
}

impl WorkspaceSettings {
    /// The engine that these settings select, which a path to a binary can also do.
    pub(crate) fn engine_of(&self, settings: &Settings) -> Engine {
        self.runner.programs().engine(&settings.engine, self.runner.host())
    }

    /// Returns the current public settings of these workspaces, omitting removed ones.
    pub(crate) async fn public(
        &self,
        workspaces: &[&Workspace],
    ) -> Result<HashMap<WorkspaceId, PublicSettings>, store::Error> {
        let config = self.config();
        let (of_config_file, others): (Vec<&Workspace>, Vec<&Workspace>) =
            workspaces.iter().copied().partition(|workspace| workspace.origin == Origin::ConfigFile);
        let others: Vec<_> = others.into_iter().map(|workspace| workspace.id).collect();
        let others =
            if others.is_empty() { HashMap::new() } else { self.store.settings_with(&others).await? };
        let by_id = HashMap::<_, _>::from_iter(workspaces.iter().map(|workspace| (workspace.id, workspace)));
        let mode = |id: WorkspaceId, settings: &Settings| {
            by_id
                .get(&id)
                .map(|workspace| self.authorizer().execution_mode(workspace, settings))
                .unwrap_or_default()
        };
        // Cached, because most workspaces share a binary and the lookup reads files.
        let mut versions = HashMap::<EngineSettings, Result<String, String>>::new();
        let mut public = |id: WorkspaceId, settings: Settings| PublicSettings {
            execution_mode: mode(id, &settings),
            engine: settings.engine.engine,
            command_options: settings.command_options,
            sensitive_backend_keys: settings
                .backend_secrets
                .into_keys()
                .chain(settings.sensitive_backend_config.into_keys())
                .collect(),
            terraform_version: versions
                .entry(settings.engine)
                .or_insert_with_key(|engine| self.runner.programs().known(engine, self.runner.host()))
                .clone(),
            own_execution_mode: settings.execution_mode.is_some(),
            auto_apply_run_trigger: settings.auto_apply_run_trigger,
            forbid_destroy: settings.forbid_destroy,
            global_remote_state: settings.global_remote_state,
            project_remote_state: settings.project_remote_state,
            ssh_key: settings.ssh_key,
            vcs_repo: settings.vcs_repo,
            assessments_enabled: settings.assessments_enabled,
            auto_apply_reviewed: settings.auto_apply_reviewed,
            notes: settings.notes,
            description: settings.description,
            source: settings.source,
            working_directory: settings.working_directory,
            auto_apply: settings.auto_apply,
        };
        let mut found: HashMap<_, _> = others
            .into_iter()
            .map(|(id, settings)| (id, public(id, self.with_server_engine(settings))))
            .collect();
        found.extend(of_config_file.into_iter().filter_map(|workspace| {
            let here = config.workspaces.get(&workspace.name)?;
            Some((workspace.id, public(workspace.id, without_values(&config, here))))
        }));
        Ok(found)
    }

    /// Gives a workspace that is managed through the API the server's program, unless it requires another.
    fn with_server_engine(&self, mut settings: Settings) -> Settings {
        let server = self.config().default_engine();
        let has_version = |wanted: &versions::Constraint| {
            let version = self
                .runner
                .programs()
                .known(&server, self.runner.host())
                .ok()
                .and_then(|known| Version::parse(&known).ok());
            server.terraform.is_some() && version.is_some_and(|version| wanted.allows(&version))
        };
        let inherits = match settings.chosen_engine {
            None => settings.engine == EngineSettings::default(),
            Some(chosen) => {
                chosen == self.runner.programs().engine(&server, self.runner.host())
                    && settings.engine.terraform_version.as_ref().is_none_or(has_version)
            }
        };
        if inherits {
            settings.engine = server;
        }
        settings.engine.engine = settings.chosen_engine.unwrap_or(settings.engine.engine);
        settings
    }

    /// Returns the workspace's current settings, or `None` if it was removed.
    pub async fn of(&self, workspace: &Workspace) -> Result<Option<Settings>, store::Error> {
        let config = self.config();
        let block = config.workspaces.get(&workspace.name);
        let own = match workspace.origin {
            Origin::ConfigFile => block.map(|block| from_config(&config, block)),
            Origin::Api => {
                let settings = self.store.workspace_settings(workspace.id).await?;
                settings.map(|settings| self.with_server_engine(settings))
            }
        };
        let Some(mut settings) = own else { return Ok(None) };
        self.add_variables(workspace, block, &mut settings).await?;
        for (name, digest) in &settings.backend_secrets {
            settings
                .sensitive_backend_config
                .insert(name.clone(), self.store.blobs().read_secret_json(*digest).await?);
        }
        if let Some(key) = settings.ssh_key {
            let key: Object<SshKey> = self.store.object(key).await?;
            settings.ssh_private_key = Some(self.store.blobs().read_secret(key.data.value).await?);
        }
        Ok(Some(settings))
    }

    /// Adds the stored workspace variables and variable sets. Values from the workspace's config block take precedence.
    pub(super) async fn add_variables(
        &self,
        workspace: &Workspace,
        block: Option<&WorkspaceConfig>,
        settings: &mut Settings,
    ) -> Result<(), store::Error> {
        let of_file = settings.clone();
        let stored = self.stored_variables(workspace, block).await?;
        for variable in stored.by_precedence() {
            let Variable { category, key, .. } = &variable.data;
            if has(&of_file, *category, key) {
                continue;
            }
            let text = self.store.blobs().variable_value(&variable.data).await?;
            let is_operators = self.file_managed.borrow().objects.contains_key(&variable.parent);
            put(settings, variable, text, is_operators)?;
            let of_team = match category {
                VariableCategory::Terraform => &mut settings.team_variables,
                VariableCategory::Env => &mut settings.team_environment,
            };
            if workspace.origin == Origin::ConfigFile && stored.is_teams(variable) {
                of_team.insert(key.clone());
            } else {
                of_team.remove(key);
            }
        }
        settings.fixed_variables = layers(&stored.sets).fixed_keys();
        let ignored =
            stored.ignored.iter().map(|(variable, why)| (variable.data.key.clone(), why.to_string()));
        settings.ignored_variables = ignored.collect();
        settings.team_values = team_values::of(workspace, &stored, settings);
        Ok(())
    }
}

fn has(settings: &Settings, category: VariableCategory, key: &str) -> bool {
    match category {
        VariableCategory::Terraform => {
            settings.variables.contains_key(key) || settings.sensitive_variables.contains_key(key)
        }
        VariableCategory::Env => {
            settings.environment.contains_key(key) || settings.sensitive_environment.contains_key(key)
        }
    }
}

/// Sets a variable, replacing any previous value. `is_operators` is true for variable sets from the config file.
fn put(
    settings: &mut Settings,
    variable: &Object<Variable>,
    text: String,
    is_operators: bool,
) -> Result<(), store::Error> {
    let (key, is_sensitive) = (variable.data.key.clone(), variable.data.is_sensitive());
    match variable.data.category {
        VariableCategory::Env => {
            if is_operators {
                settings.api_environment.remove(&key);
            } else {
                settings.api_environment.insert(key.clone());
            }
            let (clear, sensitive) = (&mut settings.environment, &mut settings.sensitive_environment);
            let (into, from) = if is_sensitive { (sensitive, clear) } else { (clear, sensitive) };
            from.remove(&key);
            into.insert(key, text);
        }
        VariableCategory::Terraform => {
            let value = if variable.data.hcl {
                let damaged = |reason| store::Error::Damaged { id: variable.id.described(), reason };
                literal(&text).map_err(damaged)?
            } else {
                Value::String(text)
            };
            let (clear, sensitive) = (&mut settings.variables, &mut settings.sensitive_variables);
            let (into, from) = if is_sensitive { (sensitive, clear) } else { (clear, sensitive) };
            from.remove(&key);
            into.insert(key, value);
        }
    }
    Ok(())
}

impl PublicSettings {
    /// Whether any setting applies plans without a confirmation.
    pub const fn auto_applies(&self) -> bool {
        self.auto_apply || self.auto_apply_run_trigger || self.auto_apply_reviewed
    }
}

impl WorkspaceSettings {
    /// Returns the run's settings snapshot, falling back to its workspace's current settings.
    pub(crate) async fn of_run(&self, run: &Run) -> Result<Option<Settings>, store::Error> {
        if let Ok(Some(settings)) = snapshot::read(self.store.blobs(), &self.runner.run_dir(run.id)) {
            return Ok(Some(settings));
        }
        let workspace = self.store.workspace(run.workspace).await?;
        self.of(&workspace).await
    }
}

/// Builds the settings of a config file workspace.
pub(super) fn from_config(config: &Config, workspace: &WorkspaceConfig) -> Settings {
    let WorkspaceConfig {
        name: _,
        description: _,
        source: _,
        working_directory: _,
        engine: _,
        agent_pool: _,
        auto_apply: _,
        auto_apply_run_trigger: _,
        allow_destroy_plan: _,
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        command_options: _,
        sensitive_backend_config,
        access: _,
        renamed_from: _,
        adopt: _,
        run_triggers: _,
        upstream_entries: _,
        depends_on: _,
        unmatched_depends_on: _,
        derived_depends_on: _,
        run_on_changed_outputs: _,
        discovery: _,
        remote_state_consumers: _,
        retention: _,
        vcs: _,
        schedules: _,
        drift_detection: _,
        project: _,
        tags: _,
        tag_names: _,
        variable_sets: _,
        notifications: _,
        run_tasks: _,
        hooks,
        variable_origins: _,
        unlisted: _,
        defined_at: _,
    } = workspace;
    let exposed = sensitive_variables.iter().map(|(name, value)| (name.clone(), value.expose().clone()));
    let exposed_environment =
        sensitive_environment.iter().map(|(name, value)| (name.clone(), value.expose().clone()));
    Settings {
        variables: variables.iter().map(|(name, value)| (name.clone(), value.clone())).collect(),
        sensitive_variables: exposed.collect(),
        environment: environment.iter().map(|(name, value)| (name.clone(), value.clone())).collect(),
        sensitive_environment: exposed_environment.collect(),
        sensitive_backend_config: sensitive_backend_config
            .iter()
            .map(|(name, value)| (name.clone(), value.expose().clone()))
            .collect(),
        hooks: hooks.clone(),
        ..without_values(config, workspace)
    }
}

/// Builds the settings without variables and environment, which listings do not need.
pub(crate) fn without_values(config: &Config, workspace: &WorkspaceConfig) -> Settings {
    Settings {
        description: workspace.description.clone(),
        source: workspace.source.as_ref().map(|source| match source {
            config::Source::Directory { path } => Source::Directory { path: path.clone() },
            config::Source::Git(git) => {
                Source::Git { url: git.url.clone(), reference: git.reference.clone() }
            }
        }),
        working_directory: workspace.working_directory.clone(),
        engine: config.engine_of(workspace),
        command_options: workspace.command_options.clone(),
        sensitive_backend_config: workspace
            .sensitive_backend_config
            .keys()
            .map(|name| (name.clone(), Value::Null))
            .collect(),
        auto_apply: workspace.auto_apply,
        auto_apply_run_trigger: workspace.auto_apply_run_trigger.unwrap_or(workspace.auto_apply),
        forbid_destroy: !workspace.allow_destroy_plan,
        auto_apply_reviewed: workspace.vcs.as_ref().is_some_and(|vcs| vcs.auto_apply_reviewed),
        assessments_enabled: workspace.drift_detection.is_some(),
        execution_mode: Some(
            workspace
                .agent_pool
                .as_deref()
                .map_or(ExecutionMode::Remote, |name| ExecutionMode::Agent(config_pool_id(name))),
        ),
        ..Settings::default()
    }
}

/// Converts the environment and SSH key to the runner's format.
pub(crate) fn access(settings: &Settings) -> Access {
    let mut environment: BTreeMap<_, _> = settings.environment.clone();
    environment.extend(settings.sensitive_environment.clone());
    let mut api_environment = settings.api_environment.clone();
    if let Some(name) = &settings.command_options.terraform_workspace {
        environment.insert(TERRAFORM_WORKSPACE.to_owned(), name.clone());
        api_environment.remove(TERRAFORM_WORKSPACE);
    }
    Access {
        environment,
        api_environment,
        team_environment: settings.team_environment.clone(),
        withholds_machine_credentials: settings.has_weaker_environment,
        withheld_environment: settings.replaced_environment.clone(),
        ssh_private_key: settings.ssh_private_key.clone(),
    }
}

//! Describes a run's next execution to a runner.

use std::collections::BTreeSet;

use authz::new_token;
use config::WorkspaceConfig;
use lifecycle::StageError;
use lifecycle::identity::Phase;
use lifecycle::queue::Fetch;
use runner::identity::IssuedToken;
use runner::job::{
    self, Apply, Configuration, Installation, JobSpec, Plan, Releases, Restore, Setup, TimeLimits, Work,
};
use runner::run_files::{blocking, read_json};
use runner::transfer::Snapshot;
use runner::variables::Values;
use runner::{RunDir, TERRAFORM_WORKSPACE};
use source_fetch::{FetchReport, GitRef};
use store::{Object, Origin, Project, Run, Settings, Source, Workspace};
use versions::Engine;

use super::configuration::fetch_request;
use super::read_states;
use super::{module_login, verify};
use crate::context::Context;
use crate::identity;
use crate::logs::remembered;
use crate::run_data::snapshot;
use crate::workspaces::settings::access;
use crate::workspaces::team_variables::check_reserved;

/// Where a plan executes.
#[derive(Clone, Copy)]
pub(crate) enum Target<'a> {
    Daemon,
    /// On the agent with this name.
    Agent(&'a str),
}

pub(super) async fn fetch(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<JobSpec, StageError> {
    let settings = settings_of(context, run)?;
    check_reserved(&settings).map_err(StageError::Permanent)?;
    let take = fetch_request(context, run, workspace, &settings).await?;
    let fetch = job::Fetch { access: access(&settings), engine: settings.engine, take };
    spec(context, run, Vec::new(), Work::Fetch(Box::new(fetch))).await
}

pub(crate) async fn plan(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    target: Target<'_>,
) -> Result<JobSpec, StageError> {
    let settings = settings_of(context, run)?;
    check_reserved(&settings).map_err(StageError::Permanent)?;
    if let Some(why) = context.settings.hook_conflict(workspace, &settings).await? {
        return Err(StageError::Permanent(why));
    }
    Box::pin(read_states::mask_upstream_outputs(context, run)).await?;
    let setup = setup(context, run, workspace, &settings).await?;
    let identity =
        identity::issue(context, run, workspace, Phase::Plan, &settings, &setup.access.environment).await?;
    let mut notes = String::new();
    let configuration = if run.entry().fetch == Fetch::Done {
        match target {
            Target::Daemon => Configuration::Fetched,
            Target::Agent(_) => {
                let run_dir = RunDir::new(&context.data_dir, run.id);
                let snapshot = match read_json(&run_dir.fetched())? {
                    Some(shared) => shared,
                    None => blocking(move || Snapshot::take(&run_dir, true)).await?,
                };
                Configuration::Snapshot(Box::new(snapshot))
            }
        }
    } else {
        if run.source.starts_with("terraform") && context.address().starts_with("http://") {
            // Terraform always prints an HTTPS run URL, so add the correct one.
            let organization = context.authorizer().organization_name(workspace.organization).to_owned();
            let (address, name) = (context.address(), &workspace.name);
            notes = format!("This run: {address}/app/{organization}/workspaces/{name}/runs/{}\n", run.id);
        }
        Configuration::Take(Box::new(fetch_request(context, run, workspace, &settings).await?))
    };
    if let Target::Agent(name) = target {
        notes += &note(name);
    }
    let module_login = Box::pin(module_login::offer(context, run, &settings, &mut notes)).await?;
    notes.extend(ignored_variables(&settings));
    notes.extend(team_notes(&settings));
    let state = context.store.current_state(workspace.id).await?;
    let may_create_workspace = setup.access.environment.contains_key(TERRAFORM_WORKSPACE)
        && (run.options.allow_new_state
            || context.store.state_binding(run.workspace).await?.backend.is_none());
    let plan = Plan {
        setup,
        configuration,
        arguments: plan_arguments(run),
        is_destroy: run.facts.destroy,
        bypasses_queue: run.entry().bypasses_queue,
        refresh: run.options.plan.refresh,
        force_unlock: run.options.force_unlock.clone(),
        state_edit: run.options.state_edit.as_deref().cloned(),
        upgrade: run.options.plan.upgrade.as_deref().cloned(),
        generate_configuration: run.options.generate_configuration,
        provider_schemas: run.facts.save_plan,
        may_create_workspace,
        is_single: run.facts.cause == lifecycle::RunCause::User,
        allows_mock_outputs: run.facts.plan_only && !run.facts.cause.is_assessment(),
        state_written_by: state.map(|state| state.meta.terraform_version),
        notes,
        module_login,
    };
    spec(context, run, identity, Work::Plan(Box::new(plan))).await
}

/// Builds an apply's job, and binds the workspace to the state that the plan used. `agent` holds the agent's name and
/// the plan's working directory.
pub(crate) async fn apply(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    agent: Option<(&str, Snapshot)>,
) -> Result<JobSpec, StageError> {
    let plan =
        run.plan.as_ref().ok_or_else(|| StageError::Permanent("there is no plan to apply".to_owned()))?;
    check_still_valid(context, run).await?;
    let settings = settings_of(context, run)?;
    let environment = verify::PlanContext::with_settings(context, run, &settings)?.environment;
    let identity = identity::issue(context, run, workspace, Phase::Apply, &settings, &environment).await?;
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let restore = match agent {
        Some((name, snapshot)) => {
            let setup = setup(context, run, workspace, &settings).await?;
            Some(Box::new(Restore { setup, snapshot, notes: note(name) }))
        }
        // The backend's metadata is read from the working directory, so that must exist.
        None => run_dir.workdir().map(|_| None)?,
    };
    if let Some(report) = read_json::<FetchReport>(&run_dir.fetch_report())? {
        verify::target(context, run, &report, &environment)
            .await?
            .bind(&context.store, run, workspace, true)
            .await?;
    }
    if run.facts.save_plan {
        // A new leader lacks what the plan had added to the run's secrets.
        read_states::mask_outputs(context, run).await?;
        remembered::after_plan(context, run, plan.plan_json).await?;
    }
    let apply = Apply {
        plan_digest: plan.plan_digest.to_string(),
        engine_version: plan.facts.terraform_version.clone(),
        state_edit: run.options.state_edit.as_deref().cloned(),
        restore,
    };
    spec(context, run, identity, Work::Apply(apply)).await
}

/// Repeats the gate's checks of the workspace, because time can pass between recording a launch and executing it.
pub(crate) async fn check_still_valid(context: &Context, run: &Run) -> Result<(), StageError> {
    let denied = context.store.apply_denied(run).await?;
    denied.map_or(Ok(()), |denied| Err(StageError::Permanent(format!("the plan was not applied: {denied}"))))
}

fn note(agent: &str) -> String {
    format!("Agent: {}\n", text::escaped(agent))
}

async fn spec(
    context: &Context,
    run: &Run,
    identity: Vec<IssuedToken>,
    work: Work,
) -> Result<JobSpec, StageError> {
    let daemon_paths = if run.facts.on_agent && !matches!(work, Work::Fetch(_)) {
        context.runner.daemon_paths().await?
    } else {
        Vec::new()
    };
    let agents = if matches!(work, Work::Fetch(_)) { Vec::new() } else { context.store.agents().await? };
    let agent_dirs = std::collections::BTreeSet::from_iter(
        agents.into_iter().map(|agent| agent.description.data_dir.into()),
    );
    let config = context.config();
    let server = &config.server;
    let releases = |engine| {
        let config::EngineConfig { install, mirror, key } = config.engine(engine);
        Releases { install, mirror, key }
    };
    Ok(JobSpec {
        run: run.id,
        workspace: run.workspace,
        beside: run.entry().bypasses_queue,
        limits: TimeLimits {
            fetch: server.fetch_time_limit,
            plan: server.plan_time_limit,
            apply: server.apply_time_limit,
            cancel_grace: server.cancel_grace,
        },
        installation: Installation {
            terraform: releases(Engine::Terraform),
            tofu: releases(Engine::Tofu),
            config_file: config.file.clone(),
        },
        schema_cache: server.schema_cache,
        identity,
        daemon_paths,
        agent_dirs: Vec::from_iter(agent_dirs),
        work,
    })
}

pub(crate) fn settings_of(context: &Context, run: &Run) -> Result<Settings, StageError> {
    snapshot::read(context.store.blobs(), &RunDir::new(&context.data_dir, run.id))?
        .ok_or_else(|| StageError::Permanent("the run's settings are missing; queue it again".to_owned()))
}

/// Builds the job's setup, and creates the run's API token.
async fn setup(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    settings: &Settings,
) -> Result<Setup, StageError> {
    let mut values = Values::combine(
        &settings.variables,
        &settings.sensitive_variables,
        &settings.fixed_variables,
        &settings.run_variables,
        &run.options.command_line_variables,
    )
    .map_err(StageError::Permanent)?;
    if !settings.command_options.var_files.is_empty() {
        let is_runs = |key: &String| {
            settings.run_variables.iter().any(|own| own.key == *key)
                && !settings.fixed_variables.contains(key)
        };
        values.yield_to_files(settings.team_variables.iter().filter(|key| !is_runs(key)));
    }
    let token = new_token().map_err(StageError::Transient)?;
    context.run_tokens.register(&token, run, workspace);
    Ok(Setup {
        engine: settings.engine.clone(),
        working_directory: settings.working_directory.clone(),
        access: access(settings),
        run_environment: run_variables(context, run, workspace).await?,
        command_options: settings.command_options.clone(),
        sensitive_backend_config: settings.sensitive_backend_config.clone(),
        values,
        address: context.address().to_owned(),
        hostname_aliases: context.config().server.hostname_aliases.clone(),
        token,
        hooks: settings.hooks.clone(),
        source: match &settings.source {
            Some(Source::Directory { path }) => Some(path.clone()),
            Some(Source::Git { .. }) | None => None,
        },
        named_paths: context
            .config()
            .workspaces
            .get(&workspace.name)
            .filter(|_| workspace.origin == Origin::ConfigFile)
            .map(named_paths)
            .unwrap_or_default(),
    })
}

/// The absolute paths among a block's variables and the arguments of its commands.
fn named_paths(block: &WorkspaceConfig) -> BTreeSet<String> {
    let options = &block.command_options;
    let values =
        block.variables.values().chain(options.backend_config.values()).filter_map(|value| value.as_str());
    let files = options.var_files.iter().chain(&options.backend_config_files).map(String::as_str);
    values.chain(files).filter(|text| text.starts_with('/')).map(str::to_owned).collect()
}

/// Warns of each run variable that a priority set overrides. A warning is formatted like Terraform's, so that a review lists it.
fn ignored_variables(settings: &Settings) -> impl Iterator<Item = String> {
    let is_given = |key: &&String| settings.run_variables.iter().any(|own| own.key == **key);
    settings.fixed_variables.iter().filter(is_given).map(|key| {
        format!(
            "\nWarning: This run's value for {} is ignored\n\nA variable set with priority overrides it. To use another value, \
             change that set.\n\n",
            text::escaped(key)
        )
    })
}

/// Says which of the team's variables do not reach the run, or its hooks.
fn team_notes(settings: &Settings) -> impl Iterator<Item = String> {
    let ignored =
        settings.ignored_variables.iter().map(|(key, why)| format!("The team's value for {key} is {why}."));
    let hidden = (!settings.hooks.is_empty() && !settings.team_environment.is_empty()).then(|| {
        let names = Vec::from_iter(settings.team_environment.iter().cloned());
        format!("Hooks do not get the team's environment variables: {}.", text::listed(&names, "and"))
    });
    ignored.chain(hidden).map(|note| text::escaped(&note) + "\n")
}

/// The options of `terraform plan` that the run asks for.
fn plan_arguments(run: &Run) -> Vec<String> {
    let mut arguments = Vec::from_iter(run.options.plan.arguments());
    arguments.extend(run.options.exclude_addrs.iter().map(|address| format!("-exclude={address}")));
    arguments
}

/// The variables that HCP Terraform provides to a run. An empty one does not apply to this run, and is not set.
async fn run_variables(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<Vec<(String, String)>, StageError> {
    let project: Object<Project> = context.store.object(workspace.project).await?;
    let commit = match run.configuration_version {
        Some(id) => context.store.configuration_version(id).await?.commit,
        None => None,
    };
    let report: Option<FetchReport> = read_json(&RunDir::new(&context.data_dir, run.id).fetch_report())?;
    let (branch, tag) = match report.and_then(|report| report.git_ref) {
        Some(GitRef::Branch(name)) => (name, String::new()),
        Some(GitRef::Tag(name)) => (String::new(), name),
        None => Default::default(),
    };
    let slug =
        format!("{}/{}", context.authorizer().organization_name(workspace.organization), workspace.name);
    let variables = [
        ("TFC_RUN_ID", run.id.to_string()),
        ("TFC_WORKSPACE_ID", workspace.id.to_string()),
        ("TFC_WORKSPACE_NAME", workspace.name.clone()),
        ("TFC_WORKSPACE_SLUG", slug),
        ("TFC_PROJECT_ID", project.id.to_string()),
        ("TFC_PROJECT_NAME", project.name().to_owned()),
        ("TFC_CONFIGURATION_VERSION_GIT_COMMIT_SHA", commit.map(|commit| commit.sha).unwrap_or_default()),
        ("TFC_CONFIGURATION_VERSION_GIT_BRANCH", branch),
        ("TFC_CONFIGURATION_VERSION_GIT_TAG", tag),
    ];
    Ok(variables.map(|(name, value)| (name.to_owned(), value)).into())
}

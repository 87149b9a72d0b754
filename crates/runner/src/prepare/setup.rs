//! Writes the credentials, variables and options that the engine's commands use.

use std::path::{Path, PathBuf};

use cli_config::{CliConfig, ReadScope, login, token_variable_host};
use executor::Step;
use lifecycle::StageError;
use url::Url;

use super::environment::{self, Environment};
use super::{commands, confinement, given, hooks, passed};
use crate::job::{Access, JobSpec, Setup};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::private_paths::DaemonPath;
use crate::run_dir::RunDir;
use crate::run_files::{write_private, write_private_text};
use crate::stage_settings::StageSettings;
use crate::temporary;
use crate::terraform::Terraform;
use crate::variables::{Values, WRITE_STEP, WriteRequest};
use crate::workdir::Workdir;

pub(super) const CLI_CONFIG: &str = "TF_CLI_CONFIG_FILE";
const GIT_SSH: &str = "GIT_SSH_COMMAND";

/// A run directory that is ready for the engine.
pub(super) struct Ready {
    pub(super) stages: StageSettings,
    pub(super) scope: ReadScope,
    /// The step that writes the variables that depend on the configuration.
    pub(super) variables: Option<Step>,
    /// Lines for the log.
    pub(super) warnings: String,
}

pub(super) async fn write(
    runner: &Runner,
    job: &JobSpec,
    setup: &Setup,
    terraform: Terraform,
    place: &Workdir,
    owner: &impl Owner,
) -> Result<Ready, StageError> {
    let run_dir = runner.run_dir(job.run);
    let root = match setup.working_directory.as_str() {
        "" => place.directory().to_owned(),
        folder => place.directory().join(folder),
    };
    let mut environment = environment::for_run(runner.host(), &run_dir, setup)?;
    provide_ssh_key(&run_dir, &setup.access, &mut environment)?;
    let relocated = job.beside && confinement::can_mount(runner).await;
    // The engine does not run in a unit's own directory, to which the settings' paths are relative.
    let base = match (setup.command_options.terragrunt, relocated) {
        (false, _) => PathBuf::new(),
        (true, false) => root.clone(),
        (true, true) => place.main_directory().join(&setup.working_directory),
    };
    let options = commands::options(setup, &run_dir, &base)?;
    let mut stages = StageSettings::new(
        terraform,
        environment,
        root,
        setup.token.clone(),
        options,
        relocated,
        setup.hooks.clone(),
    );
    stages.team_environment.clone_from(&setup.access.team_environment);
    let without_identity = stages.environment.clone();
    stages.provide_identity(&job.identity, &run_dir)?;
    let of_identity = stages.environment.keys().filter(|name| !without_identity.contains_key(*name));
    stages.protected_variables =
        hooks::protected_variables(&setup.access, of_identity, passed::names(runner));
    stages.has_machine_credentials = !setup.access.withholds_machine_credentials;
    stages.given = given::by_settings(runner, setup);
    stages.private_paths = private_paths(runner, job).await?;
    let scope = confinement::read_scope(runner, &run_dir, place, &stages);
    let mut warnings = write_cli_config(runner, owner, setup, &run_dir, &scope, &mut stages)?;
    warnings.extend(environment::warnings(&setup.access));
    let variables = write_variables(runner, &run_dir, setup.values.clone(), &mut stages)?;
    if setup.command_options.terragrunt {
        stages.options.unit = Some(std::mem::replace(&mut stages.root, run_dir.unit_module()));
    }
    stages.write(owner.cipher(), &run_dir)?;
    add_expiring(runner, &run_dir, owner, &mut stages).await?;
    let scope = confinement::read_scope(runner, &run_dir, place, &stages);
    let warnings = warnings
        .iter()
        .map(|warning| format!("Warning: {}\n", text::escaped(warning)))
        .collect::<Vec<_>>()
        .concat();
    Ok(Ready { stages, scope, variables, warnings })
}

/// Completes the stored settings of a plan for its apply.
pub(super) async fn begin_stage(
    runner: &Runner,
    job: &JobSpec,
    owner: &impl Owner,
    stages: &mut StageSettings,
) -> Result<(), StageError> {
    stages.private_paths = private_paths(runner, job).await?;
    add_expiring(runner, &runner.run_dir(job.run), owner, stages).await
}

async fn private_paths(runner: &Runner, job: &JobSpec) -> Result<Vec<PathBuf>, StageError> {
    let mut paths = runner.private_paths().await?;
    paths.extend(job.daemon_paths.iter().filter_map(DaemonPath::on_this_machine));
    paths.extend(crate::neighbours::private_paths(&job.agent_dirs, &runner.data_dir));
    Ok(paths)
}

/// Adds what is not stored, because it may not last until the apply.
async fn add_expiring(
    runner: &Runner,
    run_dir: &RunDir,
    owner: &impl Owner,
    stages: &mut StageSettings,
) -> Result<(), StageError> {
    if stages.has_machine_credentials {
        passed::provide(runner, owner, run_dir, stages)?;
    }
    let can_mount = confinement::can_mount(runner).await;
    // Landlock alone does not restrict sockets.
    stages.has_private_sockets = can_mount && runner.settings().writable_paths.is_empty();
    temporary::provide(run_dir, &mut stages.environment, can_mount || !runner.settings().isolation)
}

/// Configures Git to use the workspace's SSH key, unless the workspace sets `GIT_SSH_COMMAND`.
pub(super) fn provide_ssh_key(
    run_dir: &RunDir,
    access: &Access,
    environment: &mut Environment,
) -> Result<(), StageError> {
    let Some(key) = access.ssh_private_key.as_deref().filter(|_| !environment.contains_key(GIT_SSH)) else {
        return Ok(());
    };
    let path = run_dir.ssh_key();
    // SSH rejects keys without a trailing newline.
    write_private_text(&path, &format!("{}\n", key.trim_end()))?;
    let known_hosts = path.with_file_name("known-hosts");
    let command = format!(
        "ssh -i {} -o IdentitiesOnly=yes -o UserKnownHostsFile={} -o StrictHostKeyChecking=accept-new",
        text::shell_word(&path.to_string_lossy()),
        text::shell_word(&known_hosts.to_string_lossy())
    );
    environment.insert(GIT_SSH.to_owned(), command);
    Ok(())
}

/// Writes the run's CLI configuration: the one that the engine would read, with the run's token in place of every other token
/// for this daemon. Returns warnings for the log.
fn write_cli_config(
    runner: &Runner,
    owner: &impl Owner,
    setup: &Setup,
    run_dir: &RunDir,
    scope: &ReadScope,
    stages: &mut StageSettings,
) -> Result<Vec<String>, StageError> {
    // A relative path is inside the configuration, which may not be fetched yet. Terraform reads that file unmodified.
    if stages
        .environment
        .get(CLI_CONFIG)
        .is_some_and(|path| !path.is_empty() && Path::new(path).is_relative())
    {
        let warning = format!("hostname_aliases do not apply, because {CLI_CONFIG} is a relative path");
        return Ok(Vec::from_iter((!setup.hostname_aliases.is_empty()).then_some(warning)));
    }
    let loaded = CliConfig::load(
        stages.terraform().engine,
        &runner.host().variables,
        &stages.environment,
        &stages.root,
        scope,
    );
    let mut config = loaded.map_err(|error| StageError::Permanent(error.to_string()))?;
    // Match by token value, because the daemon may have other hostnames.
    config.retain_credentials(|_, token| !owner.is_daemon_token(token.trim()));
    stages.given.paths.extend(given::by_cli_config(&config, &setup.access));
    let mut warnings = config.warnings().to_vec();
    if let Ok(url) = Url::parse(&setup.address) {
        let aliases = login::aliases(&url, &setup.hostname_aliases);
        config.connect(&url, &aliases, &setup.token);
        // A token for the former server would override the run's.
        stages.environment.retain(|name, _| {
            let is_outdated = token_variable_host(name).is_some_and(|host| aliases.contains(&host));
            warnings
                .extend(is_outdated.then(|| format!("{name} is ignored; its host is an alias of Signalbox")));
            !is_outdated
        });
    }
    let path = run_dir.cli_config();
    write_private_text(&path, &config.render())?;
    stages.environment.insert(CLI_CONFIG.to_owned(), path.display().to_string());
    Ok(warnings)
}

/// Writes the values for `-var-file`. Returns the step that writes those which need the configuration, if there are any.
fn write_variables(
    runner: &Runner,
    run_dir: &RunDir,
    values: Values,
    stages: &mut StageSettings,
) -> Result<Option<Step>, StageError> {
    write_private(&run_dir.variables(), &values.known)?;
    if !values.beneath_files.is_empty() {
        write_private(&run_dir.team_variables(), &values.beneath_files)?;
        stages.options.var_files.insert(0, run_dir.team_variables().display().to_string());
    }
    if values.unevaluated.is_empty() {
        return Ok(None);
    }
    stages.options.has_run_variables = true;
    let request = WriteRequest {
        report: run_dir.fetch_report(),
        values: values.unevaluated,
        file: run_dir.run_variables(),
    };
    let path = run_dir.variables_request();
    write_private(&path, &request)?;
    let mut step = Step::new(WRITE_STEP, runner.program())
        .arguments([WRITE_STEP.to_owned(), path.display().to_string()]);
    step.environment = Some(Environment::new());
    step.working_dir = Some(run_dir.root().to_owned());
    Ok(Some(step))
}

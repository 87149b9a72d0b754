//! The step that copies a run's git modules from the shared cache before `terraform get`. No other step gets the forge's token
//! for modules.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;

use executor::Step;
use lifecycle::hook::HookPoint;
use lifecycle::{Stage, StageError};
use module_cache::{InstallRequest, LOGIN_VARIABLE};

use super::environment::Environment;
use super::{confinement, environment, setup};
use crate::host::is_network_variable;
use crate::job::{Access, JobSpec, ModuleLogin, Plan};
use crate::machine::Runner;
use crate::run_files::write_private;
use crate::stage_settings::StageSettings;
use crate::steps::MODULES;
use crate::terraform::is_at_least;
use crate::workdir::Workdir;

/// Builds the step, or returns `None` if the run uses neither the cache nor the token.
pub(super) fn step(
    runner: &Runner,
    job: &JobSpec,
    plan: &Plan,
    place: &Workdir,
    stages: &StageSettings,
) -> Result<Option<Step>, StageError> {
    let access = &plan.setup.access;
    let login = plan.module_login.as_ref().filter(|_| !can_intercept(access));
    let is_cached = runner.shares_downloads();
    if !is_cached && login.is_none() || !is_supported(access, stages) {
        return Ok(None);
    }
    let run_dir = runner.run_dir(job.run);
    // The step can write to the cache, so it gets only variables that cannot make git run a program.
    let mut environment = environment::for_source(runner.host(), &run_dir, access)?;
    let route = module_cache::route(&environment, access.ssh_private_key.as_deref());
    setup::provide_ssh_key(&run_dir, access, &mut environment)?;
    let of_engine = environment::for_downloads(runner.host(), stages.environment.clone());
    if !module_cache::is_equivalent(&environment, &of_engine) {
        return Ok(None);
    }
    if let Some(login) = login {
        environment.insert(LOGIN_VARIABLE.to_owned(), login_variables(login, &environment)?);
    }
    let cache_dir = if is_cached { &runner.data_dir } else { run_dir.root() }.join("modules");
    if let Err(error) = DirBuilder::new().recursive(true).mode(0o700).create(&cache_dir) {
        tracing::warn!(%error, path = %cache_dir.display(), "cannot create the module cache");
        return Ok(None);
    }
    let request = InstallRequest {
        engine: stages.terraform().engine,
        work: place.directory().to_owned(),
        root: stages.root.clone(),
        route,
        exports: run_dir.exports(Stage::Plan),
        cache_dir: cache_dir.clone(),
        max_cache_bytes: module_cache::MAX_CACHE_BYTES,
        scratch: run_dir.root().join("module-download"),
        complete_marker: run_dir.no_modules_marker(),
        login: login.map(|login| login.scope.clone()),
        only_with_login: !is_cached,
    };
    let path = run_dir.root().join("install-modules.json");
    write_private(&path, &request)?;

    // The run's code chooses what it downloads, so it must not find files that are hidden from the engine.
    let mut confinement = confinement::for_download(runner, &run_dir, place, stages);
    if let Some(confinement) = &mut confinement {
        confinement.writable.extend([cache_dir, run_dir.root().to_owned()]);
        confinement.relocated = None;
    }
    let mut step = Step {
        working_dir: Some(run_dir.root().to_owned()),
        environment: Some(environment),
        confinement,
        skip_if_exists: Some(run_dir.no_modules_marker()),
        // The engine installs whatever this step does not.
        optional: true,
        interrupts_group: true,
        ..Step::new(MODULES, runner.program()).arguments([MODULES.to_owned(), path.display().to_string()])
    };
    step.limit_time(job.limits.fetch, "fetch_time_limit in the server block");
    Ok(Some(step))
}

/// Whether an API user, who is not trusted with the token, has chosen git's proxy or certificate authorities.
fn can_intercept(access: &Access) -> bool {
    access.api_environment.iter().any(|name| is_network_variable(name))
}

/// The value of [`LOGIN_VARIABLE`]. These variables make git send the token to the forge's origin alone.
fn login_variables(login: &ModuleLogin, environment: &Environment) -> Result<String, StageError> {
    let count = environment.get("GIT_CONFIG_COUNT").map(String::as_str);
    let (_, variables) = source_fetch::git_access(&login.url, count)
        .map_err(|why| StageError::Permanent(format!("the forge's URL for modules {why}")))?;
    let variables = variables.into_iter().map(|(name, value)| (name, value.to_string_lossy().into_owned()));
    Ok(serde_json::Value::from_iter(variables).to_string())
}

fn is_supported(access: &Access, stages: &StageSettings) -> bool {
    // Such a hook can replace the key and its `known-hosts` with links to files that only the step can reach.
    let has_untrusted_key = access.ssh_private_key.is_some()
        && stages.hooks.iter().any(|hook| hook.when == HookPoint::BeforeInit);
    // The manifest's format is undocumented, and was verified from this version on.
    stages.terraform().version.is_some_and(|version| is_at_least(&version, (1, 5)))
        // Terragrunt gives the engine variables and options that are not known yet.
        && stages.options.unit.is_none()
        && !stages.options.init.iter().any(|option| option == "-upgrade")
        && !stages.environment.contains_key("TF_DATA_DIR")
        && !has_untrusted_key
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proxy_or_authority_from_the_api_rules_out_the_token() {
        for (name, expected) in [("https_proxy", true), ("GIT_SSL_CAINFO", true), ("AWS_REGION", false)] {
            let access = Access { api_environment: [name.to_owned()].into(), ..Access::default() };
            assert_eq!(can_intercept(&access), expected, "{name}");
        }
    }
}

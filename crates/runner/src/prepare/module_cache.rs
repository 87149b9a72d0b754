//! The step that copies a run's git modules from the shared cache before `terraform get`.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;

use executor::Step;
use lifecycle::hook::HookPoint;
use lifecycle::{Stage, StageError};
use modules::InstallRequest;

use super::{confinement, environment, passed, setup};
use crate::job::{Access, JobSpec};
use crate::machine::Runner;
use crate::run_files::write_private;
use crate::stage_settings::StageSettings;
use crate::steps::MODULES;
use crate::terraform::is_at_least;
use crate::workdir::Workdir;

/// Builds the step, or returns `None` if the run does not use the cache.
pub(super) fn step(
    runner: &Runner,
    job: &JobSpec,
    access: &Access,
    place: &Workdir,
    stages: &StageSettings,
) -> Result<Option<Step>, StageError> {
    if runner.settings().provider_cache_bytes.is_none() || !is_supported(access, stages) {
        return Ok(None);
    }
    let run_dir = runner.run_dir(job.run);
    // The step can write to the cache, so it gets only variables that cannot make git run a program.
    let mut environment = environment::for_source(runner.host(), &run_dir, access)?;
    let route = modules::route(&environment, access.ssh_private_key.as_deref());
    setup::provide_ssh_key(&run_dir, access, &mut environment)?;
    let of_engine = environment::for_downloads(runner.host(), stages.environment.clone());
    if !modules::is_equivalent(&environment, &of_engine) {
        return Ok(None);
    }
    let cache_dir = runner.data_dir.join("modules");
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
        max_cache_bytes: modules::MAX_CACHE_BYTES,
        scratch: run_dir.root().join("module-download"),
        complete_marker: run_dir.no_modules_marker(),
    };
    let path = run_dir.root().join("install-modules.json");
    write_private(&path, &request)?;

    let agent = confinement::ssh_agent(&environment).collect();
    let mut confinement = confinement::for_internal_step(runner, &run_dir, Some(place), agent);
    if let Some(confinement) = &mut confinement {
        confinement.writable.push(cache_dir);
        // A credential helper must not find files that are hidden from the engine.
        confinement.hidden.extend(passed::files(runner, &of_engine).1);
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

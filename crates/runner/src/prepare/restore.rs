//! Rebuilds a plan's working directory on another machine, for its apply.

use executor::Step;
use lifecycle::StageError;
use versions::{Constraint, Version};

use super::commands::Commands;
use super::install::{self, ResolvedEngine};
use super::setup::{self, Ready};
use super::{confinement, environment, provider_cache, unit};
use crate::job::{Apply, JobSpec, Restore};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::stage_settings::StageSettings;

/// A working directory and approved plan, ready to apply.
pub(super) struct Prepared {
    pub(super) settings: StageSettings,
    /// The steps to run before `terraform apply`.
    pub(super) steps: Vec<Step>,
    /// Lines for the start of the log.
    pub(super) notes: String,
}

/// A snapshot has no providers, so `init` installs those of its lock file.
pub(super) async fn prepare(
    runner: &Runner,
    job: &JobSpec,
    apply: &Apply,
    restore: &Restore,
    owner: &impl Owner,
) -> Result<Prepared, StageError> {
    let run_dir = runner.run_dir(job.run);
    let mut engine = restore.setup.engine.clone();
    engine.terraform_version = Version::parse(&apply.engine_version).ok().as_ref().map(Constraint::from);
    let ResolvedEngine { terraform, install } = install::provide(runner, job, &engine).await?;
    if terraform.version.as_ref() != Some(&apply.engine_version) {
        return Err(StageError::Permanent(format!(
            "the plan was made with version {}, and {} on this agent is {}; install the same version on every agent of the \
             pool, or set `terraform_version` instead of `terraform`",
            apply.engine_version,
            terraform.program.display(),
            terraform.version.as_deref().unwrap_or("missing")
        )));
    }
    let place = runner.workdirs.acquire(&run_dir, job, owner).await?;
    let (restored, plan) = tokio::join!(
        restore.snapshot.restore(&run_dir, &place, owner),
        owner.input(&apply.plan_digest, run_dir.plan())
    );
    let plan = restored.and(plan)?;
    let Ready { mut stages, scope, variables, warnings } =
        setup::write(runner, job, &restore.setup, terraform, &place, owner).await?;
    if plan != run_dir.plan() {
        tokio::fs::copy(&plan, run_dir.plan())
            .await
            .map_err(|error| StageError::file("copy", &plan, &error))?;
    }
    stages.options.init.retain(|option| !option.starts_with("-upgrade"));
    if stages.options.unit.is_some() {
        stages.options.init.push("-upgrade=false".to_owned());
        unit::resolve_root(&mut stages, &run_dir)?;
    }
    let providers = provider_cache::step(runner, job, &run_dir, &stages, scope)?;
    let mut init = Commands { run_dir: &run_dir, stages: &stages }.init();
    if providers.is_some() {
        init.extra_environment = Some(::provider_cache::init_environment_file(&run_dir.providers()));
    }
    let downloads = environment::for_downloads(runner.host(), stages.environment.clone());
    init.confinement = confinement::for_download(runner, &run_dir, &place, &stages);
    init.environment = Some(downloads);
    let mut steps: Vec<Step> = variables.into_iter().chain(providers).chain([init]).collect();
    steps.iter_mut().for_each(|step| step.limit_time(job.limits.plan, "plan_time_limit in the server block"));
    steps.splice(..0, install);
    Ok(Prepared { settings: stages, steps, notes: restore.notes.clone() + &warnings })
}

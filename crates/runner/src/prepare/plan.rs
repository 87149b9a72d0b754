//! The steps of a plan: fetch the configuration, `init`, `plan`, `show -json`.

use std::path::PathBuf;

use executor::{OnFailure, Spec, Stdout, Step};
use lifecycle::hook::HookPoint;
use lifecycle::{Stage, StageError};
use versions::Engine;

use super::commands::Commands;
use super::environment::{self, Environment};
use super::hooks::{Hooks, connect_exports};
use super::install::{self, ResolvedEngine, warning_about_state};
use super::setup::{self, Ready};
use super::{
    checkout, confinement, module_cache, provider_cache, schemas, state_edit, state_path, unit, upgrade,
};
use crate::job::{Configuration, Fetch, JobSpec, Plan};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::run_files::create_directory;
use crate::stage_settings::StageSettings;
use crate::state_encryption::{DIFFERS, MAY_DIFFER};
use crate::steps::{CHECK_ENCRYPTION, PLAN, PULL, SHOW, SHOW_FAILED};
use crate::terraform::preamble;
use crate::workdir::Workdir;
use crate::{checkouts, refresh, replacements};

/// Builds the spec that fetches the configuration ahead of the plan.
pub(super) async fn fetch(
    runner: &Runner,
    job: &JobSpec,
    fetch: &Fetch,
    owner: &impl Owner,
) -> Result<Spec, StageError> {
    let run_dir = runner.run_dir(job.run);
    let place = runner.workdirs.acquire(&run_dir, job, owner).await?;
    let mut spec = spec(job, &place);
    // A missing engine is installed when the plan starts.
    spec.preamble = preamble(&runner.programs().expected(&fetch.engine, runner.host()).await);
    spec.log = Some(shared_log(&run_dir)?);
    let mut take = checkout::step(runner, &run_dir, &place, &fetch.take, &fetch.access, owner).await?;
    take.limit_time(job.limits.fetch, "fetch_time_limit in the server block");
    spec.steps = vec![take];
    Ok(spec)
}

pub(super) async fn plan(
    runner: &Runner,
    job: &JobSpec,
    plan: &Plan,
    owner: &impl Owner,
) -> Result<Spec, StageError> {
    let run_dir = runner.run_dir(job.run);
    let ResolvedEngine { terraform, install } = install::provide(runner, job, &plan.setup.engine).await?;
    let place = match plan.configuration {
        Configuration::Fetched => run_dir.workdir()?,
        Configuration::Take(_) | Configuration::Snapshot(_) => {
            runner.workdirs.acquire(&run_dir, job, owner).await?
        }
    };
    let mut spec = spec(job, &place);
    match &plan.configuration {
        // The fetch has already written the log's preamble.
        Configuration::Fetched => {
            spec.log = Some(shared_log(&run_dir)?);
            checkouts::fill(&run_dir, &place, owner).await?;
        }
        Configuration::Snapshot(snapshot) => {
            // The existing preamble names the daemon's engine, which may be another version.
            spec.preamble.extend(preamble(&terraform).split_inclusive('\n').next());
            snapshot.restore(&run_dir, &place, owner).await?;
        }
        Configuration::Take(take) => {
            spec.preamble = preamble(&terraform);
            spec.steps.push(checkout::step(runner, &run_dir, &place, take, &plan.setup.access, owner).await?);
        }
    }
    spec.preamble += &refresh::announce(&run_dir, plan, &terraform)?;
    spec.preamble += &plan.notes;
    spec.preamble.extend(plan.state_written_by.as_ref().and_then(|by| warning_about_state(&terraform, by)));
    let Ready { mut stages, scope, variables, warnings } =
        setup::write(runner, job, &plan.setup, terraform, &place, owner).await?;
    spec.preamble += &warnings;
    if plan.upgrade.is_some() {
        upgrade::override_options(&mut stages.options);
    }
    let providers = provider_cache::step(runner, job, &run_dir, &stages, scope.clone())?;
    let may_cache_schemas = job.schema_cache && providers.is_some();
    let hooks = Hooks { runner, run_dir: &run_dir, place: &place, stages: &stages };
    let before_init = hooks.at(HookPoint::BeforeInit);
    if let Some(directory) = &stages.options.unit {
        spec.steps.extend(before_init.map(|step| Step { working_dir: Some(directory.clone()), ..step }));
        spec.steps.extend(unit::steps(runner, plan, &run_dir, &place, &stages)?);
        spec.steps.extend(variables);
    } else {
        spec.steps.extend(variables.into_iter().chain(before_init));
    }
    spec.steps.extend(module_cache::step(runner, job, plan, &place, &stages)?);
    let mut steps = terraform_steps(runner, plan, &run_dir, &place, &stages, providers)?;
    if let Some(wanted) = &plan.upgrade {
        let install = provider_cache::request(runner, job, &run_dir, &stages, scope);
        upgrade::add_steps(runner, &run_dir, wanted, install, &mut steps)?;
    }
    let extras = unit::Extras { runner, run_dir: &run_dir, place: &place, stages: &stages };
    steps.splice(..0, extras.role(Stage::Plan));
    extras.add_hooks(&mut steps, crate::steps::INIT, "init");
    extras.add_hooks(&mut steps, PLAN, "plan");
    unit::wrap(runner, &stages, Stage::Plan, &mut steps);
    if may_cache_schemas {
        schemas::wrap(runner, &run_dir, &stages, &mut steps)?;
    }
    spec.steps.extend(steps);
    connect_exports(runner, &run_dir, &stages, Stage::Plan, &mut spec.steps)?;
    spec.steps
        .iter_mut()
        .filter(|step| step.time_limit.is_none())
        .for_each(|step| step.limit_time(job.limits.plan, "plan_time_limit in the server block"));
    provider_cache::quiet_init(runner, &run_dir, &stages, &mut spec.steps);
    spec.steps.splice(..0, install);
    spec.environment = stages.environment;
    Ok(spec)
}

/// The steps from installing modules to showing the plan, with their hooks.
fn terraform_steps(
    runner: &Runner,
    plan: &Plan,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
    providers: Option<Step>,
) -> Result<Vec<Step>, StageError> {
    let confined = |step: Step| Step {
        confinement: confinement::for_terraform(runner, run_dir, place, stages),
        environment: Some(stages.environment.clone()),
        ..step
    };
    let downloading = |step: Step, environment: &Environment| Step {
        confinement: confinement::for_download(runner, run_dir, place, stages),
        environment: Some(environment.clone()),
        ..step
    };
    let commands = Commands { run_dir, stages };
    let mut downloads = environment::for_downloads(runner.host(), stages.environment.clone());
    // These commands need little memory, and spend a fifth of their time on collecting it.
    downloads.entry("GOGC".to_owned()).or_insert_with(|| "400".to_owned());
    let hooks = Hooks { runner, run_dir, place, stages };
    let mut steps = vec![confined(commands.read_inputs(runner.program(), 1)?)];
    let mut init = commands.init();
    let is_cached = providers.is_some();
    if let Some(providers) = providers {
        init.extra_environment = Some(::provider_cache::init_environment_file(&run_dir.providers()));
        // Options may give it work, and a hook may need the modules of the tests.
        if stages.options.init.is_empty() && stages.options.unit.is_none() && stages.hooks.is_empty() {
            init.skip_if_exists = Some(::provider_cache::needless_init_marker(&run_dir.providers()));
        }
        steps.extend([downloading(commands.get(), &downloads), providers]);
    }
    let mut in_default = downloads.clone();
    if let Some(name) = in_default.remove(environment::WORKSPACE).filter(|name| name != "default")
        && plan.may_create_workspace
    {
        steps.extend(
            commands.create_workspace(&name, init.clone()).map(|step| downloading(step, &in_default)),
        );
    }
    steps.push(downloading(init, &downloads));
    let plans_with_cached = is_cached && !stages.may_replace_providers();
    for hook in hooks.at(HookPoint::AfterInit).chain(hooks.at(HookPoint::BeforePlan)) {
        steps.push(if is_cached { provider_cache::allow_init(hook, run_dir)? } else { hook });
    }
    steps.extend(state_path::step(runner, run_dir, place, stages)?);
    // There is no plan of Terraform's for the later hooks to read.
    if let Some(edit) = &plan.state_edit {
        steps.push(confined(state_edit::preview(runner, &commands, edit)?));
        return Ok(steps);
    }
    // A plan outside the queue may never be applied, so only its apply checks this.
    if !plan.bypasses_queue {
        let version = stages.terraform().version.unwrap_or_default();
        steps.extend(super::key_variables::check(runner, stages, &version).map(confined));
    }
    if stages.may_replace_providers() || stages.options.unit.is_some() {
        steps.push(confined(commands.read_inputs(runner.program(), 2)?));
    }
    for mut step in commands.plan(plan) {
        if step.name == SHOW && plans_with_cached {
            step.extra_environment = Some(::provider_cache::show_environment_file(&run_dir.providers()));
        }
        steps.push(confined(step));
    }
    if plan.generate_configuration {
        steps.extend(keep_generated(runner, &commands).map(confined));
    }
    if stages.terraform().engine == Engine::Tofu {
        steps.extend(encryption_steps(runner, &commands).map(confined));
    }
    steps.extend(check_replacements(runner, plan, run_dir));
    steps.extend(hooks.at(HookPoint::AfterPlan));
    Ok(steps)
}

/// Reads a plan that has failed after generating configuration, as most plans of real resources do. Clients take that from its JSON.
fn keep_generated(runner: &Runner, commands: &Commands<'_>) -> impl Iterator<Item = Step> {
    let Commands { run_dir, stages } = commands;
    // Without this check, the keys of the state's encryption would be stored with the plan.
    let [check, _] = encryption_steps(runner, commands);
    let check = Step { name: format!("{CHECK_ENCRYPTION} (for the generated configuration)"), ..check };
    let show = Step { name: SHOW_FAILED.to_owned(), ..commands.show() };
    (stages.terraform().engine == Engine::Tofu).then_some(check).into_iter().chain([show]).map(|step| Step {
        optional: true,
        on_failure: Some(OnFailure { of: PLAN.to_owned(), output: run_dir.root().join("failed-generation") }),
        skip_unless_exists: Some(run_dir.generated()),
        ..step
    })
}

/// Finds out what the daemon must know about OpenTofu's encryption.
fn encryption_steps(runner: &Runner, commands: &Commands<'_>) -> [Step; 2] {
    let Commands { run_dir, stages } = commands;
    let paths = [run_dir.plan(), run_dir.readable_plan_marker(), run_dir.encryption_methods()]
        .map(|path| path.display().to_string());
    let check = Step {
        working_dir: Some(stages.root.clone()),
        optional: true,
        continue_on: [0, DIFFERS, MAY_DIFFER].map(i32::from).into(),
        stdout: Stdout::File(run_dir.key_variables()),
        ..Step::new(CHECK_ENCRYPTION, runner.program())
            .arguments([CHECK_ENCRYPTION.to_owned()].into_iter().chain(paths))
    };
    // An encrypted plan does not show which state it has read.
    let pull = Step {
        name: format!("{PULL} (for an encrypted plan)"),
        stdout: Stdout::File(run_dir.prior_state()),
        skip_if_exists: Some(run_dir.readable_plan_marker()),
        optional: false,
        ..commands.pull()
    };
    [check, pull]
}

fn check_replacements(runner: &Runner, plan: &Plan, run_dir: &RunDir) -> Option<Step> {
    let addresses =
        Vec::from_iter(plan.arguments.iter().filter_map(|argument| argument.strip_prefix("-replace=")));
    let json = run_dir.plan_json().display().to_string();
    (!addresses.is_empty()).then(|| Step {
        working_dir: Some(run_dir.root().to_owned()),
        confinement: confinement::for_internal_step(runner, run_dir, None, Vec::new()),
        environment: Some(Environment::new()),
        optional: true,
        ..Step::new(replacements::CHECK, runner.program())
            .arguments([replacements::CHECK, &json].into_iter().chain(addresses))
    })
}

/// A spec without steps.
fn spec(job: &JobSpec, place: &Workdir) -> Spec {
    let mut spec = Spec::new(format!("{}/{}", job.run, Stage::Plan), place.directory());
    // A plan lost in a power failure can safely run again.
    spec.repeatable = true;
    spec
}

/// Returns the log shared by the fetch and the plan, creating its directory.
fn shared_log(run_dir: &RunDir) -> Result<PathBuf, StageError> {
    create_directory(&run_dir.execution(Stage::Plan))?;
    Ok(run_dir.log(Stage::Plan))
}

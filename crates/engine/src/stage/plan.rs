//! The plan stage: take the configuration, `init`, `plan`, `show -json`.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;

use executor::{ExecutionResult, Outcome, Spec, Step};
use futures::future::try_join;
use lifecycle::queue::Fetch;
use lifecycle::{Event, Execution, PlanOutcome, Stage};
use review::Summary;
use store::{Run, RunUpdate, Settings, Workspace};

use super::commands::{self, Commands, PLAN};
use super::configuration::{TAKE, keep_configuration, take, take_request};
use super::environment::Environment;
use super::install::{self, INSTALL, Provided, warning_about_state};
use super::plan_files::{make_durable, read_plan};
use super::stage_settings::StageSettings;
use super::{Conclusion, Ended, admission, confinement, environment, provider_cache, verify};
use crate::automation::reviewed;
use crate::context::Context;
use crate::identity::{self, Phase};
use crate::place::Place;
use crate::run_files::{StageError, open_own, write_private};
use crate::terraform::preamble;
use crate::variables::{Values, WRITE_STEP, WriteRequest, variable_values};
use crate::{Log, RunDir, secrets, settings};

/// Has the configuration fetched, as the first part of a plan.
pub(super) async fn prepare_fetch(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<Spec, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let settings = settings_of(context, &run_dir)?;
    let place = context.places.take(context, run).await?;
    // one that is missing is installed when the plan starts
    let terraform = context.programs.expected(&settings.engine, &context.host).await;
    let request =
        take_request(context, run, workspace, &settings, &run_dir, &place, terraform.dialect()).await?;
    let mut spec = spec(run, &place);
    spec.preamble = preamble(&terraform);
    spec.log = Some(shared_log(&run_dir)?);
    let mut take = take(context, &run_dir, &place, &request, &settings)?;
    take.limit_time(context.config().server.fetch_time_limit, "fetch_time_limit in the server block");
    spec.steps = vec![take];
    Ok(spec)
}

pub(super) async fn prepare(context: &Context, run: &Run, workspace: &Workspace) -> Result<Spec, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let settings = settings_of(context, &run_dir)?;
    let Provided { terraform, install } = install::provide(context, &run_dir, &settings.engine).await?;
    let fetched = run.entry().fetch == Fetch::Done;
    let place = if fetched {
        Place::of(&context.data_dir, &run_dir)?
    } else {
        context.places.take(context, run).await?
    };
    let root = match settings.working_directory.as_str() {
        "" => place.directory().to_owned(),
        folder => place.directory().join(folder),
    };
    let mut environment = environment::of_run(context, run, workspace, &settings).await?;
    admission::to_repositories(&run_dir, &settings, &mut environment)?;
    let token = admission::token(context, run, workspace)?;
    identity::provide(context, run, workspace, Phase::Plan, &mut environment).await?;
    let mut preamble = preamble(&terraform);
    if run.source.starts_with("terraform") && context.address().starts_with("http://") {
        // terraform prints the address of the run with https, whatever the daemon speaks
        let organization = context.directory().organization_name(workspace.organization).to_owned();
        let (address, name) = (context.address(), &workspace.name);
        preamble += &format!("This run: {address}/app/{organization}/workspaces/{name}/runs/{}\n", run.id);
    }
    let state = context.store.current_state(workspace.id).await?;
    let warning = state.and_then(|state| warning_about_state(&terraform, &state.meta.terraform_version));
    let options = commands::options(&settings, &run_dir)?;
    let relocated = run.entry().beside && confinement::can_relocate(context).await;
    let mut stages = StageSettings::new(terraform, environment, root, token, options, relocated);
    let scope = confinement::read_scope(context, &run_dir, &place);
    let mut warnings = admission::write_cli_config(context, &run_dir, &scope, &mut stages)?;
    warnings.extend(environment::warnings(&settings));
    let values = variable_values(&settings, &settings.run_variables, &run.options.command_line_variables);
    let variables = write_variables(context, &run_dir, values.map_err(StageError::Impossible)?, &mut stages)?;
    stages.write(context.store.blobs(), &run_dir)?;
    let providers =
        provider_cache::step(&context.config().server, &context.program, &run_dir, &stages, scope)?;

    let mut spec = spec(run, &place);
    if fetched {
        spec.log = Some(shared_log(&run_dir)?);
        // the lines that fetching has written already
        preamble.clear();
    } else {
        let dialect = stages.terraform().dialect();
        let request = take_request(context, run, workspace, &settings, &run_dir, &place, dialect).await?;
        spec.steps.push(take(context, &run_dir, &place, &request, &settings)?);
    }
    spec.steps.extend(variables);
    spec.steps.extend(terraform_steps(context, run, &run_dir, &place, &stages, providers).await?);
    let limit = context.config().server.plan_time_limit;
    spec.steps.iter_mut().for_each(|step| step.limit_time(limit, "plan_time_limit in the server block"));
    spec.steps.splice(..0, install);
    spec.preamble = preamble + warning.as_deref().unwrap_or_default();
    spec.preamble.extend(warnings.iter().map(|warning| format!("Warning: {}\n", text::escaped(warning))));
    spec.environment = stages.environment;
    Ok(spec)
}

/// The steps from installing modules to showing the plan.
async fn terraform_steps(
    context: &Context,
    run: &Run,
    run_dir: &RunDir,
    place: &Place,
    stages: &StageSettings,
    providers: Option<Step>,
) -> Result<Vec<Step>, StageError> {
    let confined = |step: Step, environment: &Environment| Step {
        confinement: confinement::of_terraform(context, run_dir, place, environment, stages.relocated),
        environment: Some(environment.clone()),
        ..step
    };
    let commands = Commands { run_dir, stages };
    let downloads = environment::for_downloads(&context.host, stages.environment.clone());
    let mut steps = Vec::new();
    let mut init = commands.init();
    if let Some(providers) = providers {
        init = provider_cache::fast_init(init, &context.program, run_dir, &stages.terraform());
        steps.extend([confined(commands.get(), &downloads), providers]);
    }
    let mut in_default = downloads.clone();
    if let Some(name) = in_default.remove(environment::WORKSPACE).filter(|name| name != "default")
        && (run.options.allow_new_state
            || context.store.state_binding(run.workspace).await?.backend.is_none())
    {
        steps.extend(commands.create_workspace(&name, init.clone()).map(|step| confined(step, &in_default)));
    }
    steps.push(confined(init, &downloads));
    steps.extend(commands.plan(run).into_iter().map(|step| confined(step, &stages.environment)));
    Ok(steps)
}

fn settings_of(context: &Context, run_dir: &RunDir) -> Result<Settings, StageError> {
    settings::of_run(context.store.blobs(), run_dir)?.ok_or_else(|| {
        StageError::Impossible(
            "the settings that the run was queued with are gone: queue it again".to_owned(),
        )
    })
}

/// A spec without steps.
fn spec(run: &Run, place: &Place) -> Spec {
    let mut spec = Spec::new(format!("{}/{}", run.id, Stage::Plan), place.directory());
    // a plan that was lost in a power cut before its end was recorded is made again
    spec.repeatable = true;
    spec
}

/// The log of the plan, which fetching the configuration begins.
fn shared_log(run_dir: &RunDir) -> Result<PathBuf, StageError> {
    let log = run_dir.log(Stage::Plan);
    let directory = run_dir.execution(Stage::Plan);
    let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory);
    created.map_err(|error| StageError::file("create", &directory, &error))?;
    Ok(log)
}

/// Writes the values for `-var-file`. Returns the step that writes those which need the configuration, if there are any.
fn write_variables(
    context: &Context,
    run_dir: &RunDir,
    values: Values,
    stages: &mut StageSettings,
) -> Result<Option<Step>, StageError> {
    write_private(&run_dir.variables(), &values.known)?;
    if values.unevaluated.is_empty() {
        return Ok(None);
    }
    stages.options.has_run_variables = true;
    let request = WriteRequest {
        report: run_dir.take_report(),
        values: values.unevaluated,
        file: run_dir.run_variables(),
    };
    let path = run_dir.variables_request();
    write_private(&path, &request)?;
    let mut step = Step::new(WRITE_STEP, &context.program)
        .arguments([WRITE_STEP.to_owned(), path.display().to_string()]);
    step.environment = Some(Environment::new());
    step.working_dir = Some(run_dir.root().to_owned());
    Ok(Some(step))
}

/// What was fetched is kept, and the plan may go on.
pub(super) async fn conclude_fetch(
    context: &Context,
    run: &Run,
    ended: &Ended,
) -> Result<Conclusion, StageError> {
    let workspace = context.store.workspace(run.workspace).await?;
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let configuration_version =
        keep_configuration(context, run, &workspace, &run_dir, ended.result()).await?;
    let running = matches!(run.state.execution(), Some((_, Execution::Running)));
    if ended.failure().is_none() && running && configuration_version.is_some() {
        let update = RunUpdate { configuration_version, ..RunUpdate::default() };
        return Ok(Conclusion { event: Event::Fetched, why: None, update });
    }
    let why = refusal(ended, &run_dir).or_else(|| ended.reason(run));
    let update = RunUpdate { configuration_version, error: why.clone(), ..RunUpdate::default() };
    let policies = false;
    Ok(Conclusion { event: Event::PlanEnded { outcome: PlanOutcome::Failed, policies }, why, update })
}

pub(super) async fn conclude(context: &Context, run: &Run, ended: &Ended) -> Result<Conclusion, StageError> {
    let workspace = &context.store.workspace(run.workspace).await?;
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let made = match ended {
        Ended::Finished(result) if result.outcome == Outcome::Succeeded => Some(result),
        _ => None,
    };
    // side by side, since each waits for the disk, which takes as long for all of them as for one
    let keep_plan = async {
        if made.is_none() {
            return Ok(None);
        }
        let (plan, ()) =
            try_join(read_plan(context, run, &run_dir), make_durable(context, run, &run_dir)).await?;
        Ok(Some(plan))
    };
    let (configuration_version, plan) =
        try_join(keep_configuration(context, run, workspace, &run_dir, ended.result()), keep_plan).await?;
    let (mut outcome, mut why) = match (made, &plan) {
        (Some(result), Some(plan)) => outcome(result, &plan.file),
        _ => match refusal(ended, &run_dir) {
            Some(refusal) => (PlanOutcome::Failed, Some(refusal)),
            None => (PlanOutcome::Failed, ended.explained(context, run).await),
        },
    };
    if why.as_ref().is_some_and(|why| ["plugin", "provider"].iter().any(|word| why.contains(word))) {
        provider_cache::suspect(&context.config().server, &run_dir);
    }
    if outcome != PlanOutcome::Failed {
        match verify::plan(context, run, workspace, outcome).await {
            Err(StageError::Impossible(refusal)) => (outcome, why) = (PlanOutcome::Failed, Some(refusal)),
            verified => verified?,
        }
    }
    let mut plan = plan.map(|plan| plan.summary(outcome));
    if let Some(plan) = plan.as_mut().filter(|_| outcome != PlanOutcome::Failed)
        && let Some(json) = plan.plan_json
    {
        plan.reviewed = reviewed::compare(context, run, json).await?.map(Box::new);
    }
    if !run.entry().beside {
        secrets::remember(context, run, plan.as_ref()).await?;
    }
    let update = RunUpdate { configuration_version, plan, error: why.clone(), ..RunUpdate::default() };
    let policies = !run.is_drift_check() && context.directory().has_policies(workspace);
    Ok(Conclusion { event: Event::PlanEnded { outcome, policies }, why, update })
}

/// Why the configuration was not taken or terraform not installed, in the words that stand at the end of the log. They explain and decide
/// nothing: that it failed is known by the exit status.
fn refusal(ended: &Ended, run_dir: &RunDir) -> Option<String> {
    match ended {
        Ended::Finished(result) if matches!(&result.outcome, Outcome::Failed { step, .. } if [TAKE, INSTALL].contains(&step.as_str())) =>
        {
            let log = Log::from(open_own(&run_dir.log(Stage::Plan)).ok()??);
            let tail = log.read(log.len(true).ok()?.saturating_sub(4096), 4096).ok()?;
            let tail = String::from_utf8_lossy(&tail);
            let words = tail.lines().rev().find(|line| {
                [source::REFUSAL, toolchain::REFUSAL].iter().any(|refusal| line.starts_with(refusal))
            })?;
            Some(words.to_owned())
        }
        _ => None,
    }
}

/// What a plan stage that came to its end means: the exit status decides, and the plan file may object.
fn outcome(result: &ExecutionResult, plan: &Summary) -> (PlanOutcome, Option<String>) {
    if plan.errored {
        let why = "the plan file says that planning failed, so it can't be applied".to_owned();
        return (PlanOutcome::Failed, Some(why));
    }
    match result.step(PLAN).and_then(executor::StepResult::exit_code) {
        Some(0) => (PlanOutcome::NoChanges, None),
        Some(2) => (PlanOutcome::Changes, None),
        other => (PlanOutcome::Failed, Some(format!("terraform plan ended with {other:?}"))),
    }
}

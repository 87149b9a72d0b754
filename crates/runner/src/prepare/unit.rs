//! The steps that a Terragrunt unit adds to a run. See [`crate::terragrunt`].

use std::path::PathBuf;

use executor::{OnFailure, Step};
use lifecycle::hook::HookPoint;
use lifecycle::{Stage, StageError};
use source_fetch::FetchReport;

use super::{confinement, environment};
use crate::job::Plan;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::{read_json, write_private};
use crate::stage_settings::StageSettings;
use crate::state_files::ERRORED_STATE;
use crate::steps::{self, ASSUME_ROLE, INSPECT_UNIT, PREPARE_UNIT};
use crate::terragrunt::{
    HOOKS, InspectRequest, NO_HOOKS, NO_ROLE, Point, PrepareRequest, WRAPPER, is_known_to_be_supported,
};
use crate::workdir::Workdir;

/// The steps that generate and inspect the root module.
pub(super) fn steps(
    runner: &Runner,
    plan: &Plan,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
) -> Result<[Step; 2], StageError> {
    let engine = stages.terraform();
    let result = run_dir.exchange().join("unit.json");
    let prepare_request = run_dir.exchange().join("prepare-unit.json");
    let inspect_request = run_dir.root().join("inspect-unit.json");
    let request = InspectRequest {
        data_dir: run_dir.data_dir().to_owned(),
        run: run_dir.run(),
        work: place.directory().to_owned(),
        result: result.clone(),
        dialect: engine.dialect(),
    };
    write_private(&inspect_request, &request)?;
    let request = PrepareRequest {
        work: if stages.relocated { place.main_directory() } else { place.directory().to_owned() },
        unit: stages
            .options
            .unit
            .as_ref()
            .and_then(|unit| Some(unit.strip_prefix(place.directory()).ok()?.into())),
        scratch: run_dir.temporary().join("terragrunt"),
        result,
        engine_version: engine.version.map(|version| format!("{} v{version}", engine.engine.title())),
        engine: engine.program,
        allows_mocks: plan.allows_mock_outputs,
        destroys: plan.is_destroy,
        is_single: plan.is_single,
        // A workspace with its own `PATH` must not choose a program that runs without isolation.
        is_version_supported: stages.environment.get("PATH") == Some(&runner.host().path)
            && is_known_to_be_supported(&runner.host().path),
    };
    write_private(&prepare_request, &request)?;

    let [prepare, inspect] =
        [(PREPARE_UNIT, prepare_request), (INSPECT_UNIT, inspect_request)].map(|(name, request)| {
            Step::new(name, runner.program()).arguments([name.to_owned(), request.display().to_string()])
        });
    let downloads = environment::for_downloads(runner.host(), stages.environment.clone());
    Ok([
        Step {
            working_dir: stages.options.unit.clone(),
            confinement: confinement::for_download(runner, run_dir, place, stages),
            environment: Some(downloads),
            interrupts_group: true,
            ..prepare
        },
        Step {
            working_dir: Some(run_dir.root().to_owned()),
            confinement: confinement::for_internal_step(runner, run_dir, Some(place), Vec::new()),
            environment: Some(environment::Environment::new()),
            ..inspect
        },
    ])
}

/// Builds the steps for a unit's role and hooks.
pub(super) struct Extras<'a> {
    pub(super) runner: &'a Runner,
    pub(super) run_dir: &'a RunDir,
    pub(super) place: &'a Workdir,
    pub(super) stages: &'a StageSettings,
}

impl Extras<'_> {
    /// The step that exports the role's credentials to later steps.
    pub(super) fn role(&self, stage: Stage) -> Option<Step> {
        let scratch = self.run_dir.temporary().join("role").join(stage.as_str());
        self.step(
            ASSUME_ROLE.to_owned(),
            vec![ASSUME_ROLE.to_owned(), scratch.display().to_string()],
            NO_ROLE,
        )
    }

    /// Adds the hooks of a command around its step. Those after an apply go at the end, once its state is saved.
    pub(super) fn add_hooks(&self, steps: &mut Vec<Step>, name: &str, command: &str) {
        let Some(at) = steps.iter().position(|step| step.name == name) else { return };
        let step = |name, point: Point, output: Option<&PathBuf>| {
            let engine = self.stages.terraform().program.display().to_string();
            let arguments = [HOOKS, point.as_str(), command, &engine].map(str::to_owned).into_iter();
            self.step(
                name,
                arguments.chain(output.map(|path| path.display().to_string())).collect(),
                NO_HOOKS,
            )
        };
        let title = |point: Point| format!("the unit's {} for {command}", point.as_str());
        let output = self.run_dir.root().join(format!("failed-{command}"));
        let on_error = step(title(Point::Error), Point::Error, Some(&output)).map(|mut step| {
            step.confinement.iter_mut().for_each(|confinement| confinement.visible.push(output.clone()));
            let preserve = vec![self.stages.root.join(ERRORED_STATE)];
            Step {
                optional: true,
                preserve,
                on_failure: Some(OnFailure { of: name.to_owned(), output }),
                ..step
            }
        });
        if command == "apply" {
            // Like a workspace's hook, it cannot undo the apply, and its failure holds the downstream runs.
            let after = step(steps::hook(HookPoint::AfterApply, "of the unit"), Point::After, None);
            steps.extend(after.map(|step| Step { optional: true, skip_if_exists: None, ..step }));
        } else {
            steps.splice(at + 1..at + 1, step(title(Point::After), Point::After, None));
        }
        steps.splice(at + 1..at + 1, on_error);
        steps.splice(at..at, step(title(Point::Before), Point::Before, None).filter(|_| command != "init"));
    }

    /// `None` without a unit, or if `marker` already shows that the step is not needed.
    fn step(&self, name: String, arguments: Vec<String>, marker: &str) -> Option<Step> {
        let Self { runner, run_dir, place, stages } = self;
        // Before the plan, the root is a link that does not exist yet, or that an earlier attempt has left.
        let (marker, is_resolved) = (stages.root.join(marker), stages.root != run_dir.unit_module());
        (stages.options.unit.is_some() && !(is_resolved && marker.exists())).then(|| Step {
            working_dir: Some(stages.root.clone()),
            environment: Some(stages.environment.clone()),
            confinement: confinement::for_terraform(runner, run_dir, place, stages),
            skip_if_exists: Some(marker),
            interrupts_group: true,
            ..Step::new(name, runner.program()).arguments(arguments)
        })
    }
}

/// Gives the steps that run in a unit's root module its inputs and options.
pub(super) fn wrap(runner: &Runner, stages: &StageSettings, stage: Stage, steps: &mut [Step]) {
    if stages.options.unit.is_none() {
        return;
    }
    for step in steps.iter_mut().filter(|step| step.working_dir.as_ref() == Some(&stages.root)) {
        let program = std::mem::replace(&mut step.program, runner.program().to_owned());
        step.arguments
            .splice(..0, [WRAPPER.to_owned(), stage.as_str().to_owned(), program.display().to_string()]);
    }
}

/// The program and arguments of a step, for a helper that runs it itself.
pub(super) fn command_line(runner: &Runner, stages: &StageSettings, stage: Stage, step: Step) -> Vec<String> {
    let mut steps = [step];
    wrap(runner, stages, stage, &mut steps);
    let [Step { program, arguments, .. }] = steps;
    [program.display().to_string()].into_iter().chain(arguments).collect()
}

/// Replaces the link to the root module with the directory that the plan used.
pub(super) fn resolve_root(stages: &mut StageSettings, run_dir: &RunDir) -> Result<(), StageError> {
    let report = read_json::<FetchReport>(&run_dir.fetch_report())?.filter(FetchReport::is_complete);
    let missing = || StageError::Permanent("the unit's module is missing; start a new run".to_owned());
    stages.root = report.ok_or_else(missing)?.root;
    Ok(())
}

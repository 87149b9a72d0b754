//! The steps that a Terragrunt unit adds to a run. See [`crate::terragrunt`].

use executor::Step;
use lifecycle::{Stage, StageError};
use source::FetchReport;

use super::{confinement, environment};
use crate::job::Plan;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::{read_json, write_private};
use crate::stage_settings::StageSettings;
use crate::steps::{INSPECT_UNIT, PREPARE_UNIT};
use crate::terragrunt::{InspectRequest, PrepareRequest, WRAPPER};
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
        scratch: run_dir.temporary().join("terragrunt"),
        result,
        engine_version: engine.version.map(|version| format!("{} v{version}", engine.engine.title())),
        engine: engine.program,
        allows_mocks: plan.allows_mock_outputs,
        destroys: plan.arguments.iter().any(|argument| argument == "-destroy"),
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
            confinement: confinement::for_terraform(runner, run_dir, place, &downloads, stages.relocated),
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

/// Replaces the link to the root module with the directory that the plan used.
pub(super) fn resolve_root(stages: &mut StageSettings, run_dir: &RunDir) -> Result<(), StageError> {
    let report = read_json::<FetchReport>(&run_dir.fetch_report())?.filter(FetchReport::is_complete);
    let missing = || StageError::Permanent("the unit's module is missing; start a new run".to_owned());
    stages.root = report.ok_or_else(missing)?.root;
    Ok(())
}

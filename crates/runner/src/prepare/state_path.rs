//! The step that checks where a `local` backend keeps its state.

use executor::Step;
use lifecycle::StageError;
use source_fetch::{DetectedStorage, FetchReport};

use super::confinement;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::read_json;
use crate::stage_settings::StageSettings;
use crate::steps::CHECK_STATE_PATH;
use crate::workdir::Workdir;

/// `None` without isolation, or if the backend is known to be another.
pub(super) fn step(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
) -> Result<Option<Step>, StageError> {
    let report = read_json::<FetchReport>(&run_dir.fetch_report())?.filter(FetchReport::is_complete);
    let is_local = |state| matches!(state, DetectedStorage::ByBackend { kind } if kind == "local");
    if report.is_some_and(|report| !is_local(report.state)) {
        return Ok(None);
    }
    Ok(confinement::for_terraform(runner, run_dir, place, stages).map(|confinement| {
        let own = [place.directory().to_owned(), place.main_directory()];
        let lasting = runner.settings().writable_paths.clone().into_iter().chain(own);
        let arguments = lasting.map(|path| path.display().to_string());
        Step {
            working_dir: Some(stages.root.clone()),
            confinement: Some(confinement),
            environment: Some(stages.environment.clone()),
            skip_if_exists: Some(run_dir.no_backend_marker()),
            ..Step::new(CHECK_STATE_PATH, runner.program())
                .arguments([CHECK_STATE_PATH.to_owned()].into_iter().chain(arguments))
        }
    }))
}

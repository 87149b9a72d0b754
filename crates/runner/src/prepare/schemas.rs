//! Gives `plan`, `show` and `apply` the schema cache. See [`schema_cache`].

use executor::Step;
use lifecycle::{Stage, StageError};
use provider_cache::Sandbox;
use schema_cache::{Purpose, WRAP, Wrapper};

use super::commands::Commands;
use super::{confinement, unit};
use crate::job::JobSpec;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::stage_settings::StageSettings;
use crate::steps::{APPLY, PLAN, SHOW};

/// Where a provider is asked for its schemas, or `None` if the schema cache is off.
pub(super) fn reader(
    runner: &Runner,
    job: &JobSpec,
    run_dir: &RunDir,
    stages: &StageSettings,
) -> Option<Sandbox> {
    job.schema_cache.then(|| Sandbox {
        program: runner.program().to_owned(),
        directory: run_dir.schema_reader(),
        confinement: confinement::for_schema_reader(runner, run_dir, stages),
    })
}

/// Starts the three commands through the wrapper, if a provider has its schemas in the cache. Hooks and other commands get the provider itself.
pub(super) fn wrap(
    runner: &Runner,
    run_dir: &RunDir,
    stages: &StageSettings,
    steps: &mut [Step],
) -> Result<(), StageError> {
    for step in steps {
        let purpose = match step.name.as_str() {
            PLAN => Purpose::Plan {
                pull: unit::command_line(runner, stages, Stage::Plan, Commands { run_dir, stages }.pull()),
                pull_environment: provider_cache::init_environment_file(&run_dir.providers()),
                generated: run_dir.generated(),
            },
            SHOW => Purpose::Show,
            APPLY => Purpose::Apply,
            _ => continue,
        };
        let schemas = provider_cache::schemas_directory(&run_dir.providers());
        let needs = schemas.clone();
        let wrapper = Wrapper { schemas, temporary: run_dir.temporary(), plan: run_dir.plan(), purpose };
        let wrapper =
            serde_json::to_string(&wrapper).map_err(|error| StageError::Permanent(error.to_string()))?;
        let arguments = vec![WRAP.to_owned(), wrapper];
        step.wrapper = Some(executor::Wrapper { needs, program: runner.program().to_owned(), arguments });
    }
    Ok(())
}

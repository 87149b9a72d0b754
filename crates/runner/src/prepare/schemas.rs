//! Gives `plan`, `show` and `apply` the schema cache. See [`schema_cache`].

use executor::Step;
use lifecycle::{Stage, StageError};
use provider_cache::SchemaRequest;
use schema_cache::{Purpose, WRAP, Wrapper};

use super::commands::Commands;
use super::{confinement, unit};
use crate::job::JobSpec;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::stage_settings::StageSettings;
use crate::steps::{APPLY, PLAN, SHOW};
use crate::terraform::Terraform;

/// Whether the engine is known to ask for schemas only at a command's first start of a provider.
fn is_tested(terraform: &Terraform) -> bool {
    terraform.is_tested_since((1, 11))
}

pub(super) fn request(
    runner: &Runner,
    job: &JobSpec,
    run_dir: &RunDir,
    terraform: &Terraform,
) -> Option<SchemaRequest> {
    job.schema_cache.then(|| SchemaRequest {
        is_engine_tested: is_tested(terraform),
        program: runner.program().to_owned(),
        directory: run_dir.schema_reader(),
        confinement: confinement::for_schema_reader(runner, run_dir),
    })
}

/// Starts the three commands through the wrapper. Hooks and other commands get the provider itself.
pub(super) fn wrap(
    runner: &Runner,
    run_dir: &RunDir,
    stages: &StageSettings,
    steps: &mut [Step],
) -> Result<(), StageError> {
    for step in steps.iter_mut().filter(|_| is_tested(&stages.terraform())) {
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
        let schemas = provider_cache::schemas_file(&run_dir.providers());
        let wrapper = Wrapper { schemas, temporary: run_dir.temporary(), plan: run_dir.plan(), purpose };
        let wrapper =
            serde_json::to_string(&wrapper).map_err(|error| StageError::Permanent(error.to_string()))?;
        let program = std::mem::replace(&mut step.program, runner.program().to_owned());
        step.arguments.splice(..0, [WRAP.to_owned(), wrapper, program.display().to_string()]);
    }
    Ok(())
}

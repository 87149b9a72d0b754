//! The step that keeps OpenTofu 1.8 to 1.10 from encrypting a state with another key than its plan had.
//!
//! These versions allow variables in an `encryption` block, but refuse `-var-file` together with a saved plan. Their apply
//! would take a default, or a value from `terraform.tfvars`, and no later run could read the state.

use executor::Step;
use versions::Engine;

use super::subcommand::Subcommand;
use crate::machine::Runner;
use crate::stage_settings::StageSettings;
use crate::steps::CHECK_KEY_VARIABLES;

/// `None` unless the engine is one of these versions. The caller confines the step.
pub(super) fn check(runner: &Runner, stages: &StageSettings, version: &str) -> Option<Step> {
    let engine = stages.terraform().engine;
    let takes_variables = |subcommand: Subcommand| subcommand.takes_variables(engine, version);
    let is_affected =
        engine == Engine::Tofu && takes_variables(Subcommand::Init) && !takes_variables(Subcommand::Apply);
    is_affected.then(|| Step {
        working_dir: Some(stages.root.clone()),
        ..Step::new(CHECK_KEY_VARIABLES, runner.program()).arguments([CHECK_KEY_VARIABLES])
    })
}

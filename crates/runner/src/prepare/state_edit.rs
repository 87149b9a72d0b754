//! The steps that take the place of `plan` and `apply` in a run that [edits the state](crate::state_edit).

use executor::{Stdout, Step};
use lifecycle::state_edit::StateEdit;
use lifecycle::{Stage, StageError};

use super::commands::Commands;
use super::unit;
use crate::machine::Runner;
use crate::state_edit::{HELPER, Purpose, Request};

/// The step that writes the plan file and its JSON.
pub(super) fn preview(
    runner: &Runner,
    commands: &Commands<'_>,
    edit: &StateEdit,
) -> Result<Step, StageError> {
    let Commands { run_dir, stages } = commands;
    let purpose =
        Purpose::Preview { engine: stages.terraform().program, scratch: run_dir.temporary().join(HELPER) };
    Ok(Step {
        name: format!("terraform {} (on a copy)", edit.subcommand()),
        stdout: Stdout::File(run_dir.plan_json()),
        must_write: vec![run_dir.plan()],
        ..helper(runner, commands, edit, Stage::Plan, purpose)?
    })
}

/// The steps that check the state against the plan file, and edit it.
pub(super) fn apply(
    runner: &Runner,
    commands: &Commands<'_>,
    edit: &StateEdit,
) -> Result<Vec<Step>, StageError> {
    Ok(vec![helper(runner, commands, edit, Stage::Apply, Purpose::Check)?, commands.edit_state(edit)])
}

fn helper(
    runner: &Runner,
    commands: &Commands<'_>,
    edit: &StateEdit,
    stage: Stage,
    purpose: Purpose,
) -> Result<Step, StageError> {
    let pull = unit::command_line(runner, commands.stages, stage, commands.pull());
    let request = Request { edit: edit.clone(), pull, plan: commands.run_dir.plan(), purpose };
    let request =
        serde_json::to_string(&request).map_err(|error| StageError::Permanent(error.to_string()))?;
    let step = Step::new(HELPER, runner.program()).arguments([HELPER.to_owned(), request]);
    Ok(Step { working_dir: Some(commands.stages.root.clone()), ..step })
}

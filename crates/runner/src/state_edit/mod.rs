//! The helper steps of a run that edits the state.
//!
//! Its plan runs the engine's own command on a copy of the state, so the engine decides what an address means. The difference
//! becomes the plan's JSON, and the plan file names the state that was copied. Its apply checks that the state is still that
//! one, and runs the command again. Neither needs `terraform plan` to work, which a broken state may prevent.

mod effect;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use lifecycle::state_edit::StateEdit;
use serde::{Deserialize, Serialize};

use self::effect::State;
use crate::state_files::REGULAR_STATE;

/// The hidden subcommand: `state-edit REQUEST`.
pub const HELPER: &str = "state-edit";

/// The helper's argument.
#[derive(Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) edit: StateEdit,
    /// The command line that prints the state.
    pub(crate) pull: Vec<String>,
    pub(crate) plan: PathBuf,
    pub(crate) purpose: Purpose,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Purpose {
    /// Writes the plan file, and prints the plan's JSON.
    Preview { engine: PathBuf, scratch: PathBuf },
    /// Fails if the state has changed since then.
    Check,
}

/// The content of the plan file.
#[derive(PartialEq, Serialize, Deserialize)]
struct Plan {
    edit: StateEdit,
    lineage: String,
    serial: u64,
}

#[derive(Debug, thiserror::Error)]
enum Error {
    /// The engine has printed the reason.
    #[error("the engine failed")]
    Engine,
    #[error("The workspace has no state to edit")]
    NoState,
    #[error("The state has changed since this edit was shown, so nothing was edited. Plan it again")]
    Outdated,
    #[error("This edit would not change the state")]
    NoEffect,
    #[error("Cannot read the state: {0}")]
    Json(#[from] serde_json::Error),
    #[error("Cannot try the edit: {0}")]
    Io(#[from] io::Error),
}

/// Runs the helper in the root module, with the arguments after [`HELPER`].
pub fn run_helper(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let request = serde_json::from_slice(arguments.next().unwrap_or_default().as_encoded_bytes());
    match request.map_err(Error::from).and_then(run) {
        Ok(()) => ExitCode::SUCCESS,
        Err(Error::Engine) => ExitCode::FAILURE,
        Err(error) => {
            let _ = writeln!(io::stderr(), "\nError: {error}\n");
            ExitCode::FAILURE
        }
    }
}

fn run(Request { edit, pull, plan: path, purpose }: Request) -> Result<(), Error> {
    let (program, arguments) = pull.split_first().ok_or(Error::Engine)?;
    let pulled = output(Command::new(program).args(arguments))?;
    if pulled.trim_ascii().is_empty() {
        return Err(Error::NoState);
    }
    let before: State = serde_json::from_slice(&pulled)?;
    let plan = Plan { edit, lineage: before.lineage.clone(), serial: before.serial };
    let Purpose::Preview { engine, scratch } = purpose else {
        let approved: Plan = serde_json::from_slice(&std::fs::read(path)?)?;
        return if approved == plan { Ok(()) } else { Err(Error::Outdated) };
    };
    files::remove_tree(&scratch)?;
    let after = edit_copy(&plan.edit, &pulled, &engine, &scratch);
    files::remove_tree(&scratch)?;
    let effect = effect::between(&before, &after?).ok_or(Error::NoEffect)?;
    std::fs::write(path, serde_json::to_vec(&plan)?)?;
    writeln!(
        io::stderr(),
        "\n{}\n\nOnly the state changes, and no infrastructure.",
        effect.lines.join("\n")
    )?;
    Ok(io::stdout().write_all(effect.json.to_string().as_bytes())?)
}

/// Runs the edit in a directory that has only the state.
fn edit_copy(edit: &StateEdit, state: &[u8], engine: &Path, scratch: &Path) -> Result<State, Error> {
    let copy = scratch.join(REGULAR_STATE);
    std::fs::create_dir_all(scratch)?;
    std::fs::write(&copy, state)?;
    let mut command = Command::new(engine);
    // These select the real state, or its encryption.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"TF_")) {
        command.env_remove(name);
    }
    // Otherwise the engine warns about the machine's own file, which isolation hides.
    command.env("TF_CLI_CONFIG_FILE", "/dev/null");
    output(command.current_dir(scratch).args(edit.subcommand().split(' ')).args(edit.addresses()))?;
    Ok(serde_json::from_slice(&std::fs::read(copy)?)?)
}

fn output(command: &mut Command) -> Result<Vec<u8>, Error> {
    let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
    if output.status.success() { Ok(output.stdout) } else { Err(Error::Engine) }
}

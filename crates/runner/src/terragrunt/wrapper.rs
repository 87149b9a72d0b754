//! Starts the engine or a hook with the unit's variables and options.
//!
//! The wrapper replaces itself with the program, so signals and exit statuses are those of a plain run. It runs inside the
//! isolation, so the unit's variables cannot affect the process that sets that up.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use lifecycle::{Stage, StageError};

use super::commands::{Commands, Environment};
use super::error::exit_code;

/// The hidden subcommand: `in-unit STAGE PROGRAM ARGUMENTS…`.
pub const WRAPPER: &str = "in-unit";

/// Runs the wrapper with the arguments after [`WRAPPER`].
pub fn run_wrapper(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<String> = arguments.map(|argument| argument.to_string_lossy().into_owned()).collect();
    let [stage, program, arguments @ ..] = &arguments[..] else { return ExitCode::FAILURE };
    exit_code(Commands::read().and_then(|commands| {
        let environment = environment(commands, stage == Stage::Apply.as_str(), arguments);
        let error = Command::new(program).args(arguments).envs(environment).exec();
        Err(StageError::file("start", program.as_ref(), &error).into())
    }))
}

/// Options go into `TF_CLI_ARGS_*`, because command lines are public. The engine reads them first, so the workspace's win.
fn environment(commands: Commands, is_applying: bool, arguments: &[String]) -> Environment {
    let words = arguments.iter().take(2).take_while(|argument| !argument.starts_with('-'));
    let command = words.map(|word| word.replace('-', "_")).collect::<Vec<_>>().join("_");
    let variables = commands.plan.variables.clone();
    let additions = match command.as_str() {
        "init" | "get" => commands.init,
        _ if is_applying => commands.apply,
        _ => commands.plan,
    };
    let mut options = Vec::new();
    if ["init", "plan", "apply"].contains(&command.as_str()) {
        options = additions.options;
    }
    // Signalbox passes its own variables wherever this version of the engine accepts any.
    if arguments.iter().any(|argument| argument.starts_with("-var-file=")) {
        options.extend(variables);
    }
    let mut environment = additions.environment;
    if !options.is_empty() {
        let options: Vec<String> = options.iter().map(|option| text::shell_word(option)).collect();
        environment.insert(format!("TF_CLI_ARGS_{command}"), options.join(" "));
    }
    environment
}

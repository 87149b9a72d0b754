//! The step that runs a unit's recorded hooks.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::{env, fs};

use super::commands::Commands;
use super::error::{Error, exit_code, log};
use super::hooks::{Hook, Hooks, Point};

/// The hidden subcommand: `unit-hooks POINT COMMAND ENGINE [OUTPUT]`.
pub const HOOKS: &str = "unit-hooks";

/// Runs the hooks of one point, in the root module. `OUTPUT` is a file with the output of a command that failed.
pub fn run_hooks(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<String> = arguments.map(|argument| argument.to_string_lossy().into_owned()).collect();
    let [point, command, engine, output @ ..] = &arguments[..] else { return ExitCode::FAILURE };
    let Some(point) = Point::parse(point) else { return ExitCode::FAILURE };
    let failure =
        output.first().map(|file| String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned());
    match Commands::read().and_then(|commands| commands.hooks.run(point, command, engine, failure)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => exit_code(Err(error)),
    }
}

impl Hooks {
    /// Returns whether all hooks succeeded. As in Terragrunt, a failure leads on to the after hooks with `run_on_error`, and then
    /// to the error hooks.
    fn run(
        &self,
        point: Point,
        command: &str,
        engine: &str,
        mut failure: Option<String>,
    ) -> Result<bool, Error> {
        let here = env::current_dir()?;
        let work = here.ancestors().nth(self.root.components().count()).ok_or(Error::Outside)?;
        let mut has_succeeded = true;
        for current in Point::ALL {
            let is_due = current == point || failure.is_some() && current != Point::Before;
            let is_command =
                |hook: &&Hook| hook.command == command || (&*hook.command, command) == ("destroy", "apply");
            for hook in self.all.iter().filter(|hook| is_due && hook.point == current).filter(is_command) {
                let matches = |text: &str| {
                    hook.on_errors
                        .iter()
                        .any(|pattern| regex::Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(text)))
                };
                if failure.as_deref().is_some_and(|text| !hook.runs_on_error && !matches(text)) {
                    continue;
                }
                if let Err(problem) = self.execute(hook, work, engine) {
                    let problem = format!("{} \"{}\" failed: {problem}", current.as_str(), hook.name);
                    log(&format!("Error: {problem}"));
                    failure.get_or_insert_default().push_str(&problem);
                    has_succeeded = false;
                }
            }
        }
        Ok(has_succeeded)
    }

    /// An agent may apply the plan under another path than it was made in.
    fn execute(&self, hook: &Hook, work: &Path, engine: &str) -> Result<(), String> {
        let moved = |text: &str| text.replace(&*self.work.to_string_lossy(), &work.to_string_lossy());
        let [program, arguments @ ..] = &hook.execute[..] else { return Err("it has no command".to_owned()) };
        log(&format!("Running {} \"{}\"...", hook.point.as_str(), hook.name));
        let mut command = Command::new(moved(program));
        command.args(arguments.iter().map(|argument| moved(argument)));
        command.envs([
            ("TG_CTX_TF_PATH", engine),
            ("TG_TF_PATH", engine),
            ("TG_CTX_COMMAND", &hook.command),
            ("TG_CTX_HOOK_NAME", &hook.name),
        ]);
        if let Some(directory) = &hook.directory {
            command.current_dir(moved(&directory.to_string_lossy()));
        }
        if hook.is_quiet {
            command.stdout(Stdio::null());
        }
        let status = command.status().map_err(|error| format!("cannot start its program: {error}"))?;
        status.success().then_some(()).ok_or_else(|| status.to_string())
    }
}

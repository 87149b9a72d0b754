//! The helper processes that the daemon starts from its own binary.

use std::ffi::{OsStr, OsString};
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use cli_config::Environment;
use runner::steps::{INIT_WRAPPER, SHOW_WRAPPER};

/// What an executor's steps begin as: an argument, and nothing but the work.
type Part = fn(&Path) -> ExitCode;

/// Runs the part that the arguments name, if they name one.
pub(crate) fn run() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    if arguments.nth(1).is_some_and(|part| part == "confine") {
        return Some(executor::confine(arguments));
    }
    if let [_, part, packages, engine, arguments @ ..] = &std::env::args_os().collect::<Vec<_>>()[..]
        && let Some(environment) = engine_environment(part, Path::new(packages))
    {
        return Some(exec(Path::new(engine), arguments, environment));
    }
    let mut arguments = std::env::args_os();
    if let (Some(part), Some(argument), None) =
        (arguments.nth(1).as_deref().and_then(part), arguments.next(), arguments.next())
    {
        return Some(part(Path::new(&argument)));
    }
    None
}

/// The variables that a wrapper adds. They depend on the installed providers, which are unknown when its step is defined.
fn engine_environment(wrapper: &OsStr, packages: &Path) -> Option<Environment> {
    match wrapper.to_str()? {
        INIT_WRAPPER => Some(providers::init_environment(packages)),
        SHOW_WRAPPER => Some(providers::show_environment(packages)),
        _ => None,
    }
}

/// Replaces this process with the engine, and returns only if that fails. A shell wrapper would drop variables whose names
/// are not identifiers, such as `TF_TOKEN_my-host`.
fn exec(engine: &Path, arguments: &[OsString], environment: Environment) -> ExitCode {
    let error = Command::new(engine).args(arguments).envs(environment).exec();
    let _ = writeln!(io::stderr(), "Error: cannot start {}: {error}", engine.display());
    ExitCode::FAILURE
}

/// The parts that the daemon starts. They come before everything else: they have to be small, and to have no
/// thread and no runtime when they detach or limit themselves.
fn part(name: &OsStr) -> Option<Part> {
    match name.to_str()? {
        "executor" => Some(executor::run),
        "policy-check" => Some(policy::run_check),
        "take-configuration" => Some(source::run_take),
        "install-engine" => Some(toolchain::run_install),
        "install-providers" => Some(providers::run_install),
        "write-variables" => Some(runner::variables::run_write_variables),
        _ => None,
    }
}

//! The helper processes that the daemon starts from its own binary.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use runner::{exports, steps, terragrunt};

/// What an executor's steps begin as: an argument, and nothing but the work.
type Part = fn(&Path) -> ExitCode;

/// Runs the part that the arguments name, if they name one.
pub(crate) fn run() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    let program = PathBuf::from(arguments.next()?);
    if program.ends_with(terragrunt::RECORDER) {
        return Some(terragrunt::run_recorder(&program, arguments));
    }
    match arguments.next()?.to_str()? {
        "confine" => Some(executor::confine(arguments)),
        exports::READ_EXPORTS => Some(exports::run_read_exports(arguments)),
        terragrunt::WRAPPER => Some(terragrunt::run_wrapper(arguments)),
        name => match (part(name)?, arguments.next()?, arguments.next()) {
            (part, argument, None) => Some(part(Path::new(&argument))),
            _ => None,
        },
    }
}

/// The parts that the daemon starts. They come before everything else: they have to be small, and to have no
/// thread and no runtime when they detach or limit themselves.
fn part(name: &str) -> Option<Part> {
    match name {
        steps::PREPARE_UNIT => Some(terragrunt::run_prepare),
        steps::INSPECT_UNIT => Some(terragrunt::run_inspect),
        "executor" => Some(executor::run),
        "policy-check" => Some(policy::run_check),
        "take-configuration" => Some(source::run_take),
        "install-engine" => Some(toolchain::run_install),
        "install-providers" => Some(providers::run_install),
        "write-variables" => Some(runner::variables::run_write_variables),
        _ => None,
    }
}

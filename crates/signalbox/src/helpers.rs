//! The helper processes that the daemon starts from its own binary.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use runner::{
    exports, plan_inputs, replacements, state_edit, state_encryption, state_path, steps, terragrunt,
};

/// The entry point of a helper process that takes one path argument.
type Helper = fn(&Path) -> ExitCode;

/// Runs the helper that the command line names, if any.
pub(crate) fn run() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    let program = PathBuf::from(arguments.next()?);
    if program.ends_with(terragrunt::RECORDER) {
        return Some(terragrunt::run_recorder(&program, arguments));
    }
    match arguments.next()?.to_str()? {
        "confine" => Some(executor::confine(arguments)),
        exports::READ_EXPORTS => Some(exports::run_read_exports(arguments)),
        steps::CHECK_ENCRYPTION => Some(state_encryption::run_check(arguments)),
        steps::CHECK_KEY_VARIABLES => Some(state_encryption::run_key_check()),
        steps::CHECK_STATE_PATH => Some(state_path::run_check(arguments)),
        steps::READ_INPUTS => Some(plan_inputs::run_read(arguments)),
        replacements::CHECK => Some(replacements::run_check(arguments)),
        state_edit::HELPER => Some(state_edit::run_helper(arguments)),
        terragrunt::WRAPPER => Some(terragrunt::run_wrapper(arguments)),
        provider_cache::QUIET_INIT => Some(provider_cache::run_quiet_init(arguments)),
        schema_cache::WRAP => Some(schema_cache::run_wrap(arguments)),
        schema_cache::SERVE => Some(schema_cache::run_serve(arguments)),
        schema_cache::stand_in::COMMAND => Some(schema_cache::stand_in::run(arguments)),
        terragrunt::HOOKS => Some(terragrunt::run_hooks(arguments)),
        name => match (helper(name)?, arguments.next()?, arguments.next()) {
            (part, argument, None) => Some(part(Path::new(&argument))),
            _ => None,
        },
    }
}

/// Looks up a helper by name. Helpers run before any other setup: they must stay small, and have no threads or runtime
/// when they detach or set resource limits.
fn helper(name: &str) -> Option<Helper> {
    match name {
        steps::PREPARE_UNIT => Some(terragrunt::run_prepare),
        steps::INSPECT_UNIT => Some(terragrunt::run_inspect),
        steps::ASSUME_ROLE => Some(terragrunt::run_assume_role),
        steps::MODULES => Some(module_cache::run_install),
        steps::UNLOCK_PROVIDERS => Some(provider_cache::run_unlock),
        steps::REPORT_UPGRADE => Some(provider_cache::run_report_upgrade),
        schema_cache::READ => Some(schema_cache::run_read),
        "executor" => Some(executor::run),
        "policy-check" => Some(policy::run_check),
        "take-configuration" => Some(source_fetch::run_fetch),
        "install-engine" => Some(toolchain::run_install),
        "install-providers" => Some(provider_cache::run_install),
        "write-variables" => Some(runner::variables::run_write_variables),
        _ => None,
    }
}

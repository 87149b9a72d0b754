//! What a run does with the options that a Terragrunt unit adds to a command. Runs decide with it, and `init` predicts.

use crate::cli_args;

/// Options whose effect Signalbox decides itself.
const IGNORED: [&str; 5] = ["auto-approve", "detailed-exitcode", "input", "lock", "out"];
/// Options whose value may be the next argument.
const WITH_VALUE: [&str; 7] =
    ["backend-config", "lock-timeout", "lockfile", "out", "parallelism", "var", "var-file"];

/// One argument of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Argument<'a> {
    /// Not an option.
    Positional,
    /// An option's name without dashes, and its value. That of a plain flag is `true`.
    Option(&'a str, &'a str),
}

/// What becomes of an allowed option.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// It sets a variable.
    Variable,
    /// It names a file of variables.
    VariableFile,
    /// It configures the backend.
    BackendConfig,
    /// It is dropped, and the run says so.
    Ignored,
    /// The engine gets these arguments. There are none for an option that restates a default.
    Passed(Vec<String>),
}

/// Joins each option with its value.
pub fn split(arguments: &[String]) -> impl Iterator<Item = Argument<'_>> {
    let mut arguments = arguments.iter().map(String::as_str);
    std::iter::from_fn(move || {
        let argument = arguments.next()?;
        let Some(option) = argument.strip_prefix("--").or_else(|| argument.strip_prefix('-')) else {
            return Some(Argument::Positional);
        };
        Some(match option.split_once('=') {
            Some((name, value)) => Argument::Option(name, value),
            None if WITH_VALUE.contains(&option) => {
                Argument::Option(option, arguments.next().unwrap_or_default())
            }
            None => Argument::Option(option, "true"),
        })
    })
}

/// Decides on an option of `init`, `plan` or `apply`.
///
/// # Errors
/// The fix, if runs refuse the option.
pub fn effect(command: &str, name: &str, value: &str) -> Result<Effect, &'static str> {
    Ok(match (name, value) {
        ("var", _) => Effect::Variable,
        ("var-file", _) => Effect::VariableFile,
        ("backend-config", _) if command == "init" => Effect::BackendConfig,
        ("input" | "upgrade", "false") | ("lock" | "refresh" | "get" | "backend", "true") => {
            Effect::Passed(Vec::new())
        }
        _ if IGNORED.contains(&name) => Effect::Ignored,
        _ => {
            let parsed = cli_args::parse(&format!("TF_CLI_ARGS_{command}"), &format!("-{name}={value}"));
            Effect::Passed(parsed.map_err(|why| why.fix)?.into_iter().map(|(_, option)| option).collect())
        }
    })
}

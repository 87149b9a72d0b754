//! Environment variables that add options to terraform commands: `TF_CLI_ARGS*` and `TFE_PARALLELISM`.
//!
//! Terraform never sees these variables. Options that cannot change the meaning of a run are passed as arguments. Every
//! other option is refused, with the setting that replaces it.

use crate::option_kinds::{InvalidOption, duration_text, parallelism, timeout};

/// A terraform command that accepts extra options.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    /// `terraform init`.
    Init,
    /// `terraform plan`.
    Plan,
    /// `terraform apply`.
    Apply,
}

use Command::{Apply, Init, Plan};

/// An option of `apply` that every engine which knows it gets anyway, and that the others refuse. It is allowed, and dropped.
pub const SUPPRESS_FORGET_ERRORS: &str = "-suppress-forget-errors";

/// Whether [`parse`] handles this variable.
pub fn is_options_variable(name: &str) -> bool {
    name.starts_with("TF_CLI_ARGS") || name == "TFE_PARALLELISM"
}

/// The arguments that an environment variable adds to each command. Empty for an ordinary variable.
///
/// # Errors
/// [`InvalidOption`] for the first option that is not allowed.
pub fn parse(name: &str, value: &str) -> Result<Vec<(Command, String)>, InvalidOption> {
    let commands: &[Command] = match name {
        _ if !is_options_variable(name) => return Ok(Vec::new()),
        "TFE_PARALLELISM" if value.is_empty() => return Ok(Vec::new()),
        "TFE_PARALLELISM" => return parse("TF_CLI_ARGS", &format!("-parallelism={}", parallelism(value)?)),
        "TF_CLI_ARGS" => &[Init, Plan, Apply],
        "TF_CLI_ARGS_init" => &[Init],
        "TF_CLI_ARGS_plan" => &[Plan],
        "TF_CLI_ARGS_apply" => &[Apply],
        _ => {
            return Err(InvalidOption {
                problem: "only init, plan and apply accept extra options",
                fix: "use TF_CLI_ARGS_init, TF_CLI_ARGS_plan or TF_CLI_ARGS_apply",
            });
        }
    };
    // No allowed option contains a space, so quotes carry no meaning.
    let value = value.replace(['"', '\''], "");
    let mut words = value.split_whitespace();
    let mut arguments = Vec::new();
    while let Some(word) = words.next() {
        let (argument, accepted_by) = option(word, &mut words)?;
        let targets: Vec<_> = commands.iter().filter(|command| accepted_by.contains(command)).collect();
        if targets.is_empty() {
            return Err(InvalidOption {
                problem: "one of its options belongs to another command",
                fix: "move the option to TF_CLI_ARGS",
            });
        }
        if argument != SUPPRESS_FORGET_ERRORS {
            arguments.extend(targets.into_iter().map(|command| (*command, argument.clone())));
        }
    }
    Ok(arguments)
}

/// The canonical form of an allowed option, and the commands that accept it.
fn option<'a>(
    word: &'a str,
    rest: &mut impl Iterator<Item = &'a str>,
) -> Result<(String, &'static [Command]), InvalidOption> {
    let option = word.strip_prefix("--").or_else(|| word.strip_prefix('-')).unwrap_or_default();
    let (name, value) = match option.split_once('=') {
        Some(pair) => pair,
        None if ["parallelism", "lock-timeout", "lockfile"].contains(&option) => {
            (option, rest.next().unwrap_or_default())
        }
        None => (option, "true"),
    };
    Ok(match (name, value) {
        ("parallelism", _) => (format!("-parallelism={}", parallelism(value)?), &[Plan, Apply]),
        ("lock-timeout", _) => {
            (format!("-lock-timeout={}", duration_text(timeout(value)?)), &[Init, Plan, Apply])
        }
        ("no-color", "true") => ("-no-color".to_owned(), &[Init, Plan, Apply]),
        ("input", "false") => ("-input=false".to_owned(), &[Init, Plan, Apply]),
        ("compact-warnings", "true") => ("-compact-warnings".to_owned(), &[Plan, Apply]),
        ("suppress-forget-errors", "true") => (SUPPRESS_FORGET_ERRORS.to_owned(), &[Apply]),
        ("upgrade" | "reconfigure", "true") => (format!("-{name}"), &[Init]),
        ("lockfile", "readonly") => ("-lockfile=readonly".to_owned(), &[Init]),
        _ => {
            return Err(InvalidOption {
                problem: "one of its options is not allowed",
                fix: replacement(name),
            });
        }
    })
}

fn replacement(option: &str) -> &'static str {
    match option {
        "var-file" => "instead of -var-file, use the workspace setting `var_files`",
        "var" => "instead of -var, use the workspace setting `variables`",
        "backend-config" => {
            "instead of -backend-config, use the workspace settings `backend_config` and `backend_config_files`"
        }
        "auto-approve" => "instead of -auto-approve, use the workspace setting `auto_apply`",
        "lock" => {
            "instead of -lock, use the workspace setting `lock_timeout`, or `signalbox state force-unlock`"
        }
        "plugin-dir" => "instead of -plugin-dir, add a filesystem_mirror to the Terraform CLI configuration",
        "destroy" | "target" | "exclude" | "replace" | "refresh" | "minimal-refresh" | "refresh-only" => {
            "set -destroy, -target, -exclude, -replace, -refresh, -minimal-refresh and -refresh-only on the run"
        }
        _ => {
            "use only -parallelism, -lock-timeout, -no-color, -compact-warnings, -input=false, -upgrade, -reconfigure \
             and -lockfile=readonly"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn safe_options_reach_commands_that_accept_them() {
        let both = [(Plan, "-parallelism=3"), (Apply, "-parallelism=3")];
        let table: [(_, _, &[_]); 7] = [
            ("TF_CLI_ARGS", "--parallelism 3", &both),
            ("TFE_PARALLELISM", "3", &both),
            (
                "TF_CLI_ARGS_plan",
                "-lock-timeout='1m' -no-color",
                &[(Plan, "-lock-timeout=60s"), (Plan, "-no-color")],
            ),
            ("TF_CLI_ARGS_init", "-upgrade=true", &[(Init, "-upgrade")]),
            ("TF_CLI_ARGS_apply", " ", &[]),
            ("TF_CLI_ARGS_apply", "-suppress-forget-errors -no-color", &[(Apply, "-no-color")]),
            ("AWS_REGION", "-destroy", &[]),
        ];
        for (name, value, expected) in table {
            let parsed = parse(name, value).unwrap();
            let parsed: Vec<_> = parsed.iter().map(|(command, text)| (*command, text.as_str())).collect();
            assert_eq!(parsed, expected, "{name}={value}");
        }
    }

    #[test]
    fn other_options_are_refused_with_their_replacement() {
        for (name, value, fix) in [
            ("TF_CLI_ARGS_plan", "-no-color -var-file=a", "`var_files`"),
            ("TF_CLI_ARGS_init", "-backend-config=token=hunter2", "`backend_config`"),
            ("TF_CLI_ARGS", "'-destroy'", "on the run"),
            ("TF_CLI_ARGS_plan", "-minimal-refresh", "on the run"),
            ("TF_CLI_ARGS_apply", "-lock=false", "`lock_timeout`"),
            ("TF_CLI_ARGS_apply", "other.tfplan", "use only"),
            ("TF_CLI_ARGS_plan", "-input", "use only"),
            ("TF_CLI_ARGS_plan", "-upgrade", "move the option"),
            ("TF_CLI_ARGS_show", "-no-color", "TF_CLI_ARGS_plan"),
            ("TFE_PARALLELISM", "3 -destroy", "1 to 256"),
        ] {
            let message = parse(name, value).unwrap_err().to_string();
            assert!(message.contains(fix) && !message.contains("hunter2"), "{name}={value}: {message}");
        }
    }
}

//! Predicts what runs refuse in a Terragrunt unit's `extra_arguments` (docs/guides/terragrunt.md). Runs decide on the real values.

use std::collections::BTreeSet;

use hcl_eval::ANY;
use lifecycle::cli_args;
use terragrunt::ExtraArguments;

use crate::notes::{Remark, remark};

/// The options that runs pass on or ignore, besides those that any workspace may set.
const ACCEPTED: [&str; 7] = ["auto-approve", "detailed-exitcode", "input", "lock", "out", "var", "var-file"];
/// The allowed options whose value may be the next argument.
const WITH_VALUE: [&str; 3] = ["lock-timeout", "lockfile", "parallelism"];
/// The options that only restate a default.
const DEFAULTS: [(&str, &str); 4] =
    [("upgrade", "false"), ("refresh", "true"), ("get", "true"), ("backend", "true")];

/// Describes each refusal. What depends on an unknown value is assumed to pass.
pub(crate) fn refusals(blocks: &[ExtraArguments]) -> Vec<Remark> {
    let of = |command: &'static str| {
        blocks.iter().filter(move |block| block.commands.iter().any(|one| one == command))
    };
    let mut found = Vec::new();
    let mut options = BTreeSet::new();
    for command in ["init", "plan", "apply"] {
        for block in of(command) {
            for (name, fix) in block.variables.iter().filter_map(|name| Some((name, refused_variable(name)?)))
            {
                found.push(remark!("runs refuse the variable {name:.40} in `extra_arguments`; {fix}"));
            }
            for (name, fix) in refused_options(command, &block.arguments) {
                if options.insert(name) {
                    found.push(remark!(
                        "runs refuse the option -{name:.40} for `{command}` in `extra_arguments`; {fix}"
                    ));
                }
            }
        }
    }
    let has_unknown = blocks.iter().flat_map(|block| &block.commands).any(|command| command.contains(ANY));
    let planned = BTreeSet::from_iter(of("plan").flat_map(inputs));
    if !has_unknown && of("apply").flat_map(inputs).any(|input| !planned.contains(input)) {
        found.push(
            "runs refuse a variable for `apply` alone in `extra_arguments`; add \"plan\" to its `commands`"
                .into(),
        );
    }
    found
}

/// Returns the fix, if runs refuse this environment variable.
fn refused_variable(name: &str) -> Option<&'static str> {
    match name {
        "TF_INPUT" | "TF_IN_AUTOMATION" => None,
        _ if name.contains(ANY) => None,
        "TF_CLI_CONFIG_FILE" => Some("set it in the workspace's environment"),
        _ if cli_args::is_options_variable(name) => Some("use `arguments` instead"),
        _ => config::forbidden_environment(name),
    }
}

/// The name of each refused option, with the fix.
fn refused_options<'a>(command: &str, arguments: &'a [String]) -> Vec<(&'a str, &'static str)> {
    let refused = arguments.iter().enumerate().filter_map(|(index, argument)| {
        let option = argument.strip_prefix("--").or_else(|| argument.strip_prefix('-'))?;
        let (name, value) = match option.split_once('=') {
            Some(pair) => pair,
            None if WITH_VALUE.contains(&option) => (option, arguments.get(index + 1)?.as_str()),
            None => (option, "true"),
        };
        let is_accepted = ACCEPTED.contains(&name)
            || DEFAULTS.contains(&(name, value))
            || (name, command) == ("backend-config", "init");
        if is_accepted || name.contains(ANY) {
            return None;
        }
        let parse =
            |value: &str| cli_args::parse(&format!("TF_CLI_ARGS_{command}"), &format!("-{name}={value}"));
        let refusal = if value.contains(ANY) {
            // Any allowed option takes one of these.
            let examples = ["1", "1s", "true", "false", "readonly"];
            let may_pass = DEFAULTS.iter().any(|(known, _)| *known == name)
                || examples.iter().any(|one| parse(one).is_ok());
            parse("true").err().filter(|_| !may_pass)
        } else {
            parse(value).err()
        };
        Some((name, refusal?.fix))
    });
    refused.collect()
}

/// The arguments and environment variables of a block that set input variables.
fn inputs(block: &ExtraArguments) -> impl Iterator<Item = &String> {
    let options = block
        .arguments
        .iter()
        .filter(|one| one.trim_start_matches('-').starts_with("var") && one.starts_with('-'));
    options.chain(block.variables.iter().filter(|name| name.starts_with("TF_VAR_")))
}

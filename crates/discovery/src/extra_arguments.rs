//! Predicts what runs refuse in a Terragrunt unit's `extra_arguments` (docs/guides/terragrunt.md). Runs decide on the real values.

use std::collections::BTreeSet;

use hcl_eval::ANY;
use lifecycle::cli_args;
use lifecycle::extra_arguments::{self, Argument};
use terragrunt::ExtraArguments;

use crate::notes::{Remark, remark};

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
    let refused = extra_arguments::split(arguments).filter_map(|argument| {
        let Argument::Option(name, value) = argument else { return None };
        let refusal = |value: &str| extra_arguments::effect(command, name, value).err();
        // Any allowed option takes one of these.
        let examples = ["1", "1s", "true", "false", "readonly"];
        let may_pass =
            name.contains(ANY) || value.contains(ANY) && examples.iter().any(|one| refusal(one).is_none());
        Some((name, refusal(value).filter(|_| !may_pass)?))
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

//! The allow-list of a daemon's or an agent's environment variables that runs receive.

use std::path::Path;

use lifecycle::cli_args::is_options_variable;

use super::settings::forbidden_environment;
use crate::context::Context;
use crate::decode::List;
use crate::fields::Fields;
use crate::text::{FromText, ValueError};

/// Signalbox acts on these before a stage starts, so only the workspace's settings can change them.
const MANAGED: [&str; 6] = [
    "SSH_AUTH_SOCK",
    "TERRAFORM_CONFIG",
    "TF_CLI_CONFIG_FILE",
    "TF_PLUGIN_CACHE_DIR",
    "TF_PLUGIN_CACHE_MAY_BREAK_DEPENDENCY_LOCK_FILE",
    "TF_REATTACH_PROVIDERS",
];

/// Returns the reason why `pass_env` and hooks cannot set this variable, or `None` if they can.
pub fn reserved_environment(name: &str) -> Option<&'static str> {
    if name.starts_with("SIGNALBOX_") {
        return Some("names that start with SIGNALBOX_ are reserved");
    }
    if is_options_variable(name) || MANAGED.contains(&name) {
        return Some("set it in the workspace's `environment` instead");
    }
    forbidden_environment(name)
}

/// Validates an entry of the allow-list.
///
/// # Errors
/// Returns a help message if the pattern is malformed or reserved.
pub fn check_pass_env(pattern: &str) -> Result<(), &'static str> {
    let is_valid = pattern.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && pattern.chars().all(|c| c.is_ascii_alphanumeric() || "_*".contains(c));
    if !is_valid {
        return Err("write one name without a value, or a pattern with a fixed start, such as AWS_*");
    }
    reserved_environment(pattern).map_or(Ok(()), Err)
}

struct Pattern(String);

impl FromText for Pattern {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        check_pass_env(text)
            .map(|()| Self(text.to_owned()))
            .map_err(|fix| ValueError::new("it cannot be passed to runs", fix))
    }
}

pub(super) fn pass_env(fields: &Fields<'_>, context: &mut Context<'_>) -> Vec<String> {
    let patterns = fields.optional("pass_env", context).into_iter().flat_map(|List(patterns)| patterns);
    patterns.map(|(Pattern(pattern), _)| pattern).collect()
}

//! Warns in a plan's log of a `-replace` that matches nothing. The engine ignores such an address silently.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Write as _};
use std::process::ExitCode;

use serde::Deserialize;

/// The hidden subcommand: `check-replacements PLAN_JSON ADDRESS…`.
pub const CHECK: &str = "check-replacements";

#[derive(Deserialize)]
struct Plan {
    #[serde(default)]
    resource_changes: Vec<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    address: String,
    change: Change,
}

#[derive(Deserialize)]
struct Change {
    actions: Vec<String>,
}

/// Runs the check with the arguments after [`CHECK`].
pub fn run_check(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let file = arguments.next().and_then(|path| File::open(path).ok());
    let Some(plan) = file.and_then(|file| serde_json::from_reader::<_, Plan>(BufReader::new(file)).ok())
    else {
        return ExitCode::FAILURE;
    };
    for warning in arguments.filter_map(|address| warning(&plan, &address.to_string_lossy())) {
        let _ = writeln!(io::stderr(), "\n{warning}\n");
    }
    ExitCode::SUCCESS
}

/// Formatted like the engine's warnings, so that a review lists it with them.
fn warning(plan: &Plan, address: &str) -> Option<String> {
    let is_replaced = |one: &Resource| {
        one.address.split_whitespace().collect::<String>() == address.split_whitespace().collect::<String>()
            && one.change.actions.iter().any(|action| action == "create" || action == "delete")
    };
    if plan.resource_changes.iter().any(is_replaced) {
        return None;
    }
    let others =
        plan.resource_changes.iter().map(|one| one.address.as_str()).filter(|other| *other != address);
    let near = text::nearest(address, others).map(|near| format!("; did you mean {}?", text::escaped(near)));
    Some(format!(
        "Warning: {} is not replaced{}\n\nThe plan has no resource instance with this address.",
        text::escaped(address),
        near.unwrap_or_default()
    ))
}

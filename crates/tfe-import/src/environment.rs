//! Translates and checks the environment variables that mean something else in Signalbox, without I/O.

use std::collections::BTreeMap;

use lifecycle::cli_args;
use lifecycle::identity::{Phase, wanted};
use serde_json::json;

use crate::document::Resource;
use crate::settings::{Scope, readable_value, scope};
use crate::snapshot::{List, Object, Snapshot};

/// The variables of one category that a workspace's runs get in the source, by key.
pub(crate) fn effective<'a>(
    sets: &'a [Object],
    workspace: &'a Object,
    category: &str,
) -> BTreeMap<&'a str, &'a Resource> {
    let width = |set: &Object| {
        Some(match scope(set, workspace)? {
            Scope::Workspace => 1,
            Scope::Project => 2,
            Scope::Global => 3,
        })
    };
    // The narrowest set wins, except among priority sets. Ties go to the name that sorts first.
    let rank = |set| Some(width(set)? * if set.flag("priority") { 1 } else { -1 });
    let mut layers = vec![(0, "", workspace.items(List::VARIABLES))];
    layers
        .extend(sets.iter().filter_map(|set| Some((rank(set)?, set.name(), set.items(List::SET_VARIABLES)))));
    layers.sort_by_key(|&(rank, name, _)| (rank, std::cmp::Reverse(name)));
    let variables = layers.into_iter().flat_map(|(.., variables)| variables);
    variables.filter(|one| one.text("category") == category).map(|one| (one.text("key"), one)).collect()
}

/// Splits a `TF_CLI_ARGS*` variable into its `-var-file` paths and its other options. `None` if it has no such path.
fn split_var_files(variable: &Resource) -> Option<(Vec<String>, String)> {
    if variable.text("category") != "env" || !variable.text("key").starts_with("TF_CLI_ARGS") {
        return None;
    }
    let (mut files, mut others) = (Vec::new(), Vec::new());
    let mut words = shlex::split(readable_value(variable)?)?.into_iter();
    while let Some(word) = words.next() {
        match word.strip_prefix("--var-file").or_else(|| word.strip_prefix("-var-file")) {
            Some("") => files.push(words.next()?),
            Some(path) => files.push(path.strip_prefix('=')?.to_owned()),
            None if word.contains(char::is_whitespace) => others.push(text::shell_word(&word)),
            None => others.push(word),
        }
    }
    (!files.is_empty()).then(|| (files, others.join(" ")))
}

/// Turns `-var-file` options into the `var-files` attribute of the workspaces that they reach.
pub(crate) fn extract_var_files(source: &mut Snapshot) {
    for workspace in &mut source.workspaces {
        let variables = effective(&source.sets, workspace, "env");
        // Terraform puts the options of a command before the general ones.
        let split = ["TF_CLI_ARGS_plan", "TF_CLI_ARGS"].map(|key| split_var_files(variables.get(key)?));
        let files: Vec<String> = split.into_iter().flatten().flat_map(|(files, _)| files).collect();
        if !files.is_empty() {
            workspace.attributes["var-files"] = json!(files);
        }
    }
    let of_workspaces = source.workspaces.iter_mut().filter_map(|one| one.items_mut(List::VARIABLES));
    let of_sets = source.sets.iter_mut().filter_map(|set| set.items_mut(List::SET_VARIABLES));
    for variables in of_workspaces.chain(of_sets) {
        variables.retain_mut(|variable| {
            let Some((_, others)) = split_var_files(variable) else { return true };
            // An empty variable still overrides that of a set. No run has a command such as `import`.
            let is_needed = !others.is_empty() || cli_args::parse(variable.text("key"), "").is_ok();
            variable.attributes["value"] = json!(others);
            is_needed
        });
    }
}

/// Why Signalbox would refuse to store the variable.
pub(crate) fn refusal(variable: &Resource) -> Option<String> {
    if variable.text("category") != "env" {
        return None;
    }
    let (key, value) = (variable.text("key"), readable_value(variable).unwrap_or_default());
    let invalid = || cli_args::parse(key, value).err().map(|why| why.to_string());
    config::forbidden_environment(key).map(str::to_owned).or_else(invalid)
}

/// Why every run would fail to get its dynamic credentials.
pub(crate) fn credentials_problem(sets: &[Object], workspace: &Object) -> Option<String> {
    // A secret counts as set, and as switched on.
    let value = |variable| readable_value(variable).unwrap_or("true").to_owned();
    let variables = effective(sets, workspace, "env");
    let environment =
        variables.into_iter().map(|(key, variable)| (key.to_owned(), value(variable))).collect();
    [Phase::Plan, Phase::Apply].into_iter().find_map(|phase| wanted(&environment, phase).err())
}

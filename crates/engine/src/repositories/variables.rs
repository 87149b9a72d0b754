//! The values that a workspace's Terraform variables may get from outside its repository. They decide which files it reads.

use std::collections::BTreeSet;

use config::{Config, WorkspaceConfig};
use lifecycle::id::VariableSetId;
use serde_json::{Map, Value};
use store::{Store, Variable, VariableCategory};

const PREFIX: &str = "TF_VAR_";

/// The variables that any variable set gives a value, also one of the API, and those that a team has set in any workspace.
pub(super) async fn of_sets(store: &Store, config: &Config) -> Result<BTreeSet<String>, store::Error> {
    let mut stored = store.readable_objects::<Variable>().await?;
    stored.retain(|one| one.data.project.is_some() || one.parent.parse::<VariableSetId>().is_ok());
    let stored = stored.iter().filter_map(|one| match one.data.category {
        VariableCategory::Terraform => Some(one.data.key.as_str()),
        _ => one.data.key.strip_prefix(PREFIX),
    });
    // The store may not have these yet.
    let of_file = config.variable_sets.values().flat_map(|set| {
        let environment = from_environment(set.environment.keys().chain(set.sensitive_environment.keys()));
        set.variables.keys().chain(set.sensitive_variables.keys()).map(String::as_str).chain(environment)
    });
    Ok(stored.chain(of_file).map(str::to_owned).collect())
}

/// The values by name, with null for an unknown one. `None` if a unit's inputs, a hook or a machine may set any variable.
pub(super) fn of_block(
    config: &Config,
    block: &WorkspaceConfig,
    of_sets: &BTreeSet<String>,
) -> Option<Map<String, Value>> {
    let passes_variables =
        |pattern: &String| pattern.starts_with(PREFIX) || text::matches_wildcard(pattern, PREFIX);
    let may_be_passed = block.agent_pool.is_some() || config.server.pass_env.iter().any(passes_variables);
    if block.command_options.terragrunt || !block.hooks.is_empty() || may_be_passed {
        return None;
    }
    let weaker = block.vcs.iter().filter_map(|vcs| vcs.pull_requests.as_ref()?.environment.as_ref());
    let weaker = weaker.flat_map(|(plain, sensitive)| plain.keys().chain(sensitive.keys()));
    let environment = block.environment.keys().chain(block.sensitive_environment.keys()).chain(weaker);
    let unknown = of_sets.iter().chain(block.sensitive_variables.keys()).map(String::as_str);
    let unknown = Map::from_iter(
        unknown.chain(from_environment(environment)).map(|name| (name.to_owned(), Value::Null)),
    );
    Some(unknown.into_iter().chain(block.variables.clone()).collect())
}

fn from_environment<'a>(names: impl Iterator<Item = &'a String>) -> impl Iterator<Item = &'a str> {
    names.filter_map(|name| name.strip_prefix(PREFIX))
}

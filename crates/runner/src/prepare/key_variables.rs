//! Gives `apply` the variables of its encryption keys in OpenTofu 1.8 to 1.10.
//!
//! These versions need the values before they can read the saved plan, but refuse `-var-file` together with one.

use executor::Step;
use lifecycle::StageError;
use serde_json::{Map, Value};
use versions::Engine;

use super::commands::Commands;
use super::subcommand::Subcommand;
use crate::run_files::read_json;

/// Longer values are no settings of a key, and could exceed the size of an environment.
const MAX_VALUE_BYTES: usize = 4096;

/// Adds the workspace's variables to the environment of the step `apply`, if this version needs them there.
pub(super) fn provide(commands: &Commands<'_>, version: &str, mut apply: Step) -> Result<Step, StageError> {
    let Commands { run_dir, stages } = commands;
    let engine = stages.terraform().engine;
    let takes_variables = |subcommand: Subcommand| subcommand.takes_variables(engine, version);
    if engine == Engine::Tofu && takes_variables(Subcommand::Init) && !takes_variables(Subcommand::Apply) {
        let values: Map<String, Value> = read_json(&run_dir.variables())?.unwrap_or_default();
        let environment = apply.environment.get_or_insert_with(|| stages.environment.clone());
        environment.extend(values.into_iter().filter_map(|(name, value)| variable(&name, value)));
    }
    Ok(apply)
}

fn variable(name: &str, value: Value) -> Option<(String, String)> {
    let text = match value {
        Value::String(text) => text,
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::Null | Value::Array(_) | Value::Object(_) => return None,
    };
    let fits = text.len() <= MAX_VALUE_BYTES && !text.contains('\0') && !name.contains(['\0', '=']);
    fits.then(|| (format!("TF_VAR_{name}"), text))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_values_that_fit_into_an_environment_are_passed() {
        let text = |value| variable("key", value).map(|(_, text)| text);
        assert_eq!(text(json!("a \"phrase\"")).as_deref(), Some("a \"phrase\""));
        assert_eq!(text(json!(32)).as_deref(), Some("32"));
        for value in [json!(null), json!(["a"]), json!("a\0"), json!("a".repeat(MAX_VALUE_BYTES + 1))] {
            assert_eq!(text(value), None);
        }
    }
}

//! The inputs that decide where a unit's state is.

use hcl_eval::Value;

use crate::evaluate::Overrides;
use crate::files::Files;
use crate::path::ROOT;
use crate::read::evaluate;
use crate::summary::generated_code;
use crate::unit::Input;

/// The arguments of backends that locate a state.
const LOCATING: [&str; 12] = [
    "address",
    "bucket",
    "container_name",
    "key",
    "namespace",
    "path",
    "prefix",
    "schema_name",
    "secret_suffix",
    "storage_account_name",
    "table_name",
    "workspace_key_prefix",
];
/// Each input costs one more evaluation.
const MAX_INPUTS: usize = 32;

/// Returns the inputs whose values can select another state for the unit in a directory.
pub fn state_inputs(files: &dyn Files, directory: &str) -> Vec<Input> {
    let with = |unknown: &[Input]| evaluate(files, directory, Overrides::None, Some(unknown));
    let Some(example) = with(&[]) else { return Vec::new() };
    let usual = location(&example.configuration);
    let moves = |input: &Input| {
        with(std::slice::from_ref(input)).is_some_and(|other| location(&other.configuration) != usual)
    };
    let mut inputs: Vec<_> = example.inputs.into_iter().take(MAX_INPUTS).filter(moves).collect();
    // The last name of the repository's absolute path can also be taken with `split` or `regex`.
    let has_root = |(name, value): &(&str, Value)| *name != "path" && value.pattern().contains(&ROOT[1..]);
    if usual.iter().any(has_root) && !inputs.contains(&Input::CloneName) {
        inputs.push(Input::CloneName);
    }
    inputs
}

/// The locating arguments in `remote_state`, generated backend blocks and `-backend-config` options.
fn location(configuration: &Value) -> Vec<(&'static str, Value)> {
    let config = configuration.setting("remote_state").setting("config");
    let code = generated_code(configuration).filter(|code| code.contains("backend \""));
    let mut assignments: Vec<String> =
        code.flat_map(|code| code.lines().map(str::to_owned).collect::<Vec<_>>()).collect();
    for (_, block) in configuration.setting("terraform").setting("extra_arguments").entries() {
        let words = block.setting("arguments").possible_items().into_iter().flat_map(|word| word.choices());
        assignments.extend(words.filter_map(|word| Some(word.strip_prefix("-backend-config=")?.to_owned())));
    }
    let assigned = assignments.iter().filter_map(|line| {
        let (name, value) = line.split_once('=')?;
        Some((*LOCATING.iter().find(|known| **known == name.trim())?, Value::text(value)))
    });
    LOCATING.iter().map(|name| (*name, config.setting(name).clone())).chain(assigned).collect()
}

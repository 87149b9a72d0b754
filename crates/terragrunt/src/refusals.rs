//! The settings of a unit that can make runs fail, and `exclude`.

use hcl_eval::Value;

use crate::unit::ExtraArguments;

/// The attributes that Terragrunt 1.0 no longer has, with their replacements.
const REMOVED: [(&str, &str); 4] = [
    ("skip", "exclude"),
    ("retryable_errors", "errors"),
    ("retry_max_attempts", "errors"),
    ("retry_sleep_interval_sec", "errors"),
];

pub(crate) fn refused(configuration: &Value) -> Vec<String> {
    let is_set = |name| *configuration.setting(name) != Value::Null;
    let ignored = configuration.setting("errors").setting("ignore").entries();
    let ignored = ignored.map(|(label, _)| {
        format!("runs refuse Terragrunt's `errors {{ ignore {} }}`", hcl_reader::quoted(label))
    });
    let removed = REMOVED.into_iter().filter(|(name, _)| is_set(name));
    let removed =
        removed.map(|(name, block)| format!("Terragrunt 1.0 rejects `{name}`; use the `{block}` block"));
    let engine = is_set("engine").then(|| "runs refuse Terragrunt's `engine`".to_owned());
    ignored.chain(engine).chain(removed).collect()
}

pub(crate) fn extra_arguments(configuration: &Value) -> Vec<ExtraArguments> {
    let read = |(_, block): (_, &Value)| {
        let texts =
            |name| block.setting(name).possible_items().into_iter().map(|item| item.pattern().to_string());
        let files = texts("required_var_files").map(|file| format!("-var-file={file}"));
        let variables = block.setting("env_vars").possible_entries();
        ExtraArguments {
            commands: texts("commands").collect(),
            arguments: texts("arguments").chain(files).collect(),
            variables: variables.iter().map(|(name, _)| name.pattern().to_string()).collect(),
        }
    };
    configuration.setting("terraform").setting("extra_arguments").entries().map(read).collect()
}

pub(crate) fn excluded_actions(configuration: &Value) -> Vec<String> {
    let exclude = configuration.setting("exclude");
    let actions =
        exclude.setting("actions").as_list().filter(|_| exclude.setting("if").as_bool() == Some(true));
    actions.into_iter().flatten().filter_map(|action| Some(action.known_text()?.to_string())).collect()
}

/// Whether the `actions` of an `exclude` block cover a command other than `output`.
pub fn excludes(actions: &[String], command: &str) -> bool {
    actions.iter().any(|action| {
        action == "all" || action == "all_except_output" || action.eq_ignore_ascii_case(command)
    })
}

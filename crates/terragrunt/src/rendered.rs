//! Predicts the parts of `terragrunt render --json` that a run checks, which saves one start of Terragrunt.

use hcl_eval::Value;
use serde_json::{Value as Json, json};

/// Settings that only Terragrunt's own evaluation may decide on.
const DYNAMIC: [&str; 5] = ["iam_role", "errors", "engine", "exclude", "skip"];

/// `None` if the unit has hooks or one of [`DYNAMIC`], or a relevant value is unknown.
pub(crate) fn predict(configuration: &Value) -> Option<Json> {
    let terraform = configuration.setting("terraform");
    let hooks = ["before_hook", "after_hook", "error_hook"].map(|kind| terraform.setting(kind));
    if DYNAMIC
        .map(|name| configuration.setting(name))
        .iter()
        .chain(&hooks)
        .any(|value| **value != Value::Null)
    {
        return None;
    }
    let known = |value: &Value| value.is_known().then(|| value.to_json());
    let blocks = |blocks: &Value, names: &[&str]| -> Option<Json> {
        matches!(blocks, Value::Null | Value::Map(..)).then_some(())?;
        let select = |block: &Value| {
            names.iter().map(|name| Some((*name, known(block.setting(name))?))).collect::<Option<Json>>()
        };
        blocks.entries().map(|(label, block)| Some((label.to_string(), select(block)?))).collect()
    };
    Some(json!({
        "terraform": { "extra_arguments": blocks(terraform.setting("extra_arguments"), &["commands"])? },
        "dependency": blocks(configuration.setting("dependency"), &["config_path", "mock_outputs", "skip_outputs"])?,
        "prevent_destroy": known(configuration.setting("prevent_destroy"))?,
        "download_dir": known(configuration.setting("download_dir"))?,
        "terraform_binary": known(configuration.setting("terraform_binary"))?,
    }))
    // The repository's absolute path is only a placeholder here.
    .filter(|json| !json.to_string().contains("\\u0002"))
}

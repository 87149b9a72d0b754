//! The settings of a unit that runs may refuse. The runner decides, from the values that Terragrunt computes.

use hcl_eval::Value;

pub(crate) fn refused(configuration: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for kind in ["before_hook", "after_hook", "error_hook"] {
        for (label, hook) in configuration.setting("terraform").setting(kind).entries() {
            let commands: &[&str] =
                if kind == "before_hook" { &["apply"] } else { &["init", "plan", "apply"] };
            if may_list(hook.setting("commands"), commands) {
                found.push(format!("{kind} {}", hcl_reader::quoted(label)));
            }
        }
    }
    for (label, _) in configuration.setting("errors").setting("ignore").entries() {
        found.push(format!("errors {{ ignore {} }}", hcl_reader::quoted(label)));
    }
    let exclude = configuration.setting("exclude");
    if exclude.setting("if").as_bool() != Some(false)
        && may_list(exclude.setting("actions"), &["all", "all_except_output", "plan", "apply"])
    {
        found.push("exclude".to_owned());
    }
    for name in ["iam_role", "engine"] {
        let value = configuration.setting(name);
        if *value != Value::Null && !value.pattern().is_empty() {
            found.push(name.to_owned());
        }
    }
    found
}

fn may_list(list: &Value, names: &[&str]) -> bool {
    list.possible_items().iter().any(|item| item.known_text().is_none_or(|text| names.contains(&&*text)))
}

//! The settings of a unit that runs refuse.

use crate::value::Value;

pub(crate) fn refused(configuration: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for kind in ["before_hook", "after_hook", "error_hook"] {
        for (label, hook) in configuration.setting("terraform").setting(kind).entries() {
            let commands = hook.setting("commands").possible_items();
            let may_run_for = |name: &str| {
                commands.iter().any(|command| command.known_text().is_none_or(|it| &*it == name))
            };
            let is_refused = match kind {
                "before_hook" => may_run_for("apply"),
                "after_hook" => may_run_for("apply") || may_run_for("plan"),
                _ => true,
            };
            if is_refused && hook.setting("if").as_bool() != Some(false) {
                found.push(format!("{kind} {}", hcl_reader::quoted(label)));
            }
        }
    }
    for (label, _) in configuration.setting("errors").setting("ignore").entries() {
        found.push(format!("errors {{ ignore {} }}", hcl_reader::quoted(label)));
    }
    for name in ["iam_role", "exclude", "engine"] {
        let value = configuration.setting(name);
        if *value != Value::Null && !value.pattern().is_empty() {
            found.push(name.to_owned());
        }
    }
    found
}

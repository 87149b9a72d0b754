//! Gives a check the variables of the applied plan.

use lifecycle::RunVariable;
use review::Json;
use store::Settings;

use engine::PlanVariables;

/// Returns the values that must be passed as HCL, because the settings would round their numbers.
///
/// The workspace's sensitive variables keep their current values, because credentials are rotated without an apply.
pub(super) fn restore(
    PlanVariables { planned, declared }: PlanVariables,
    settings: &mut Settings,
) -> Vec<RunVariable> {
    let mut exact = Vec::new();
    for (name, variable) in planned {
        if settings.sensitive_variables.contains_key(&name)
            || settings.sensitive_environment.contains_key(&format!("TF_VAR_{name}"))
        {
            continue;
        }
        let value = variable.member("value");
        if would_be_rounded(value) {
            settings.fixed_variables.remove(&name);
            exact.push(RunVariable { key: name.clone(), value: as_hcl(value) });
        }
        settings.variables.remove(&name);
        let is_sensitive =
            declared.get(&name).is_some_and(|declaration| declaration.member("sensitive").is_true());
        let values = if is_sensitive { &mut settings.sensitive_variables } else { &mut settings.variables };
        values.insert(name, serde_json::from_str(&value.to_string()).unwrap_or_default());
    }
    exact
}

fn would_be_rounded(value: &Json) -> bool {
    match value {
        Json::Number(digits) => hcl_reader::literal(digits, digits.len()).is_err(),
        Json::List(items) => items.iter().any(would_be_rounded),
        Json::Object(members) => members.values().any(would_be_rounded),
        Json::Null | Json::Bool(_) | Json::Text(_) | Json::Opaque(_) => false,
    }
}

fn as_hcl(value: &Json) -> String {
    match value {
        Json::Text(text) => hcl_reader::quoted(text),
        Json::List(items) => format!("[{}]", items.iter().map(as_hcl).collect::<Vec<_>>().join(", ")),
        Json::Object(members) => {
            let members =
                members.iter().map(|(key, value)| format!("{} = {}", hcl_reader::quoted(key), as_hcl(value)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
        }
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::Opaque(_) => value.to_string(),
    }
}

//! The data files of a set, merged as `opa eval --bundle` merges them.

use regorus::Value;

use super::{
    kind::kind,
    value::{from_json, show, with_value_at},
    yaml::from_yaml,
};
use crate::Diagnostic;

/// Whether OPA loads a file of this name as data.
pub(super) fn is_data_file(name: &str) -> bool {
    matches!(name.rsplit('/').next(), Some("data.json" | "data.yaml" | "data.yml"))
}

/// Adds a data file to `data`, under the names of its directories. `path` is relative to the set.
pub(super) fn add(data: &mut Value, name: &str, path: &str, text: &str) -> Result<(), Diagnostic> {
    let diagnostic = |message: String| Diagnostic::of_file(name, message);
    let value = match name.ends_with(".json") {
        true => from_json(text).map_err(|error| diagnostic(format!("is not valid JSON: {error}")))?,
        false => from_yaml(text).map_err(|error| diagnostic(format!("is not valid YAML: {error}")))?,
    };
    let directory =
        path.rsplit_once('/').map_or("", |(directory, _)| directory).trim_start_matches(['.', '/']);
    let keys: Vec<Value> = directory.split('/').filter(|key| !key.is_empty()).map(Value::from).collect();
    if keys.is_empty() && value.as_object().is_err() {
        return Err(diagnostic(format!(
            "contains {}, but the data at the root of a set must be an object",
            kind(&value)
        ))
        .help("put the value under a key, or move the file into a directory"));
    }
    merge(data, &with_value_at(&Value::Null, &keys, value)).map_err(|path| {
        diagnostic(format!("defines data{path}, which another data file also defines"))
            .help("remove one of the two")
    })
}

/// Merges objects recursively. Fails with the path of a value that both sides define.
fn merge(data: &mut Value, added: &Value) -> Result<(), String> {
    let (Ok(fields), Ok(added)) = (data.as_object_mut(), added.as_object()) else {
        return Err(String::new());
    };
    for (key, value) in added.iter() {
        match fields.get_mut(key) {
            Some(known) => merge(known, value).map_err(|path| format!(".{}{path}", show(key)))?,
            None => drop(fields.insert(key.clone(), value.clone())),
        }
    }
    Ok(())
}

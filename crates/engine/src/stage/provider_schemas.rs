//! Trims provider schemas, which can be tens of megabytes, to the types that a plan uses.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufReader;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use lifecycle::StageError;
use runner::run_files::open_required;

/// The resources in `terraform show -json` of a plan.
#[derive(Deserialize)]
struct Plan {
    #[serde(default)]
    resource_changes: Vec<Resource>,
    #[serde(default)]
    resource_drift: Vec<Resource>,
    #[serde(default)]
    deferred_changes: Vec<Deferred>,
    /// Invocations of provider actions.
    #[serde(default)]
    action_invocations: Vec<Resource>,
}

#[derive(Deserialize)]
struct Deferred {
    resource_change: Option<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    #[serde(rename = "type")]
    kind: String,
    provider_name: String,
}

/// The output of `terraform providers schema -json`.
#[derive(Deserialize)]
struct Schemas {
    #[serde(default)]
    provider_schemas: BTreeMap<String, Provider>,
}

type SchemasByType = BTreeMap<String, Box<RawValue>>;

#[derive(Serialize, Deserialize)]
struct Provider {
    #[serde(default)]
    resource_schemas: SchemasByType,
    #[serde(default)]
    data_source_schemas: SchemasByType,
    #[serde(default, skip_serializing_if = "SchemasByType::is_empty")]
    action_schemas: SchemasByType,
}

/// Reads the `provider_schemas` object from `schemas`, retaining only the types in `plan`.
pub(super) fn of_plan(plan: &[u8], schemas: &Path) -> Result<Vec<u8>, StageError> {
    let unreadable =
        |error: serde_json::Error| StageError::Permanent(format!("{}: {error}", schemas.display()));
    let plan: Plan =
        serde_json::from_slice(plan).map_err(|error| StageError::Permanent(error.to_string()))?;
    let all: Schemas =
        serde_json::from_reader(BufReader::new(open_required(schemas)?)).map_err(unreadable)?;
    serde_json::to_vec(&needed(&plan, all)).map_err(unreadable)
}

fn needed(plan: &Plan, all: Schemas) -> BTreeMap<String, Provider> {
    let deferred = plan.deferred_changes.iter().filter_map(|deferred| deferred.resource_change.as_ref());
    let resources = plan.resource_changes.iter().chain(&plan.resource_drift).chain(deferred);
    let resources = resources.chain(&plan.action_invocations);
    let used: BTreeSet<(&str, &str)> =
        resources.map(|resource| (resource.provider_name.as_str(), resource.kind.as_str())).collect();
    let mut needed = all.provider_schemas;
    needed.retain(|name, provider| {
        let Provider { resource_schemas, data_source_schemas, action_schemas } = provider;
        for schemas in [resource_schemas, data_source_schemas, action_schemas] {
            schemas.retain(|kind, _| used.contains(&(name, kind)));
        }
        used.iter().any(|(provider, _)| provider == name)
    });
    needed
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unused_schemas_are_dropped() {
        let plan = json!({
            "resource_changes": [{ "type": "a_one", "provider_name": "a", "change": {} }],
            "resource_drift": [{ "type": "a_two", "provider_name": "a" }],
            "action_invocations": [{ "type": "d_call", "provider_name": "d" }],
            "deferred_changes": [{ "resource_change": { "type": "b_one", "provider_name": "b" } }],
        });
        let kinds = |names: &[&str]| -> BTreeMap<String, serde_json::Value> {
            names.iter().map(|name| ((*name).to_owned(), json!({ "version": 0 }))).collect()
        };
        let all = json!({ "format_version": "1.0", "provider_schemas": {
            "a": { "provider": {}, "resource_schemas": kinds(&["a_one", "a_two", "a_three"]), "data_source_schemas": kinds(&["a_one"]) },
            "b": { "resource_schemas": kinds(&["b_one"]) },
            "c": { "resource_schemas": kinds(&["a_one"]) },
            "d": { "action_schemas": kinds(&["d_call", "d_other"]) },
        } });
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), all.to_string()).unwrap();
        let kept = of_plan(plan.to_string().as_bytes(), file.path()).unwrap();
        let expected = json!({
            "a": { "resource_schemas": kinds(&["a_one", "a_two"]), "data_source_schemas": kinds(&["a_one"]) },
            "b": { "resource_schemas": kinds(&["b_one"]), "data_source_schemas": {} },
            "d": { "resource_schemas": {}, "data_source_schemas": {}, "action_schemas": kinds(&["d_call"]) },
        });
        assert_eq!(serde_json::from_slice::<serde_json::Value>(&kept).unwrap(), expected);
    }
}

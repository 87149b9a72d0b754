//! Requests to create a run.

use lifecycle::{Contradiction, PlanAttributes, PlanOptions, RunVariable};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{Attributes as _, Misfit, RunAttributes, Text, WorkspaceAttributes, read};

/// The attributes for creating a run. Omitted or `null` attributes use the daemon's or workspace's defaults.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewRun {
    /// The options for `terraform plan`. Parsed by [`CreateRun::read`], because flattening loses error locations.
    #[serde(flatten, skip_deserializing)]
    pub options: PlanOptions,
    /// A short message describing the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Whether to plan the destruction of all resources.
    pub is_destroy: bool,
    /// Whether to create a speculative plan. Defaults to the configuration version's `speculative`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan_only: Option<bool>,
    /// Whether to apply without confirmation, if eligible. Defaults to the workspace's setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_apply: Option<bool>,
    /// Whether a plan without changes may be applied.
    pub allow_empty_apply: bool,
    /// Whether to start from an empty state even if existing state is detected outside the workspace.
    pub allow_new_state: bool,
    /// Run-specific variables, which override workspace variables.
    pub variables: Vec<RunVariable>,
    /// Whether to save the plan for a later apply. Planning bypasses the queue.
    pub save_plan: bool,
    /// Whether to generate configuration for imported resources that have none.
    pub allow_config_generation: bool,
    /// Must be false: debugging mode is not supported.
    #[serde(skip_serializing)]
    pub debugging_mode: bool,
    /// Overrides the workspace's Terraform version for a plan-only run: a version such as `1.12.2`, or a constraint.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub terraform_version: String,
    /// Must be empty.
    #[serde(skip_serializing)]
    pub invoke_action_addrs: Vec<String>,
    /// Must be empty: policies come from policy sets.
    #[serde(skip_serializing)]
    pub policy_paths: Vec<String>,
    /// Addresses to leave out of the plan. OpenTofu only, and not together with `target-addrs`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exclude_addrs: Vec<String>,
    /// The ID of a backend lock to release before planning. Needs a plan-only run and the permission to force-unlock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force_unlock: Option<String>,
    /// Names in `variables` to interpret like `-var` arguments: each must be declared. Text that starts with `[` or `{`
    /// is a string if the variable has a primitive type, and otherwise an expression. The text is the value's content if
    /// the value is a string, and otherwise the value as written.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command_line_variables: Vec<String>,
    /// The runs that one user queues with the same key form a change, and wait for their upstream workspaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change_key: Option<String>,
    /// The ID of the run that this one repeats. It joins that run's change, and is an undo or a repair of the state if that was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_of: Option<String>,
}

/// A request to create a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateRun {
    /// The run.
    pub data: Option<CreateRunData>,
}

/// The primary data of a request to create a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateRunData {
    /// `runs`.
    #[serde(rename = "type", default)]
    pub kind: Text,
    /// The run's attributes.
    #[serde(default)]
    pub attributes: NewRun,
    /// The run's workspace and configuration version.
    #[serde(default)]
    pub relationships: NewRunRelationships,
}

/// The relationships of a new run.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewRunRelationships {
    /// The workspace to run in.
    pub workspace: ToOne,
    /// The configuration version to use. Defaults to the workspace's source.
    #[serde(skip_serializing_if = "ToOne::is_none")]
    pub configuration_version: ToOne,
}

/// A to-one relationship in a request.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ToOne {
    /// The related resource.
    pub data: Option<Named>,
}

/// The identifier of a related resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Named {
    /// The JSON:API type. Ignored, because the relationship determines the type.
    #[serde(rename = "type", default)]
    pub kind: Text,
    /// The resource's ID.
    pub id: String,
}

impl ToOne {
    const fn is_none(&self) -> bool {
        self.data.is_none()
    }

    /// Returns the related resource's ID.
    pub fn id(&self) -> Option<&str> {
        self.data.as_ref().map(|named| named.id.as_str())
    }
}

impl CreateRun {
    /// Builds a request for a run in the given workspace.
    pub fn new(workspace_id: &str, attributes: NewRun) -> Self {
        let named = Named { kind: WorkspaceAttributes::TYPE.into(), id: workspace_id.to_owned() };
        let workspace = ToOne { data: Some(named) };
        let relationships = NewRunRelationships { workspace, ..NewRunRelationships::default() };
        Self { data: Some(CreateRunData { kind: RunAttributes::TYPE.into(), attributes, relationships }) }
    }

    /// Deserializes the request.
    ///
    /// # Errors
    /// [`Misfit`] if the body does not match the schema, or asks for two kinds of refresh.
    pub fn read(document: &Value) -> Result<Self, Misfit> {
        #[derive(Deserialize)]
        struct Options<T> {
            data: Option<OptionsData<T>>,
        }
        #[derive(Deserialize)]
        struct OptionsData<T> {
            attributes: T,
        }
        let document = without_nulls(document)?;
        let mut body: Self = read(&document)?;
        let options: Options<PlanAttributes> = read(&document)?;
        if let (Some(data), Some(options)) = (&mut body.data, options.data) {
            let misfit =
                |Contradiction { pointer, why }| Misfit { pointer: pointer.into(), detail: why.into() };
            data.attributes.options = options.attributes.try_into().map_err(misfit)?;
        }
        Ok(body)
    }
}

/// Removes `null` members, so that they get the same defaults as absent ones.
fn without_nulls(document: &Value) -> Result<Value, Misfit> {
    let mut document = document.clone();
    let Some(data) = document.get_mut("data").and_then(Value::as_object_mut) else { return Ok(document) };
    data.retain(|_, member| !member.is_null());
    for member in ["attributes", "relationships"] {
        match data.get_mut(member) {
            Some(Value::Object(members)) => members.retain(|_, member| !member.is_null()),
            Some(_) => {
                let pointer = format!("/data/{member}");
                return Err(Misfit { pointer, detail: "expected a JSON object".to_owned() });
            }
            None => drop(data.insert(member.to_owned(), Value::Object(Map::new()))),
        }
    }
    Ok(document)
}

#[cfg(test)]
mod tests {
    use lifecycle::Refresh;
    use serde_json::json;

    use super::*;

    fn body(attributes: Value) -> Value {
        json!({ "data": { "type": "runs", "attributes": attributes, "relationships": {
            "workspace": { "data": { "id": "ws-1" } },
        } } })
    }

    fn attributes(attributes: Value) -> Result<NewRun, Misfit> {
        CreateRun::read(&body(attributes)).map(|body| body.data.unwrap().attributes)
    }

    #[test]
    fn request_round_trips() {
        let run = NewRun {
            options: PlanOptions {
                refresh: Refresh::Minimal,
                target_addrs: vec!["a.b".into()],
                ..PlanOptions::default()
            },
            message: Some("why".into()),
            is_destroy: true,
            plan_only: Some(true),
            variables: vec![RunVariable { key: "region".into(), value: "\"eu\"".into() }],
            ..NewRun::default()
        };
        let written = CreateRun::new("ws-1", run);
        assert_eq!(CreateRun::read(&serde_json::to_value(&written).unwrap()), Ok(written));
    }

    #[test]
    fn unset_attributes_are_omitted() {
        let written = serde_json::to_value(CreateRun::new("ws-1", NewRun::default())).unwrap();
        let expected = json!({ "data": {
            "type": "runs",
            "attributes": {
                "refresh": true, "minimal-refresh": false, "refresh-only": false, "target-addrs": [], "replace-addrs": [],
                "is-destroy": false, "allow-empty-apply": false, "allow-new-state": false, "variables": [],
                "save-plan": false, "allow-config-generation": false,
            },
            "relationships": { "workspace": { "data": { "type": "workspaces", "id": "ws-1" } } },
        } });
        assert_eq!(written, expected);
    }

    #[test]
    fn absent_and_null_use_defaults() {
        let nulls = json!({
            "message": null, "refresh": null, "target-addrs": null, "variables": null, "plan-only": null, "more": 1,
        });
        for nothing in [nulls, json!({}), Value::Null] {
            assert_eq!(attributes(nothing), Ok(NewRun::default()));
        }
        for without in [json!({}), json!({ "data": null })] {
            assert_eq!(CreateRun::read(&without), Ok(CreateRun { data: None }));
        }
        let data = CreateRun::read(&json!({ "data": { "relationships": null } })).unwrap().data.unwrap();
        assert_eq!((data.attributes, data.relationships.workspace.id()), (NewRun::default(), None));
    }

    #[test]
    fn invalid_attributes_report_json_pointer() {
        let table = [
            (json!({ "is-destroy": "yes" }), "/data/attributes/is-destroy"),
            (json!({ "refresh": 1 }), "/data/attributes/refresh"),
            (json!({ "refresh": false, "minimal-refresh": true }), "/data/attributes/minimal-refresh"),
            (json!({ "target-addrs": "a" }), "/data/attributes/target-addrs"),
            (json!({ "target-addrs": ["a", 1] }), "/data/attributes/target-addrs/1"),
            (json!({ "variables": [{ "key": "a", "value": 1 }] }), "/data/attributes/variables/0/value"),
            (json!([]), "/data/attributes"),
        ];
        for (given, pointer) in table {
            assert_eq!(attributes(given.clone()).unwrap_err().pointer, pointer, "{given}");
        }
        let workspace = json!({ "data": { "relationships": { "workspace": { "data": { "id": 1 } } } } });
        let pointer = "/data/relationships/workspace/data/id";
        assert_eq!(CreateRun::read(&workspace).unwrap_err().pointer, pointer);
    }
}

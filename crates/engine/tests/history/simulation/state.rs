//! The state files of the simulated Terraform.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::outputs::Outputs;

pub const VERSION: &str = "1.11.4";
/// In every state, and never in a log that a user can read.
pub const STATE_SECRET: &str = "only-in-the-state";
const PROVIDER: &str = r#"provider["terraform.io/builtin/terraform"]"#;

/// Values by address.
pub type Resources = BTreeMap<String, usize>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Instance {
    /// The ID in the ledger.
    pub object: String,
    pub value: usize,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub lineage: String,
    pub serial: u64,
    /// By address.
    pub instances: BTreeMap<String, Instance>,
    pub outputs: Outputs,
}

pub fn name_and_key(address: &str) -> (&str, Option<&str>) {
    (address.split(['.', '[']).nth(1).unwrap(), address.split('"').nth(1))
}

impl State {
    pub fn parse(bytes: &[u8]) -> Self {
        let Ok(state) = serde_json::from_slice::<Value>(bytes) else { return Self::default() };
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let instance = |resource: &Value| {
            let Value::Object(instance) = &resource["instances"][0] else { panic!("{resource}") };
            let key = instance["index_key"].as_str().map(|key| format!("[{key:?}]")).unwrap_or_default();
            let attributes = &instance["attributes"];
            let value = attributes["value"].as_u64().unwrap() as usize;
            (
                format!("t.{}{key}", text(&resource["name"])),
                Instance { object: text(&attributes["id"]), value },
            )
        };
        let output =
            |(name, output): (&String, &Value)| (name.clone(), output["value"].as_u64().unwrap() as usize);
        Self {
            lineage: text(&state["lineage"]),
            serial: state["serial"].as_u64().unwrap(),
            instances: state["resources"].as_array().unwrap().iter().map(instance).collect(),
            outputs: state["outputs"].as_object().unwrap().iter().map(output).collect(),
        }
    }

    pub fn has(&self, object: &str) -> bool {
        self.instances.values().any(|instance| instance.object == object)
    }

    pub fn text(&self) -> String {
        let resource = |(address, Instance { object, value }): (&String, &Instance)| {
            let (name, key) = name_and_key(address);
            let attributes = json!({ "id": object, "value": value, "key": STATE_SECRET });
            let instance = json!({ "index_key": key, "attributes": attributes });
            json!({ "mode": "managed", "type": "t", "name": name, "provider": PROVIDER, "instances": [instance] })
        };
        let (Self { lineage, serial, .. }, resources) =
            (self, Value::from_iter(self.instances.iter().map(resource)));
        let output =
            |(name, value): (&String, _)| (name.clone(), json!({ "value": value, "type": "number" }));
        let outputs = Value::Object(self.outputs.iter().map(output).collect());
        format!(
            "{{\n  \"version\": 4,\n  \"terraform_version\": {VERSION:?},\n  \"serial\": {serial},\n  \"lineage\": {lineage:?},\n  \
             \"outputs\": {outputs},\n  \"resources\": {resources}\n}}\n"
        )
    }
}

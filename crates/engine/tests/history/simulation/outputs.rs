//! The outputs of the simulated Terraform, and the data sources that read them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::settings::Workspace;

/// Values by name.
pub type Outputs = BTreeMap<String, usize>;

/// What a `terraform_remote_state` data source has read.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Reading {
    pub workspace: Workspace,
    /// The name by which it was read.
    pub name: String,
    pub outputs: Outputs,
}

impl Reading {
    pub fn address(&self) -> String {
        format!("data.terraform_remote_state.{}", self.workspace.name())
    }

    /// Its entry in the `prior_state` of a plan's JSON.
    pub fn show(&self) -> Value {
        let config = json!({ "organization": "acme", "workspaces": { "name": self.name } });
        json!({
            "address": self.address(), "mode": "data", "type": "terraform_remote_state",
            "values": { "backend": "remote", "config": config, "outputs": self.outputs },
        })
    }

    /// Terraform's error for a reference to an output that does not exist.
    pub fn missing(&self, output: &str) -> String {
        let (address, count) = (self.address(), self.outputs.len());
        format!(
            "╷\n│ Error: Unsupported attribute\n│ \n│   on needs_net.tf line 2, in resource \"t\" \"needs_net\":\n\
             │    2:   value = {address}.outputs.{output}\n│     ├────────────────\n\
             │     │ {address}.outputs is object with {count} attributes\n│ \n\
             │ This object does not have an attribute named \"{output}\".\n╵\n"
        )
    }
}

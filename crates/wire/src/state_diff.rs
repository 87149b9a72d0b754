//! The differences between two state versions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What differs between two states, with a placeholder for each secret.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct StateComparison {
    /// By address. Without an earlier state, everything is added.
    pub changes: Vec<StateChange>,
    /// All values are hidden, because a state may hold sensitive variables that are no longer known.
    pub hides_all_values: bool,
    /// The values of some resources are hidden, because neither the state nor a plan says which of them are sensitive.
    pub hides_unmarked_resources: bool,
}

/// A resource instance or an output that differs between two states.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StateChange {
    /// The address; `output.NAME` for an output.
    pub address: String,
    /// `added`, `removed` or `changed`.
    pub action: String,
    /// The attributes that differ.
    pub values: Vec<review::ValueChange>,
}

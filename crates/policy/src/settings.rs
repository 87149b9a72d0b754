//! The configured settings of a policy set.

use std::{collections::BTreeMap, fmt, path::PathBuf};

use serde::{Deserialize, Serialize};

/// A policy set's settings, other than its directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SetSettings {
    /// The set's `/`-separated subdirectory. Empty for the root. Sources may be outside it, but not outside the root.
    pub policies_path: String,
    /// The hosts that policies may reach over HTTP. An entry without a port allows only the scheme's default port. An
    /// empty list disables network access.
    pub http_hosts: Vec<String>,
    /// Sentinel parameters by name, which override those in the set's own files.
    pub parameters: BTreeMap<String, Parameter>,
    /// Whether soft-mandatory policies are treated as hard-mandatory.
    pub forbids_override: bool,
    /// The `opa` executable that evaluates a Rego set instead of the embedded engine. Only the operator may set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opa: Option<PathBuf>,
}

/// The value of a parameter.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Parameter {
    /// The parameter's JSON value.
    pub value: serde_json::Value,
    /// Whether the value is masked in policy output.
    #[serde(default)]
    pub sensitive: bool,
}

impl fmt::Debug for Parameter {
    /// Omits the value, which may be a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Parameter").field("sensitive", &self.sensitive).finish_non_exhaustive()
    }
}

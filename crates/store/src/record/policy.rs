//! API-managed policies and policy sets.

use std::collections::BTreeMap;

use lifecycle::id::{self, PolicySetVersionId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ObjectData;
use crate::Digest;

/// A policy framework.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PolicyKind {
    /// Sentinel.
    #[default]
    Sentinel,
    /// Open Policy Agent (Rego).
    Opa,
}

impl PolicyKind {
    /// Returns the name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Sentinel => "sentinel",
            Self::Opa => "opa",
        }
    }
}

/// A policy. It takes effect only as part of a policy set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Policy {
    /// The policy framework.
    pub kind: PolicyKind,
    /// The policy's description.
    pub description: String,
    /// The Rego query that lists violations, such as `data.terraform.deny`.
    pub query: Option<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    pub level: String,
    /// The blob with the source code, once uploaded.
    pub code: Option<Digest>,
}

impl ObjectData for Policy {
    type Kind = id::Policy;
}

/// A policy set, consisting of individual policies or of its latest uploaded version.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySet {
    /// The policy framework.
    pub kind: PolicyKind,
    /// The set's description.
    pub description: String,
    /// Whether it applies to every workspace of the organization.
    pub global: bool,
    /// Whether mandatory failures cannot be overridden. OPA has a single mandatory level, so the set decides.
    pub forbids_override: bool,
    /// The set's directory within an uploaded version; empty for the root.
    pub policies_path: String,
    /// The current version.
    pub version: Option<PolicySetVersionId>,
    /// API attributes that are stored as they were given.
    pub notes: BTreeMap<String, Value>,
}

impl ObjectData for PolicySet {
    type Kind = id::PolicySet;
    const GRANTS: bool = true;
}

/// A version of the parent policy set, stored as a `.tar.gz`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetVersion {
    /// The archive's digest, once uploaded.
    pub content: Option<Digest>,
    /// The creator, who must still have permission at upload time.
    pub announced_by: String,
}

impl ObjectData for PolicySetVersion {
    type Kind = id::PolicySetVersion;
}

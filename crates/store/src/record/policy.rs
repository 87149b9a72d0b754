//! Policies and policy sets that were made through the API.

use std::collections::BTreeMap;

use lifecycle::id::{self, PolicySetVersionId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ObjectData;
use crate::Digest;

/// What evaluates a policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PolicyKind {
    /// Sentinel.
    #[default]
    Sentinel,
    /// Rego, which Open Policy Agent made known.
    Opa,
}

impl PolicyKind {
    /// The word in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Sentinel => "sentinel",
            Self::Opa => "opa",
        }
    }
}

/// A policy, which has to be in a policy set to count.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Policy {
    /// What evaluates it.
    pub kind: PolicyKind,
    /// For people.
    pub description: String,
    /// The rule of a Rego policy that lists what is wrong: `data.terraform.deny`.
    pub query: Option<String>,
    /// `advisory`, `soft-mandatory` or `hard-mandatory`.
    pub level: String,
    /// Its text; `None` until it was sent.
    pub code: Option<Digest>,
}

impl ObjectData for Policy {
    type Kind = id::Policy;
}

/// A policy set. What is in it are policies, or the version that was sent last.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySet {
    /// What evaluates its policies.
    pub kind: PolicyKind,
    /// For people.
    pub description: String,
    /// Whether it applies to every workspace of the organization.
    pub global: bool,
    /// Whether its mandatory policies are beyond any override: OPA has one word for both levels, and says this of the set.
    pub forbids_override: bool,
    /// The folder of a version in which the set is; empty for its root.
    pub policies_path: String,
    /// The version that counts.
    pub version: Option<PolicySetVersionId>,
    /// API attributes that are stored as they were given.
    pub notes: BTreeMap<String, Value>,
}

impl ObjectData for PolicySet {
    type Kind = id::PolicySet;
    const GRANTS: bool = true;
}

/// A version of a policy set, which is its parent: a `.tar.gz` with all that belongs to it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetVersion {
    /// What was sent; `None` until then.
    pub content: Option<Digest>,
    /// Who announced it, and still has to have the right when it comes.
    pub announced_by: String,
}

impl ObjectData for PolicySetVersion {
    type Kind = id::PolicySetVersion;
}

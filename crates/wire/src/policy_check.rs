//! Policy checks of runs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource, Text, Timestamps};

/// The policy check of a run.
pub type PolicyCheck = Resource<PolicyCheckAttributes>;

impl Attributes for PolicyCheckAttributes {
    const TYPE: &'static str = "policy-checks";
    type Relationships = PolicyCheckRelationships;
}

/// The attributes of a policy check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyCheckAttributes {
    /// `pending`, `passed`, `soft_failed`, `hard_failed`, `overridden`, `errored`, `canceled` or `unreachable`.
    pub status: Text,
    /// The time of each status change, under keys such as `passed-at`.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// Always `organization`.
    pub scope: Text,
    /// The actions currently available, regardless of the caller's permissions.
    pub actions: PolicyCheckActions,
    /// The caller's permissions, regardless of the check's status.
    pub permissions: PolicyCheckPermissions,
    /// The result; `null` until the check has finished.
    pub result: Option<PolicyResult>,
}

/// The actions currently available for a policy check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyCheckActions {
    /// Whether the check is waiting for an override.
    pub is_overridable: bool,
}

/// The caller's permissions on a policy check, regardless of its status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyCheckPermissions {
    /// Permission to override failed policies.
    pub can_override: bool,
}

/// Policy counts by result. Each policy is counted once.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyResult {
    /// Whether no mandatory policy failed.
    pub result: bool,
    /// The number of policies that passed.
    pub passed: u64,
    /// The sum of `hard-failed`, `soft-failed` and `advisory-failed`.
    pub total_failed: u64,
    /// The number of failed policies that cannot be overridden.
    pub hard_failed: u64,
    /// The number of failed policies that can be overridden.
    pub soft_failed: u64,
    /// The number of failed advisory policies, which do not block the run.
    pub advisory_failed: u64,
    /// A copy of `duration-ms` for older clients.
    pub duration: Option<u64>,
    /// The duration of the check, in milliseconds.
    pub duration_ms: Option<u64>,
    /// The full policy report.
    pub sentinel: Option<Value>,
}

impl PolicyResult {
    /// Returns the result of each policy set, or an empty list if the report is not in Signalbox's format.
    pub fn sets(&self) -> Vec<CheckedSet> {
        let sets = self.sentinel.as_ref().and_then(|report| report.get("sets"));
        sets.and_then(|sets| Vec::deserialize(sets).ok()).unwrap_or_default()
    }
}

/// A policy set's result in a policy report.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckedSet {
    /// The name.
    pub name: String,
    /// The error, if the set failed to load.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<Value>,
    /// The policy results in order; empty if the set failed to load.
    pub policies: Vec<CheckedPolicy>,
    /// The remaining report fields.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

/// A policy's result in a policy report.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckedPolicy {
    /// The name.
    pub name: String,
    /// The enforcement level: `advisory`, `soft-mandatory` or `hard-mandatory`.
    pub level: String,
    /// `passed`, `failed` or `errored`.
    pub result: String,
    /// The policy's description.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The remaining report fields: messages or the error, printed output, and rule values.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

/// The relationships of a policy check.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PolicyCheckRelationships {
    /// The run that was checked.
    pub run: Relationship,
}

impl Relationships for PolicyCheckRelationships {}

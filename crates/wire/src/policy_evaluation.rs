//! Policy evaluations: a policy check's results by engine and policy set (docs/reference/api.md, "Policy evaluations").

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource, Text, Timestamps};

/// The results of one policy engine's sets for a run.
pub type PolicyEvaluation = Resource<PolicyEvaluationAttributes>;
/// The results of one policy set for a run.
pub type PolicySetOutcome = Resource<PolicySetOutcomeAttributes>;

impl Attributes for PolicyEvaluationAttributes {
    const TYPE: &'static str = "policy-evaluations";
    type Relationships = PolicyEvaluationRelationships;
}

impl Attributes for PolicySetOutcomeAttributes {
    const TYPE: &'static str = "policy-set-outcomes";
    type Relationships = PolicySetOutcomeRelationships;
}

/// The results of one policy engine's sets for a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyEvaluationAttributes {
    /// `pending`, `running`, `passed`, `failed`, `overridden`, `errored`, `canceled` or `unreachable`.
    pub status: Text,
    /// `opa` or `sentinel`.
    pub policy_kind: Text,
    /// The totals across all policy sets; zero until the evaluation has finished.
    pub result_count: ResultCount,
    /// When the evaluation started and finished.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// When the run was queued.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// When the status last changed.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
}

/// The relationships of a policy evaluation.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicyEvaluationRelationships {
    /// The post-plan task stage.
    pub policy_attachable: Relationship,
    /// The outcome of each policy set.
    pub policy_set_outcomes: Relationship,
}

impl Relationships for PolicyEvaluationRelationships {}

/// Policy counts by result. Each policy is counted once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ResultCount {
    /// The number of policies that passed.
    pub passed: u64,
    /// The number of failed advisory policies, which do not block the run.
    pub advisory_failed: u64,
    /// The number of failed mandatory policies, which block the run.
    pub mandatory_failed: u64,
    /// The number of policies that errored, plus sets that failed to load.
    pub errored: u64,
}

/// The results of one policy set for a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PolicySetOutcomeAttributes {
    /// The set's name at the time of evaluation.
    pub policy_set_name: String,
    /// The policy results that match the request's filter.
    pub outcomes: Vec<EvaluatedPolicy>,
    /// The error message, if the set failed to load.
    pub error: Option<String>,
    /// Whether every possible failure in the set can be overridden.
    pub overridable: bool,
    /// The totals across all policies in the set.
    pub result_count: ResultCount,
    /// A copy of `result-count`, under the name that go-tfe expects.
    #[serde(rename = "result_count")]
    pub result_count_for_go: ResultCount,
}

/// The relationships of an outcome.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PolicySetOutcomeRelationships {
    /// The parent evaluation.
    pub policy_evaluation: Relationship,
}

impl Relationships for PolicySetOutcomeRelationships {}

/// The result of one policy. Field names use underscores, as in HCP Terraform.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EvaluatedPolicy {
    /// The policy's name, unique within its set.
    pub policy_name: String,
    /// The policy's description.
    pub description: Option<String>,
    /// `advisory`, `mandatory` (OPA), or `soft-mandatory` or `hard-mandatory` (Sentinel).
    pub enforcement_level: Text,
    /// The query, for a Rego policy.
    pub query: Option<String>,
    /// `passed`, `failed` or `errored`.
    pub status: Text,
    /// The policy's violations or error, followed by its printed output.
    pub output: Vec<PolicyOutput>,
}

/// A message from a policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PolicyOutput {
    /// The message text.
    pub print: String,
}

//! The results of a run's plan and policy check.

use lifecycle::approvals::Approvals;
use lifecycle::baseline::Basis;
use lifecycle::id::StateVersionId;
use lifecycle::inputs::Input;
use lifecycle::{PlanFacts, PolicyOutcome};
use serde::{Deserialize, Serialize};

use super::vcs::ReviewComparison;
use crate::Digest;

/// A summary of a plan file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PlanSummary {
    /// What it does.
    pub facts: PlanFacts,
    /// The digest of the plan file. Only this exact file may be applied.
    pub plan_digest: Digest,
    /// The blob that is stored instead of a plan file that holds a key of the state's encryption. It has only the lists of
    /// providers and modules.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_excerpt: Option<Digest>,
    /// The blob with `terraform show -json` of the plan, without the keys of the state's encryption.
    #[serde(default)]
    pub plan_json: Option<Digest>,
    /// The JSON plan with the workspace's sensitive values masked, if it contains any.
    #[serde(default)]
    pub masked_plan_json: Option<Digest>,
    /// The blob with the [diff](review::stored_diff) of a plan that belongs to a change. It is derived, and may be lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diff: Option<Digest>,
    /// The provider schemas of a saved plan, which the Terraform CLI needs to render it.
    #[serde(default)]
    pub provider_schemas: Option<Digest>,
    /// The state version that was planned against; `None` if there was none, or an external backend stores the state.
    #[serde(default)]
    pub state: Option<StateVersionId>,
    /// The plan's other inputs; `None` for a plan of an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub basis: Option<Box<Basis>>,
    /// Whether Terraform generated configuration for imported resources.
    #[serde(default)]
    pub generated_configuration: bool,
    /// The blob with the non-secret run variables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_variables: Option<Digest>,
    /// For the run of a push: how it compares with the plan of the merged pull request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reviewed: Option<Box<ReviewComparison>>,
    /// The workspaces whose outputs it has read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inputs: Vec<Input>,
    /// What has another version than in the workspace's last apply: its name, the old version and the new one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_versions: Vec<[String; 3]>,
    /// For a plan-only run, the warnings that [claims](lifecycle::claims) and [unused values](lifecycle::own_values) would raise.
    /// Other plans have theirs in the basis.
    /// `None` for a plan of an earlier release, which looked for no claims.
    #[serde(default, rename = "claim-warnings", skip_serializing_if = "Option::is_none")]
    pub preview_warnings: Option<Vec<String>>,
    /// Identifies the two methods of OpenTofu's encryption, if the state may have to be rewritten from one to the other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption_methods: Option<Digest>,
    /// Its authors, confirmations and overrides.
    #[serde(default, skip_serializing_if = "Approvals::is_empty")]
    pub approvals: Box<Approvals>,
}

impl PlanSummary {
    /// A plan of which only its facts and its file are known.
    pub fn new(facts: PlanFacts, plan_digest: Digest) -> Self {
        Self {
            facts,
            plan_digest,
            plan_excerpt: None,
            plan_json: None,
            masked_plan_json: None,
            diff: None,
            provider_schemas: None,
            state: None,
            basis: None,
            generated_configuration: false,
            plain_variables: None,
            reviewed: None,
            inputs: Vec::new(),
            changed_versions: Vec::new(),
            preview_warnings: Some(Vec::new()),
            encryption_methods: None,
            approvals: Box::default(),
        }
    }

    /// Replaces a user's name wherever it occurs.
    pub(crate) fn relabel(&mut self, name: &str, label: &str) {
        self.approvals.relabel(name, label);
        let reasons = self.basis.iter_mut().flat_map(|basis| &mut basis.pause);
        reasons.filter(|reason| reason.by == name).for_each(|reason| label.clone_into(&mut reason.by));
    }

    /// The blob with the plan file, or with as much of it as is stored.
    #[must_use]
    pub fn stored_file(&self) -> Digest {
        self.plan_excerpt.unwrap_or(self.plan_digest)
    }

    /// The blob with the plan's JSON: the masked copy if there is one.
    #[must_use]
    pub fn shown_json(&self) -> Option<Digest> {
        self.masked_plan_json.or(self.plan_json)
    }
}

/// The result of a policy check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PolicyCheckRecord {
    /// The overall outcome.
    pub outcome: PolicyOutcome,
    /// The blob with the whole report.
    pub report: Digest,
    /// The number of policies with each result.
    pub counts: PolicyCounts,
}

/// The number of policies with each result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyCounts {
    /// Policies that passed.
    pub passed: u64,
    /// Failures that cannot be overridden.
    pub hard_failed: u64,
    /// Failures that can be overridden.
    pub soft_failed: u64,
    /// Advisory failures, which do not block the run.
    pub advisory_failed: u64,
}

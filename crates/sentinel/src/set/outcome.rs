//! Policy set results, rendered as a policy check log or JSON.

use std::fmt::Write;
use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::policy::Evaluation;
use crate::set::config::EnforcementLevel;

/// The result of one policy in a set.
#[derive(Debug, Clone)]
pub struct PolicyOutcome {
    /// The name in the configuration.
    pub name: String,
    /// The enforcement level.
    pub level: EnforcementLevel,
    /// The evaluation.
    pub evaluation: Evaluation,
}

/// The outcome of a policy set, with sensitive values masked.
#[derive(Debug, Clone, Default)]
pub struct SetOutcome {
    /// The policies, in the order of the configuration.
    pub policies: Vec<PolicyOutcome>,
}

/// Policy counts by result and enforcement level.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Passed.
    pub passed: usize,
    /// Failed at any level.
    pub total_failed: usize,
    /// Failed, hard-mandatory.
    pub hard_failed: usize,
    /// Failed, soft-mandatory.
    pub soft_failed: usize,
    /// Failed, advisory.
    pub advisory_failed: usize,
    /// The subset of failures caused by an error, a limit or an undefined `main`.
    pub errored: usize,
}

impl SetOutcome {
    /// Counts the policies by result.
    pub fn counts(&self) -> Counts {
        let mut counts = Counts::default();
        for policy in &self.policies {
            if policy.evaluation.outcome.passed() {
                counts.passed += 1;
                continue;
            }
            counts.total_failed += 1;
            match policy.level {
                EnforcementLevel::HardMandatory => counts.hard_failed += 1,
                EnforcementLevel::SoftMandatory => counts.soft_failed += 1,
                EnforcementLevel::Advisory => counts.advisory_failed += 1,
            }
            if policy.evaluation.outcome.error().is_some() {
                counts.errored += 1;
            }
        }
        counts
    }

    /// Whether no mandatory policy failed.
    pub fn result(&self) -> bool {
        let counts = self.counts();
        counts.hard_failed == 0 && counts.soft_failed == 0
    }

    /// Whether a soft-mandatory policy failed and no hard-mandatory one did.
    pub fn can_override(&self) -> bool {
        let counts = self.counts();
        counts.soft_failed > 0 && counts.hard_failed == 0
    }

    /// The log of the policy check.
    pub fn log(&self) -> String {
        let mut out = String::new();
        let result = self.result();
        let undecided = self.counts().errored > 0;
        let _ = writeln!(out, "Sentinel Result: {result}\n");
        out.push_str(match (result, undecided) {
            (true, _) => {
                "This result means that Sentinel policies returned true and the protected\n\
                 behavior is allowed by Sentinel policies.\n"
            }
            (false, false) => {
                "Sentinel evaluated to false because one or more Sentinel policies evaluated\n\
                 to false. This false was not due to an undefined value or runtime error.\n"
            }
            (false, true) => {
                "Sentinel evaluated to false because one or more Sentinel policies evaluated\n\
                 to false. At least one of them came to an undefined value or a runtime error.\n"
            }
        });
        let _ = writeln!(out, "\n{} policies evaluated.", self.policies.len());
        for (at, policy) in self.policies.iter().enumerate() {
            let _ = write!(out, "\n## Policy {}: {} ({})\n\n", at + 1, policy.name, policy.level);
            out.push_str(&policy.evaluation.text());
        }
        out
    }

    /// The outcome as JSON, in the form of `sentinel apply -json` since 0.25. Durations are in milliseconds.
    pub fn json(&self) -> Json {
        let policies: Vec<Json> = self
            .policies
            .iter()
            .map(|policy| {
                let mut json = policy.evaluation.json();
                json["policy"] = json!(policy.name);
                json["enforcement_level"] = json!(policy.level.name());
                json
            })
            .collect();
        let duration: Duration = self.policies.iter().map(|policy| policy.evaluation.duration).sum();
        json!({
            "result": self.result(),
            "error": Json::Null,
            "duration": duration.as_millis() as u64,
            "policies": policies,
        })
    }
}

//! The policy check of a run as policy evaluations: another view of the same record and report (docs/reference/api.md, "Policy evaluations").

use lifecycle::State;
use lifecycle::id::{self, TaskStageId};
use policy::{EnforcementLevel, EngineKind, PolicyOutcome, PolicyResult, SetReport, Verdict};
use store::{PolicyKind, Run};
use wire::{
    EvaluatedPolicy, PolicyEvaluation, PolicyEvaluationAttributes, PolicyEvaluationRelationships,
    PolicyOutput, PolicySetOutcome, PolicySetOutcomeAttributes, PolicySetOutcomeRelationships, Relationship,
    ResultCount, TaskStageAttributes, Timestamps,
};

use super::policy_check;

/// Maps an engine to a policy kind. A set without a manifest gets the API's default, Sentinel.
pub(crate) const fn kind_of(engine: Option<EngineKind>) -> PolicyKind {
    match engine {
        Some(EngineKind::Rego) => PolicyKind::Opa,
        Some(EngineKind::Sentinel) | None => PolicyKind::Sentinel,
    }
}

pub(crate) fn evaluation_id(run: &Run, kind: PolicyKind) -> String {
    format!("{}-{}", run.id.sibling::<id::PolicyEvaluation>(), kind.as_str())
}

/// Maps the policy check's status to a policy evaluation status.
pub(super) fn status(run: &Run) -> &'static str {
    match policy_check::status(run) {
        _ if matches!(run.state, State::PolicyCheck(_)) => "running",
        "soft_failed" | "hard_failed" => "failed",
        same => same,
    }
}

/// Builds the evaluation for `kind`. `reported` holds all of the check's sets, and is empty until the check ends.
pub(crate) fn evaluation(
    run: &Run,
    stage: TaskStageId,
    kind: PolicyKind,
    reported: &[SetReport],
) -> PolicyEvaluation {
    let id = evaluation_id(run, kind);
    let sets = || reported.iter().filter(|set| kind_of(set.engine) == kind);
    let has_passed = sets().map(SetReport::outcome).max() == Some(PolicyOutcome::Passed);
    let mut stamps = Timestamps::new();
    for (name, at) in policy_check::timestamps(run) {
        let name = match name.as_str() {
            "queued-at" => "running-at",
            "soft-failed-at" | "hard-failed-at" if has_passed => "passed-at",
            "soft-failed-at" | "hard-failed-at" => "failed-at",
            "overridden-at" if has_passed => continue,
            same => same,
        };
        stamps.insert(name.to_owned(), at);
    }
    let attributes = PolicyEvaluationAttributes {
        status: if has_passed { "passed" } else { status(run) }.into(),
        policy_kind: kind.as_str().into(),
        result_count: count(sets()),
        created_at: run.created_at,
        updated_at: stamps.values().copied().max().unwrap_or(run.created_at),
        status_timestamps: stamps,
    };
    let path = format!("/api/v2/policy-evaluations/{id}");
    let relationships = PolicyEvaluationRelationships {
        policy_attachable: Relationship::one::<TaskStageAttributes>(stage),
        policy_set_outcomes: Relationship::related(format!("{path}/policy-set-outcomes")),
    };
    PolicyEvaluation::new(id, attributes).related(relationships).link("self", path)
}

/// Builds the outcome of the policy set at the given index in the report.
pub(crate) fn outcome(run: &Run, place: usize, set: &SetReport) -> PolicySetOutcome {
    let id = format!("{}-{place}", run.id.sibling::<id::PolicySetOutcome>());
    let (kind, result_count) = (kind_of(set.engine), count([set]));
    let attributes = PolicySetOutcomeAttributes {
        policy_set_name: set.name.clone(),
        outcomes: set.policies.iter().map(|policy| evaluated(policy, kind)).collect(),
        error: set.error.as_ref().map(ToString::to_string),
        overridable: set.error.is_none()
            && set.policies.iter().all(|policy| policy.level != EnforcementLevel::HardMandatory),
        result_count,
        result_count_for_go: result_count,
    };
    let policy_evaluation = Relationship::one::<PolicyEvaluationAttributes>(evaluation_id(run, kind));
    PolicySetOutcome::new(&id, attributes)
        .related(PolicySetOutcomeRelationships { policy_evaluation })
        .link("self", format!("/api/v2/policy-set-outcomes/{id}"))
}

fn evaluated(policy: &PolicyResult, kind: PolicyKind) -> EvaluatedPolicy {
    let (status, said) = match &policy.verdict {
        Verdict::Passed => ("passed", &[][..]),
        Verdict::Failed { messages } => ("failed", &messages[..]),
        Verdict::Errored { error } => ("errored", std::slice::from_ref(error)),
    };
    let level = match (kind, policy.level) {
        (PolicyKind::Opa, EnforcementLevel::SoftMandatory | EnforcementLevel::HardMandatory) => "mandatory",
        (_, level) => level.as_str(),
    };
    EvaluatedPolicy {
        policy_name: policy.name.clone(),
        description: policy.description.clone(),
        enforcement_level: level.into(),
        query: policy.query.clone(),
        status: status.into(),
        output: said.iter().chain(&policy.prints).map(|line| PolicyOutput { print: line.clone() }).collect(),
    }
}

fn count<'s>(sets: impl IntoIterator<Item = &'s SetReport>) -> ResultCount {
    let mut count = ResultCount::default();
    for set in sets {
        count.errored += u64::from(set.error.is_some());
        for policy in &set.policies {
            *match (&policy.verdict, policy.level) {
                (Verdict::Passed, _) => &mut count.passed,
                (Verdict::Errored { .. }, _) => &mut count.errored,
                (Verdict::Failed { .. }, EnforcementLevel::Advisory) => &mut count.advisory_failed,
                (Verdict::Failed { .. }, _) => &mut count.mandatory_failed,
            } += 1;
        }
    }
    count
}

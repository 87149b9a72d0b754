//! The policy check of a run.

use lifecycle::access::{Action, WorkspacePermissionSet};
use lifecycle::{PolicyOutcome, Stage, State, TaskStage, wire as status};
use serde_json::Value;
use store::Run;
use wire::{
    PolicyCheck, PolicyCheckActions, PolicyCheckAttributes, PolicyCheckPermissions, PolicyCheckRelationships,
    PolicyResult, Relationship, RunAttributes, Timestamps,
};

use super::timestamps::renamed;

/// Returns whether the run had a policy check, or will have one after planning. `policies` is whether policy sets
/// currently apply to its workspace.
///
/// Once the plan has ended only the record is used, so that configuration changes do not affect old runs.
pub(crate) fn exists(run: &Run, policies: bool) -> bool {
    match run.state {
        _ if run.policy.is_some() || run.state.stage() == Stage::PolicyCheck => true,
        State::NeedsConfirmation
        | State::Tasks(TaskStage::PreApply | TaskStage::PostApply)
        | State::Applying(_)
        | State::Applied
        | State::ApplyErrored
        | State::PlannedAndFinished
        | State::PlannedAndSaved
        | State::Canceled(Stage::Apply) => false,
        // Terraform fails on an `unreachable` check in a successful run.
        State::NoChanges => false,
        // The run reached confirmation without a check.
        State::Discarded(stage) if stage != Stage::Pending => false,
        _ => policies && !run.facts.cause.is_assessment(),
    }
}

/// Returns the policy check's `status` attribute.
pub(crate) fn status(run: &Run) -> &'static str {
    match status::policy_check_status(run.state, run.policy.as_ref().map(|policy| policy.outcome)) {
        // A discarded run's state does not record whether the check was overridden.
        "soft_failed" if run.timestamps.contains_key("policy-checked-at") => "overridden",
        status => status,
    }
}

/// Builds the policy check resource, with its report if there is one.
pub(crate) fn resource(run: &Run, access: WorkspacePermissionSet, report: Option<Value>) -> PolicyCheck {
    let id = run.id.policy_check();
    let path = format!("/api/v2/policy-checks/{id}");
    let duration = report.as_ref().and_then(|report| report.get("duration_ms")?.as_u64());
    let result = run.policy.as_ref().map(|policy| {
        let counts = policy.counts;
        PolicyResult {
            // True if no mandatory policy failed.
            result: policy.outcome == PolicyOutcome::Passed,
            passed: counts.passed,
            total_failed: counts.hard_failed + counts.soft_failed + counts.advisory_failed,
            hard_failed: counts.hard_failed,
            soft_failed: counts.soft_failed,
            advisory_failed: counts.advisory_failed,
            duration,
            duration_ms: duration,
            sentinel: report,
        }
    });
    let attributes = PolicyCheckAttributes {
        status: status(run).into(),
        status_timestamps: timestamps(run),
        scope: "organization".into(),
        actions: PolicyCheckActions { is_overridable: run.state == State::PolicyOverride },
        permissions: PolicyCheckPermissions { can_override: access.allows(Action::OverridePolicies) },
        result,
    };
    PolicyCheck::new(id, attributes)
        .related(PolicyCheckRelationships { run: Relationship::one::<RunAttributes>(run.id) })
        .link("self", path.clone())
        .link("output", format!("{path}/output"))
}

pub(super) fn timestamps(run: &Run) -> Timestamps {
    let outcome = run.policy.as_ref().map(|policy| policy.outcome);
    let reached = outcome.is_some() || run.state.stage() == Stage::PolicyCheck;
    let mut names = Vec::new();
    if reached {
        // The transition that ends the plan also launches the check.
        names.push(("queued-at", "planned-at"));
    }
    match outcome {
        Some(PolicyOutcome::Passed) => names.push(("passed-at", "policy-checked-at")),
        Some(PolicyOutcome::SoftFailed) => {
            names.extend([
                ("soft-failed-at", "policy-soft-failed-at"),
                ("overridden-at", "policy-checked-at"),
            ]);
        }
        Some(PolicyOutcome::HardFailed) => names.push(("hard-failed-at", "errored-at")),
        None if status(run) == "errored" => names.push(("errored-at", "errored-at")),
        None if status(run) == "canceled" => names.push(("canceled-at", "canceled-at")),
        None => {}
    }
    renamed(run, &names)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixture;
    use super::*;

    #[test]
    fn soft_failed_check_matches_snapshot() {
        let report = json!({ "format": 1, "duration_ms": 12, "sets": [] });
        let run = fixture::soft_failed_run();
        fixture::snapshot(
            "policy_check_soft_failed",
            &resource(&run, WorkspacePermissionSet::OWNER, Some(report)),
        );
    }

    #[test]
    fn pending_check_has_no_result() {
        let run = fixture::run_in(State::Pending, None);
        let document = serde_json::to_value(resource(&run, WorkspacePermissionSet::NONE, None)).unwrap();
        assert_eq!(document["attributes"]["status"], "pending");
        assert_eq!(document["attributes"]["result"], Value::Null);
        assert_eq!(document["attributes"]["permissions"]["can-override"], false);
    }

    #[test]
    fn overridable_only_in_policy_override_state() {
        for state in State::all() {
            let run = fixture::run_in(state, Some(PolicyOutcome::SoftFailed));
            let document = serde_json::to_value(resource(&run, WorkspacePermissionSet::OWNER, None)).unwrap();
            let legal = lifecycle::step(state, run.facts, lifecycle::Event::Override).is_ok();
            assert_eq!(document["attributes"]["actions"]["is-overridable"], legal, "{state:?}");
        }
    }
}

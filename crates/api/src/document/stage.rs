//! Plan and apply resources, derived from the run record.

use lifecycle::access::{Action, WorkspacePermissionSet};
use lifecycle::{Stage, State, TaskStage, wire as status};
use store::{PlanSummary, Run};
use wire::{
    Apply, ApplyAttributes, ApplyRelationships, ExecutionDetails, Identifier, Plan, PlanActions,
    PlanAttributes, PlanPermissions, PlanRelationships, Relationship, ResourceCounts, Timestamps,
};

use super::timestamps::renamed;
use super::{policy_check, run};

const fn counts(plan: &PlanSummary) -> ResourceCounts {
    ResourceCounts {
        additions: Some(plan.facts.counts.additions),
        changes: Some(plan.facts.counts.changes),
        destructions: Some(plan.facts.counts.destructions),
        imports: Some(plan.facts.counts.imports),
    }
}

fn remote() -> ExecutionDetails {
    ExecutionDetails { mode: "remote".into() }
}

/// The plan of a run.
pub(crate) fn plan(run: &Run, access: WorkspacePermissionSet, log_read_url: String) -> Plan {
    let path = format!("/api/v2/plans/{}", run.id.plan());
    let has_json = run.plan.as_ref().is_some_and(|plan| plan.plan_json.is_some());
    let attributes = PlanAttributes {
        status: status::plan_status(run.state).into(),
        status_timestamps: plan_timestamps(run),
        has_changes: run::has_changes(run),
        generated_configuration: run.plan.as_ref().is_some_and(|plan| plan.generated_configuration),
        resources: run.plan.as_ref().map(counts).unwrap_or_default(),
        execution_details: remote(),
        log_read_url,
        permissions: PlanPermissions { can_export: access.allows(Action::ReadPlanJson) },
        actions: PlanActions { is_exportable: has_json },
    };
    let plan = Plan::new(run.id.plan(), attributes)
        .related(PlanRelationships {
            state_versions: Relationship::many(vec![]),
            exports: Relationship::many(vec![]),
        })
        .link("self", path.clone());
    if !has_json {
        return plan;
    }
    plan.link("json-output", format!("{path}/json-output"))
        .link("json-output-redacted", format!("{path}/json-output-redacted"))
}

/// The apply of a run. `states` are the state versions that it wrote.
pub(crate) fn apply(run: &Run, states: Vec<Identifier>, log_read_url: String) -> Apply {
    // The plan's counts are accurate only if the apply completed.
    let done = run.plan.as_ref().filter(|_| run.state == State::Applied);
    let attributes = ApplyAttributes {
        status: status::apply_status(run.state).into(),
        status_timestamps: apply_timestamps(run),
        resources: done.map(counts).unwrap_or_default(),
        execution_details: remote(),
        log_read_url,
    };
    Apply::new(run.id.apply(), attributes)
        .related(ApplyRelationships { state_versions: Relationship::many(states) })
        .link("self", format!("/api/v2/applies/{}", run.id.apply()))
}

fn plan_timestamps(run: &Run) -> Timestamps {
    let mut names =
        vec![("queued-at", "plan-queued-at"), ("started-at", "planning-at"), ("finished-at", "planned-at")];
    match status::plan_status(run.state) {
        "errored" => names.push(("errored-at", "errored-at")),
        "canceled" => {
            names.extend([("canceled-at", "canceled-at"), ("force-canceled-at", "force-canceled-at")])
        }
        _ => {}
    }
    renamed(run, &names)
}

fn apply_timestamps(run: &Run) -> Timestamps {
    let mut names =
        vec![("queued-at", "apply-queued-at"), ("started-at", "applying-at"), ("finished-at", "applied-at")];
    match status::apply_status(run.state) {
        "errored" => names.push(("errored-at", "errored-at")),
        "canceled" => {
            names.extend([("canceled-at", "canceled-at"), ("force-canceled-at", "force-canceled-at")])
        }
        _ => {}
    }
    renamed(run, &names)
}

/// Returns whether the stage's status is final, so that its log is complete. `policies` is whether policy sets
/// currently apply to the workspace.
pub(crate) fn is_stage_finished(run: &Run, stage: Stage, policies: bool) -> bool {
    match stage {
        Stage::Pending | Stage::Tasks => run.state != State::Pending,
        Stage::Plan => is_final_status(status::plan_status(run.state)),
        Stage::Apply => is_final_status(status::apply_status(run.state)),
        Stage::PolicyCheck => {
            let to_come = matches!(
                run.state,
                State::Pending
                    | State::Tasks(TaskStage::PrePlan | TaskStage::PostPlan)
                    | State::Planning(_)
                    | State::PolicyCheck(_)
            );
            !(to_come && policy_check::exists(run, policies))
        }
    }
}

fn is_final_status(status: &str) -> bool {
    matches!(status, "finished" | "errored" | "canceled" | "unreachable")
}

#[cfg(test)]
mod tests {
    use lifecycle::{Event, Facts, step};

    use super::super::fixture;
    use super::*;

    #[test]
    fn plan_and_apply_match_snapshots() {
        let url = || "https://signalbox.example/logs/run/stage/secret".to_owned();
        let run = fixture::planned_run();
        fixture::snapshot("plan_finished", &plan(&run, WorkspacePermissionSet::OWNER, url()));
        fixture::snapshot("apply_pending", &apply(&run, vec![], url()));
        let run = fixture::canceled_run();
        let state = Identifier::of::<wire::StateVersionAttributes>("sv-1");
        fixture::snapshot("apply_canceled", &apply(&run, vec![state], url()));
    }

    #[test]
    fn finished_log_stays_finished() {
        for facts in [Facts::default(), Facts { plan_only: true, ..Facts::default() }] {
            for state in State::all() {
                for event in Event::all() {
                    let Ok(transition) = step(state, facts, event) else { continue };
                    for stage in Stage::EXECUTED {
                        let over = |state| is_stage_finished(&fixture::run_in(state, None), stage, true);
                        assert!(!over(state) || over(transition.to), "{stage}: {state:?} {event:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn log_completion_matches_run_state() {
        for state in State::all() {
            for stage in Stage::EXECUTED {
                let over = is_stage_finished(&fixture::run_in(state, None), stage, true);
                assert!(over || !state.is_final(), "{stage}: {state:?}");
                assert!(
                    !over || state.execution().is_none_or(|(running, _)| running != stage),
                    "{stage}: {state:?}"
                );
            }
        }
    }
}

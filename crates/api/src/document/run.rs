//! Runs.

use jiff::Timestamp;
use lifecycle::PlanOptions;
use lifecycle::access::{Action, WorkspacePermissionSet};
use lifecycle::evidence::AppliedCounts;
use lifecycle::id::RunEventId;
use lifecycle::{Consent, RunVariable, State, wire as status};
use store::{Cancel, Run};
use wire::{
    ApplyAttributes, ConfigurationVersionAttributes, Identifier, NullIfEmpty, PlanAttributes,
    PolicyCheckAttributes, Relationship, RunActions, RunAttributes, RunEventAttributes, RunExtension,
    RunPermissions, RunRelationships, RunState, ShownVariable, StateVersionAttributes, WorkspaceAttributes,
};

use super::{policy_check, user};
use crate::standing::Examined;

/// The context needed to render a run.
#[derive(Debug, Clone)]
pub(crate) struct View<'a> {
    /// The caller's permissions in the run's workspace.
    pub(crate) access: WorkspacePermissionSet,
    /// The caller's name.
    pub(crate) reader: &'a str,
    /// The workspace's name.
    pub(crate) workspace: &'a str,
    /// The workspace's current config block, which determines the sensitive variables.
    pub(crate) configured: Option<&'a config::WorkspaceConfig>,
    /// The non-sensitive run variables.
    pub(crate) plain_variables: &'a [RunVariable],
    pub(crate) now: Timestamp,
    /// Whether policy sets currently apply to the workspace.
    pub(crate) policies: bool,
    /// The position in the organization's queue.
    pub(crate) position: usize,
    pub(crate) examined: &'a Examined,
    /// Whether it is a pull request's plan, whose failure can be waived.
    pub(crate) is_waivable: bool,
    /// The run's event IDs. Lists omit them and provide a link.
    pub(crate) events: Option<&'a [RunEventId]>,
}

/// The document of a run.
pub(crate) fn resource(run: &Run, view: &View) -> wire::Run {
    let path = format!("/api/v2/runs/{}", run.id);
    let events = view.events.map(|events| events.iter().map(Identifier::of::<RunEventAttributes>).collect());
    let checks = policy_check::exists(run, view.policies)
        .then(|| Identifier::of::<PolicyCheckAttributes>(run.id.policy_check()));
    let configuration = run.configuration_version.map(Identifier::of::<ConfigurationVersionAttributes>);
    let canceled_by = cancel(run).map(|cancel| user::identifier(&cancel.by));
    let trigger = run.options.triggered_by;
    let relationships = RunRelationships {
        workspace: Relationship::one::<WorkspaceAttributes>(run.workspace),
        plan: Relationship::one::<PlanAttributes>(run.id.plan()).and_related(format!("{path}/plan")),
        apply: Relationship::one::<ApplyAttributes>(run.id.apply()).and_related(format!("{path}/apply")),
        configuration_version: Relationship::optional(configuration),
        policy_checks: Relationship::many(checks.into_iter().collect())
            .and_related(format!("{path}/policy-checks")),
        input_state_version: Relationship::optional(
            run.plan.as_ref().and_then(|plan| plan.state).map(Identifier::of::<StateVersionAttributes>),
        ),
        run_events: events
            .map(Relationship::many)
            .unwrap_or_default()
            .and_related(format!("{path}/run-events")),
        created_by: Relationship::optional(Some(user::identifier(&run.created_by))),
        confirmed_by: Relationship::optional(run.confirmed_by.as_deref().map(user::identifier)),
        canceled_by: Relationship::optional(canceled_by),
        triggering_run: Relationship::optional(trigger.map(|by| Identifier::of::<RunAttributes>(by.run))),
        triggering_source: Relationship::optional(
            trigger.map(|by| Identifier::of::<WorkspaceAttributes>(by.workspace)),
        ),
        cost_estimate: Relationship::none(),
        task_stages: Relationship::many(vec![]),
        comments: Relationship::many(vec![]),
    };
    wire::Run::new(run.id, attributes(run, view)).related(relationships).link("self", path)
}

/// Returns the cancel request, unless the run finished before it took effect.
fn cancel(run: &Run) -> Option<&Cancel> {
    run.cancel.as_ref().filter(|_| !run.state.is_final() || matches!(run.state, State::Canceled(_)))
}

fn attributes(run: &Run, view: &View) -> RunAttributes {
    let cancel = cancel(run);
    let readiness = &view.examined.readiness;
    let cool_off_over = cancel.is_some_and(|cancel| cancel.force_available_at <= view.now);
    let actions = status::actions(run.state, cool_off_over);
    let is_own = view.reader == run.created_by;
    let access = view.access.on_run(is_own, run.state);
    let may = |action| access.allows(action);
    // The raw plan contains these values, so the same permission applies. Approvers see the non-sensitive ones.
    let all = may(Action::ReadPlanJson) || is_own;
    let open = |name: &str| {
        may(Action::Apply)
            && view.configured.is_some_and(|workspace| !workspace.sensitive_variables.contains_key(name))
    };
    // The options contain values only in the creation response.
    let known = || view.plain_variables.iter().chain(&run.options.variables);
    let variable = |key: &String| {
        let plain = known().rfind(|variable| variable.key == *key).filter(|_| all || open(key));
        ShownVariable { key: key.clone(), value: plain.map(|variable| variable.value.clone()) }
    };
    let mut timestamps = run.timestamps.clone();
    timestamps.entry("plan-queueable-at".into()).or_insert(run.created_at);
    // Queuing is instantaneous, so `queuing` and `queued` share a timestamp.
    timestamps.extend(super::timestamps::renamed(
        run,
        &[("queuing-at", "plan-queued-at"), ("queuing-apply-at", "apply-queued-at")],
    ));
    RunAttributes {
        status: status::run_status(run.state).into(),
        status_timestamps: timestamps,
        actions: RunActions {
            is_cancelable: actions.is_cancelable,
            is_confirmable: actions.is_confirmable,
            is_discardable: actions.is_discardable,
            is_force_cancelable: actions.is_force_cancelable,
        },
        permissions: RunPermissions {
            can_apply: may(Action::Apply),
            can_cancel: may(Action::Cancel),
            can_comment: may(Action::QueueRun),
            can_discard: may(Action::Discard),
            can_force_execute: may(Action::Apply) && may(Action::Cancel),
            can_force_cancel: may(Action::ForceCancel),
            can_override_policy_check: may(Action::OverridePolicies),
        },
        allow_config_generation: run.options.generate_configuration,
        allow_empty_apply: run.facts.allow_empty_apply,
        allow_new_state: run.options.allow_new_state,
        auto_apply: run.facts.consent != Consent::None,
        // There is no cancel request if the run was canceled because its workspace was removed.
        canceled_at: cancel.map(|cancel| cancel.at).or_else(|| run.timestamps.get("canceled-at").copied()),
        created_at: run.created_at,
        updated_at: run.updated_at,
        debugging_mode: false,
        force_cancel_available_at: cancel.map(|cancel| cancel.force_available_at),
        has_changes: has_changes(run),
        is_destroy: run.facts.destroy,
        message: run.options.message.clone(),
        plan_only: run.facts.plan_only,
        policy_paths: vec![],
        invoke_action_addrs: vec![],
        position_in_queue: view.position,
        // A repair of the state refreshes nothing.
        options: NullIfEmpty(if run.options.state_edit.is_some() {
            PlanOptions::default()
        } else {
            run.options.plan.clone()
        }),
        save_plan: run.facts.save_plan,
        source: super::source::of_run(&run.source).to_owned(),
        terraform_version: run.plan.as_ref().map(|plan| plan.facts.terraform_version.clone()),
        trigger_reason: trigger_reason(run).into(),
        variables: run.options.variable_names.iter().map(variable).collect(),
        signalbox: RunExtension {
            source: run.source.clone(),
            state: RunState::Known(run.state),
            state_name: run.state.name().into(),
            is_final: run.state.is_final(),
            standing: view.examined.standing(run, view.reader),
            waits_for: readiness.waits_for(),
            wait_reasons: view.examined.wait_reasons(run, view.workspace),
            error: run.error(),
            exclude_addrs: run.options.exclude_addrs.clone(),
            refresh_used: run.known_refresh(),
            commit: super::commit::of_run(run),
            newer_commit: readiness.newer_commit.clone(),
            is_releasable: readiness.is_releasable(),
            is_overridable: view.examined.is_overridable,
            is_waivable: view.is_waivable,
            has_failed_hook: run.has_failed_hook(),
            is_undo: run.options.undoes.is_some(),
            change: run.options.change.map(|id| id.to_string()),
            plan_counts: plan_counts(run),
            plan_facts: run.plan_facts().cloned().map(Box::new),
        },
    }
}

pub(crate) fn first_line(text: &str) -> String {
    text.trim().lines().next().unwrap_or_default().chars().take(300).collect()
}

fn trigger_reason(run: &Run) -> &'static str {
    let commit = run.options.commit.as_ref().filter(|commit| commit.cause != store::Cause::Request);
    match commit {
        _ if run.options.triggered_by.is_some() => "run_trigger",
        Some(commit) if commit.reference.tag().is_some() => "git_tag",
        Some(commit) if !commit.is_working_tree() => "matched",
        Some(_) | None => "manual",
    }
}

/// The counts of the run's plan, if it has one.
pub(crate) fn plan_counts(run: &Run) -> Option<wire::PlanCounts> {
    let facts = run.plan_facts()?;
    Some(wire::PlanCounts {
        outputs_only: facts.changes_only_outputs(),
        ..AppliedCounts::from(facts.counts).into()
    })
}

/// Returns whether the plan has finished with changes.
pub(crate) fn has_changes(run: &Run) -> bool {
    status::plan_status(run.state) == "finished"
        && run.plan.as_ref().is_some_and(|plan| plan.facts.has_changes)
}

/// Returns whether a run in this state has a meaningful position in the organization's queue.
pub(crate) const fn waits(state: State) -> bool {
    matches!(
        state,
        State::Pending | State::Planning(lifecycle::Work::Queued) | State::Applying(lifecycle::Work::Queued)
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use lifecycle::{PolicyOutcome, Stage};
    use serde_json::{Value, json};

    use super::super::fixture;
    use super::*;

    fn shown(run: &Run, access: WorkspacePermissionSet) -> Value {
        serde_json::to_value(resource(run, &View { access, ..fixture::view() })).unwrap()
    }

    #[test]
    fn planned_run_matches_snapshot() {
        let run = fixture::planned_run();
        fixture::snapshot("run_needs_confirmation", &resource(&run, &fixture::view()));
    }

    #[test]
    fn canceled_apply_matches_snapshot() {
        let run = fixture::canceled_run();
        let view = View { events: None, policies: false, ..fixture::view() };
        fixture::snapshot("run_canceled", &resource(&run, &view));
    }

    #[test]
    fn only_canceled_runs_report_cancellation() {
        let told = |run: &Run| {
            let shown = shown(run, WorkspacePermissionSet::OWNER);
            let by = &shown["relationships"]["canceled-by"]["data"]["id"];
            (shown["attributes"]["canceled-at"].is_string(), by.is_string())
        };
        let canceled = fixture::canceled_run();
        assert_eq!(told(&canceled), (true, true));
        // Canceled by the workspace's removal, without a request.
        assert_eq!(told(&Run { cancel: None, ..canceled.clone() }), (true, false));
        // The apply finished before the cancel request reached it.
        let late = Run { state: State::Applied, timestamps: BTreeMap::new(), ..canceled };
        assert_eq!(told(&late), (false, false));
    }

    #[test]
    fn variable_values_require_plan_access_or_authorship() {
        let value = |reader: &'static str, access| {
            let view = View { access, reader, ..fixture::view() };
            let run = fixture::planned_run();
            serde_json::to_value(resource(&run, &view)).unwrap()["attributes"]["variables"][0].clone()
        };
        let shown = json!({ "key": "region", "value": "\"eu-west-1\"" });
        assert_eq!(value("reader", WorkspacePermissionSet::WRITE), json!({ "key": "region", "value": null }));
        assert_eq!(value("admin", WorkspacePermissionSet::ADMIN), shown);
        assert_eq!(value("operator", WorkspacePermissionSet::PLAN), shown);
    }

    #[test]
    fn actions_do_not_depend_on_permissions() {
        let run = fixture::planned_run();
        let read = shown(&run, WorkspacePermissionSet::READ);
        let owner = shown(&run, WorkspacePermissionSet::OWNER);
        assert_eq!(read["attributes"]["actions"], owner["attributes"]["actions"]);
        assert_eq!(read["attributes"]["permissions"]["can-apply"], false);
        assert_eq!(owner["attributes"]["permissions"]["can-override-policy-check"], true);
    }

    #[test]
    fn policy_check_is_listed_when_applicable() {
        let listed = |state, policies, outcome: Option<PolicyOutcome>| {
            let run = fixture::run_in(state, outcome);
            let view = View { policies, ..fixture::view() };
            let resource = serde_json::to_value(resource(&run, &view)).unwrap();
            resource["relationships"]["policy-checks"]["data"].as_array().unwrap().len() == 1
        };
        assert!(listed(State::Pending, true, None));
        assert!(!listed(State::Pending, false, None));
        // The policies were removed during the check.
        assert!(listed(State::PolicyOverride, false, Some(PolicyOutcome::SoftFailed)));
        // The policies were added after the plan ended.
        assert!(!listed(State::NeedsConfirmation, true, None));
        assert!(!listed(State::Applied, true, None));
        // The run stopped before the check produced a result.
        assert!(listed(State::Canceled(Stage::PolicyCheck), true, None));
        assert!(listed(State::PlanErrored(Stage::PolicyCheck), false, None));
    }
}

//! Sample API documents for tests.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::access::WorkspacePermissionSet;
use lifecycle::next_step::{Audience, NextStep, Situation};
use lifecycle::readiness::Readiness;
use lifecycle::{State, wire as status};

use crate::{
    ApplyAttributes, Document, Included, NullIfEmpty, One, PlanAttributes, Relationship, Run, RunActions,
    RunAttributes, RunExtension, RunPermissions, RunRelationships, RunStanding, RunState, SettingOverwrites,
    Tone, User, UserAttributes, Workspace, WorkspaceActions, WorkspaceAttributes, WorkspaceExtension,
    WorkspacePermissions,
};

/// Builds run `run-1` of `ws-1` in `state`, queued by `user-1` at [`start`], with no permissions.
pub fn run(state: State) -> Run {
    let mut run = Run::new("run-1", attributes());
    run.relationships = RunRelationships {
        workspace: Relationship::one::<WorkspaceAttributes>("ws-1"),
        plan: Relationship::one::<PlanAttributes>("plan-1"),
        apply: Relationship::one::<ApplyAttributes>("apply-1"),
        policy_checks: Relationship::many(vec![]),
        created_by: Relationship::one::<UserAttributes>("user-1"),
        ..RunRelationships::default()
    };
    enter(&mut run.attributes, state);
    run
}

/// When the run was queued.
pub fn start() -> Timestamp {
    Timestamp::from_second(1_767_225_600).unwrap_or_default()
}

/// Sets a run's state and the matching actions.
pub fn enter(run: &mut RunAttributes, state: State) {
    run.status = status::run_status(state).into();
    let actions = status::actions(state, false);
    run.actions = RunActions {
        is_cancelable: actions.is_cancelable,
        is_confirmable: actions.is_confirmable,
        is_discardable: actions.is_discardable,
        is_force_cancelable: actions.is_force_cancelable,
    };
    run.signalbox.state = RunState::Known(state);
    run.signalbox.state_name = state.name().into();
    run.signalbox.is_final = state.is_final();
    run.signalbox.standing = standing(state, run.permissions.can_apply);
}

/// Where a run in `state` stands if nothing blocks it, for an owner or a reader.
pub fn standing(state: State, is_owner: bool) -> RunStanding {
    let readiness = Readiness::default();
    let access = if is_owner { WorkspacePermissionSet::OWNER } else { WorkspacePermissionSet::READ };
    let audience = Audience { name: "operator", access, permitted: &|_| Vec::new() };
    let next_step = NextStep::of(state, Situation::of(state, &readiness), &readiness, audience);
    RunStanding {
        label: next_step.status.clone(),
        tone: Tone::of_state(state),
        next_step,
        ..RunStanding::default()
    }
}

/// Grants or denies all run permissions, except comment and force-execute, which are always denied.
pub const fn permissions(all: bool) -> RunPermissions {
    RunPermissions {
        can_apply: all,
        can_cancel: all,
        can_comment: false,
        can_discard: all,
        can_force_execute: false,
        can_force_cancel: all,
        can_override_policy_check: all,
    }
}

fn attributes() -> RunAttributes {
    RunAttributes {
        status: "pending".into(),
        status_timestamps: BTreeMap::new(),
        actions: RunActions {
            is_cancelable: false,
            is_confirmable: false,
            is_discardable: false,
            is_force_cancelable: false,
        },
        permissions: permissions(false),
        allow_config_generation: false,
        allow_empty_apply: false,
        allow_new_state: false,
        auto_apply: false,
        canceled_at: None,
        created_at: start(),
        updated_at: start(),
        debugging_mode: false,
        force_cancel_available_at: None,
        has_changes: false,
        is_destroy: false,
        message: "why".into(),
        plan_only: false,
        policy_paths: vec![],
        invoke_action_addrs: vec![],
        position_in_queue: 0,
        options: NullIfEmpty::default(),
        save_plan: false,
        source: "tfe-api".into(),
        terraform_version: None,
        trigger_reason: "manual".into(),
        variables: vec![],
        signalbox: RunExtension {
            is_undo: false,
            has_failed_hook: false,
            commit: None,
            source: "tfe-api".into(),
            state: RunState::Known(State::Pending),
            state_name: "Pending".into(),
            is_final: false,
            standing: RunStanding::default(),
            waits_for: None,
            wait_reasons: Vec::new(),
            newer_commit: None,
            is_releasable: false,
            is_waivable: false,
            change: None,
            plan_counts: None,
            plan_facts: None,
            is_overridable: false,
            exclude_addrs: Vec::new(),
            refresh_used: None,
            error: None,
        },
    }
}

/// Wraps a run in a document that includes its workspace, `network-prod`, and its creator, `operator`.
pub fn document(run: Run) -> One<RunAttributes> {
    let mut included = Included::default();
    included.add(&workspace("network-prod"));
    included.add(&User::new("user-1", UserAttributes::named("operator")));
    Document::from(run).including(included)
}

/// The workspace `ws-1`, without a run.
pub fn workspace(name: &str) -> Workspace {
    let attributes = WorkspaceAttributes {
        name: name.into(),
        description: None,
        environment: "default".into(),
        execution_mode: "remote".into(),
        operations: true,
        auto_apply: false,
        auto_apply_run_trigger: false,
        allow_destroy_plan: true,
        assessments_enabled: false,
        auto_destroy_at: None,
        auto_destroy_activity_duration: None,
        inherits_project_auto_destroy: false,
        last_assessment_result_at: None,
        file_triggers_enabled: false,
        global_remote_state: false,
        project_remote_state: false,
        measures: crate::WorkspaceMeasures::default(),
        locked: false,
        locked_reason: String::new(),
        queue_all_runs: true,
        speculative_enabled: true,
        structured_run_output_enabled: false,
        terraform_version: "1.11.4".into(),
        trigger_prefixes: vec![],
        trigger_patterns: vec![],
        tag_names: vec![],
        vcs_repo: None,
        vcs_repo_identifier: None,
        working_directory: String::new(),
        source: "tfe-api".into(),
        source_name: None,
        source_url: None,
        setting_overwrites: SettingOverwrites { execution_mode: true, agent_pool: true },
        created_at: start(),
        updated_at: start(),
        latest_change_at: start(),
        actions: WorkspaceActions { is_destroyable: false },
        permissions: WorkspacePermissions::default(),
        commands: crate::CommandSettings::default(),
        signalbox: WorkspaceExtension {
            drift: None,
            status: None,
            conditions: None,
            state_kept_by: None,
            state_location: None,
            source: None,
            terraform_version_in_use: None,
            terraform_version_unknown: None,
            locked_at: None,
            removed_at: None,
            defined_at: None,
        },
    };
    Workspace::new("ws-1", attributes)
}

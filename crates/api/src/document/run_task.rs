//! Run tasks, task stages and task results.

use std::collections::BTreeMap;

use admin::RunTaskView;
use jiff::Timestamp;
use lifecycle::access::{Action, WorkspacePermissionSet};
use lifecycle::id::TaskStageId;
use lifecycle::integration::enforcement_level as level;
use lifecycle::{State, TaskStage};
use store::{Object, Run, TaskResult, TaskStatus, TaskTerms, WorkspaceTask};
use wire::{
    FileDefinition, GlobalTask, Identifier, OrganizationAttributes, Relationship, RunAttributes, RunTask,
    RunTaskAttributes, RunTaskRelationships, TaskResultAttributes, TaskResultRelationships,
    TaskStageAttributes, TaskStageRelationships, WorkspaceAttributes, WorkspaceTaskAttributes,
    WorkspaceTaskRelationships,
};

/// A run task of an organization.
pub(crate) fn task(shown: &RunTaskView, organization: &str, definition: Option<FileDefinition>) -> RunTask {
    let RunTaskView { task, url, workspace_tasks } = shown;
    let words = |terms: &TaskTerms| terms.stages.iter().map(|stage| stage.as_str().to_owned()).collect();
    let everywhere = task.data.everywhere.as_ref().or(task.data.disabled_terms.as_ref());
    let attributes = RunTaskAttributes {
        category: "task".into(),
        name: task.name().to_owned(),
        url: url.clone(),
        description: task.data.description.clone(),
        enabled: task.data.enabled,
        hmac_key: None,
        global_configuration: GlobalTask {
            enabled: task.data.everywhere.is_some(),
            stages: everywhere.map(words).unwrap_or_default(),
            enforcement_level: level(everywhere.is_some_and(|terms| terms.is_mandatory)).into(),
        },
        signalbox: definition,
    };
    let workspace_tasks = workspace_tasks.iter().map(Identifier::of::<WorkspaceTaskAttributes>);
    let relationships = RunTaskRelationships {
        organization: Relationship::one::<OrganizationAttributes>(organization),
        workspace_tasks: Relationship::many(workspace_tasks.collect()),
    };
    RunTask::new(task.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/tasks/{}", task.id))
}

/// A run task in a workspace.
pub(crate) fn in_workspace(
    one: &Object<WorkspaceTask>,
    definition: Option<FileDefinition>,
) -> wire::WorkspaceTask {
    let TaskTerms { stages, is_mandatory } = &one.data.terms;
    let attributes = WorkspaceTaskAttributes {
        enforcement_level: level(*is_mandatory).into(),
        stage: stages.first().map_or("", |stage| stage.as_str()).into(),
        stages: stages.iter().map(|stage| stage.as_str().into()).collect(),
        signalbox: definition,
    };
    let relationships = WorkspaceTaskRelationships {
        task: Relationship::one::<RunTaskAttributes>(one.data.task),
        workspace: Relationship::one::<WorkspaceAttributes>(&one.parent),
    };
    wire::WorkspaceTask::new(one.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/workspaces/{}/tasks/{}", one.parent, one.id))
}

/// Returns when the run entered the stage.
fn begun_at(run: &Run, stage: TaskStage) -> Option<Timestamp> {
    run.timestamps.get(&format!("{}-running-at", stage.as_str().replace('_', "-"))).copied()
}

/// A task stage with its task results and policy evaluations.
pub(crate) struct TaskStageView {
    pub(crate) id: TaskStageId,
    pub(crate) stage: TaskStage,
    pub(crate) results: Vec<Object<TaskResult>>,
    /// Whether the stage includes the policy check. It has no evaluations if the policy sets are unknown.
    pub(crate) has_policies: bool,
    pub(crate) evaluations: Vec<wire::PolicyEvaluation>,
}

/// Returns the stage's status. Policies are evaluated after the run tasks pass.
fn status(run: &Run, asked: &TaskStageView) -> &'static str {
    let of_tasks = status_of_tasks(run, asked);
    if !asked.has_policies || (!asked.results.is_empty() && of_tasks != "passed") {
        return of_tasks;
    }
    match super::policy_evaluation::status(run) {
        _ if run.state == State::PolicyOverride => "awaiting_override",
        "overridden" => "passed",
        same => same,
    }
}

fn status_of_tasks(run: &Run, asked: &TaskStageView) -> &'static str {
    let results = &asked.results;
    let any = |status| results.iter().any(|one| one.data.is_mandatory && one.data.status == status);
    match (run.state, begun_at(run, asked.stage)) {
        (State::Tasks(stage), _) if stage == asked.stage => "running",
        (state, None) if state.is_final() => "unreachable",
        (_, None) => "pending",
        _ if any(TaskStatus::Failed) => "failed",
        _ if any(TaskStatus::Errored) => "errored",
        _ if results.iter().any(|one| !one.data.status.is_final()) => "canceled",
        _ => "passed",
    }
}

/// Builds the task stage resource.
pub(crate) fn stage(run: &Run, asked: &TaskStageView, access: WorkspacePermissionSet) -> wire::TaskStage {
    let TaskStageView { results, evaluations, .. } = asked;
    let evaluated_at = || evaluations.first()?.attributes.status_timestamps.get("running-at").copied();
    let begun_at = begun_at(run, asked.stage).or_else(evaluated_at);
    let may = asked.has_policies && access.allows(Action::OverridePolicies);
    let permissions = [("can-override", may), ("can-override-policy", may), ("can-override-tasks", false)];
    let attributes = TaskStageAttributes {
        stage: asked.stage.as_str().into(),
        status: status(run, asked).into(),
        status_timestamps: begun_at.map(|at| ("running-at".into(), at)).into_iter().collect(),
        created_at: run.created_at,
        updated_at: begun_at.unwrap_or(run.created_at),
        permissions: permissions.map(|(name, may)| (name.into(), may)).into(),
        actions: [("is-overridable".into(), asked.has_policies && run.state == State::PolicyOverride)].into(),
    };
    let relationships = TaskStageRelationships {
        run: Relationship::one::<RunAttributes>(run.id),
        task_results: Relationship::many(
            results.iter().map(|one| Identifier::of::<TaskResultAttributes>(one.id)).collect(),
        ),
        policy_evaluations: Relationship::many(
            evaluations.iter().map(wire::PolicyEvaluation::identifier).collect(),
        ),
    };
    wire::TaskStage::new(asked.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/task-stages/{}", asked.id))
}

/// Builds the task result resource. `url` is the run task's endpoint.
pub(crate) fn result(
    run: &Run,
    stage: TaskStageId,
    result: &Object<TaskResult>,
    url: String,
) -> wire::TaskResult {
    let data = &result.data;
    let stamps: BTreeMap<_, _> = data.asked_at.map(|at| ("running-at".into(), at)).into_iter().collect();
    let attributes = TaskResultAttributes {
        status: if run.state.is_final() && data.status == TaskStatus::Pending {
            "unreachable"
        } else {
            data.status.as_str()
        }
        .into(),
        message: data.message.clone(),
        status_timestamps: stamps,
        url: data.details.clone(),
        created_at: result.created_at,
        updated_at: result.updated_at,
        task_id: data.task.to_string(),
        task_name: data.task_name.clone(),
        task_url: url,
        stage: data.stage.as_str().into(),
        is_speculative: run.facts.plan_only,
        workspace_task_id: data.workspace_task.map(|id| id.to_string()),
        workspace_task_enforcement_level: level(data.is_mandatory).into(),
    };
    wire::TaskResult::new(result.id, attributes)
        .related(TaskResultRelationships { task_stage: Relationship::one::<TaskStageAttributes>(stage) })
        .link("self", format!("/api/v2/task-results/{}", result.id))
}

//! Task stages, with their run task results and policy evaluations.

use std::collections::BTreeMap;

use admin::RunTaskCallback;
use engine::RunAction;
use lifecycle::access::Action;
use lifecycle::id::{self, TaskStageId};
use lifecycle::{State, TaskStage};
use store::{Object, ObjectFilter, Run, TaskResult, TaskStageRecord, TaskStatus, Workspace};
use wire::{
    Comment, Included, One, PolicyEvaluationAttributes, TaskCallback, TaskResultAttributes,
    TaskStageAttributes,
};

use super::organizations::invalid_attribute;
use crate::document::run_task::{self, TaskStageView};
use crate::document::{policy_check, task_outcome};
use crate::jsonapi::{ApiError, Include, Result, paginate};
use crate::operation::{
    AuthorizedRequest, CallbackBody, OnRun, OnRunPart, OnTaskCallback, OnTaskResult, OnTaskStage, Operation,
    Page, RunTaskToken, get, patch, post,
};
use crate::reader::Reader;

const INCLUDES: [&str; 4] = ["run", "run.workspace", "task_results", "policy_evaluations"];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/api/v2/runs/{run}/task-stages", Action::Read)
            .summary("Lists the task stages of a run.")
            .includes(&INCLUDES)
            .to(list),
        get("/api/v2/task-stages/{task_stage}", Action::Read)
            .summary("Reads a task stage.")
            .includes(&INCLUDES)
            .to(read::<()>),
        post("/api/v2/task-stages/{task_stage}/actions/override", Action::OverridePolicies)
            .summary("Overrides the failed policies of a stage.")
            .conflicts()
            .to(override_),
        get("/api/v2/task-stages/{task_stage}/policy-evaluations", Action::Read)
            .summary("Lists the policy evaluations of a stage, one for each engine.")
            .to(evaluations),
        get("/api/v2/policy-evaluations/{policy_evaluation}", Action::Read)
            .summary("Reads a policy evaluation.")
            .to(read_evaluation),
        get("/api/v2/task-results/{task_result}", Action::Read)
            .summary("Reads the result of a run task.")
            .to(read_result),
        patch("/api/v2/task-results/{task_result}/callback", RunTaskToken)
            .summary("Receives the result of a run task from its service.")
            .conflicts()
            .to(callback),
    ]
}

impl Reader {
    /// Returns a run's task stage IDs in execution order, and whether the post-plan stage includes policies.
    pub(crate) async fn task_stage_ids(
        &self,
        run: &Run,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<(BTreeMap<TaskStage, TaskStageId>, bool)> {
        let mut stages = self.recorded_stages(run).await?;
        let apply = self.user.policies(workspace);
        // A run without changes keeps the stage, so that polling clients see it become `unreachable`.
        let policies = !include.for_terraform
            && (policy_check::exists(run, apply) || (apply && run.state == State::NoChanges));
        if policies {
            stages.entry(TaskStage::PostPlan).or_insert(run.id.sibling());
        }
        Ok((stages, policies))
    }

    /// Returns the stages that have run tasks.
    async fn recorded_stages(&self, run: &Run) -> Result<BTreeMap<TaskStage, TaskStageId>> {
        let stages: Vec<Object<TaskStageRecord>> =
            self.api.store().all_matching(&ObjectFilter::within(run.id)).await?;
        Ok(stages.iter().map(|one| (one.data.stage, one.id)).collect())
    }

    /// Loads a run's task stages with their results.
    pub(crate) async fn task_stages(
        &self,
        run: &Run,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<Vec<TaskStageView>> {
        let (ids, policies) = self.task_stage_ids(run, workspace, include).await?;
        let mut stages = Vec::new();
        for stage in ids {
            stages.push(self.task_stage_view(run, workspace, stage, policies).await?);
        }
        Ok(stages)
    }

    async fn task_stage_view(
        &self,
        run: &Run,
        workspace: &Workspace,
        (stage, id): (TaskStage, TaskStageId),
        policies: bool,
    ) -> Result<TaskStageView> {
        let mut results: Vec<Object<TaskResult>> =
            self.api.store().all_matching(&ObjectFilter::within(run.id)).await?;
        results.retain(|result| result.data.stage == stage);
        let has_policies = policies && stage == TaskStage::PostPlan;
        let evaluations =
            if has_policies { self.policy_evaluations(run, workspace, id).await? } else { Vec::new() };
        Ok(TaskStageView { id, stage, results, has_policies, evaluations })
    }

    /// The results of a run's tasks, by stage.
    pub(crate) async fn task_results(&self, run: &Run) -> Result<Vec<wire::TaskResult>> {
        let mut results: Vec<Object<TaskResult>> =
            self.api.store().all_matching(&ObjectFilter::within(run.id)).await?;
        results.sort_by_key(|result| result.data.stage);
        let mut documents = Vec::new();
        for result in &results {
            documents.push(self.task_result(run, result).await?);
        }
        Ok(documents)
    }

    async fn task_result(&self, run: &Run, result: &Object<TaskResult>) -> Result<wire::TaskResult> {
        let stage = self.recorded_stages(run).await?.remove(&result.data.stage);
        let stage = stage.ok_or_else(|| ApiError::not_found(result.id.described()))?;
        let url = self.api.admin().url_of_task(result).await?;
        Ok(run_task::result(run, stage, result, url))
    }

    async fn included_for_stages(
        &self,
        run: &Run,
        workspace: &Workspace,
        stages: &[TaskStageView],
        include: &Include,
    ) -> Result<Included> {
        let mut included = Included::default();
        for stage in stages {
            if include.has("task_results") {
                for result in &stage.results {
                    included.add(&self.task_result(run, result).await?);
                }
            }
            if include.has("policy_evaluations") {
                stage.evaluations.iter().for_each(|evaluation| included.add(evaluation));
            }
        }
        if include.reaches("run") {
            self.add_included_run(run, workspace, include, "run.", &mut included).await?;
        }
        Ok(included)
    }
}

async fn list(on: OnRun, request: AuthorizedRequest) -> Result<Page<TaskStageAttributes>> {
    let OnRun { reader, run, workspace, .. } = &on;
    let cut = paginate(request.page, reader.task_stages(run, workspace, &request.include).await?);
    let included = reader.included_for_stages(run, workspace, &cut.items, &request.include).await?;
    let documents = cut.items.iter().map(|stage| run_task::stage(run, stage, reader.user.access(workspace)));
    Ok(request.paged(cut.total, documents.collect()).including(included))
}

async fn found(on: &OnTaskStage, include: &Include) -> Result<TaskStageView> {
    let (ids, policies) = on.reader.task_stage_ids(&on.run, &on.workspace, include).await?;
    let stage = ids
        .into_iter()
        .find(|(_, id)| *id == on.stage)
        .ok_or_else(|| ApiError::not_found(on.stage.described()))?;
    on.reader.task_stage_view(&on.run, &on.workspace, stage, policies).await
}

async fn read<B: Sync>(on: OnTaskStage, request: AuthorizedRequest<B>) -> Result<One<TaskStageAttributes>> {
    let stage = found(&on, &request.include).await?;
    let document = run_task::stage(&on.run, &stage, on.reader.user.access(&on.workspace));
    let included = on.reader.included_for_stages(&on.run, &on.workspace, &[stage], &request.include).await?;
    Ok(One::from(document).including(included))
}

async fn override_(
    mut on: OnTaskStage,
    mut request: AuthorizedRequest<Comment>,
) -> Result<One<TaskStageAttributes>> {
    let (stages, _) = on.reader.task_stage_ids(&on.run, &on.workspace, &request.include).await?;
    if stages.get(&TaskStage::PostPlan) != Some(&on.stage) {
        found(&on, &request.include).await?;
        return Err(ApiError::conflict("this stage has no policies, and run tasks cannot be overridden"));
    }
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    on.run = engine.act(user, on.run.id, RunAction::OverridePolicies, request.body.comment.take()).await?;
    read(on, request).await
}

async fn evaluations(
    on: OnTaskStage,
    request: AuthorizedRequest,
) -> Result<Page<PolicyEvaluationAttributes>> {
    let cut = paginate(request.page, found(&on, &request.include).await?.evaluations);
    Ok(request.paged(cut.total, cut.items))
}

async fn read_evaluation(
    on: OnRunPart<id::PolicyEvaluation>,
    request: AuthorizedRequest,
) -> Result<One<PolicyEvaluationAttributes>> {
    let stages = on.of.reader.task_stages(&on.of.run, &on.of.workspace, &request.include).await?;
    let found = stages.into_iter().flat_map(|stage| stage.evaluations).find(|one| one.id == on.id);
    Ok(found.ok_or_else(|| on.not_found())?.into())
}

async fn read_result(on: OnTaskResult, _: AuthorizedRequest) -> Result<One<TaskResultAttributes>> {
    Ok(on.reader.task_result(&on.run, &on.result).await?.into())
}

async fn callback(
    on: OnTaskCallback,
    request: AuthorizedRequest<CallbackBody>,
) -> Result<One<TaskResultAttributes>> {
    let data = request.body.0.data;
    let TaskCallback { status, message, url } = data.attributes;
    let known = [TaskStatus::Running, TaskStatus::Passed, TaskStatus::Failed];
    let Some(status) = known.into_iter().find(|known| known.as_str() == status) else {
        return Err(invalid_attribute(
            "status",
            &format!("{status:.40?} is not one of running, passed, failed"),
        ));
    };
    let outcomes = data.relationships.get("outcomes").into_iter().flat_map(|related| related.all());
    let answer = RunTaskCallback {
        status,
        message,
        details: url,
        outcomes: outcomes.map(task_outcome::finding).collect(),
    };
    let result = on.reader.api.admin().record_task_callback(&on.run, &on.result, answer).await?;
    Ok(on.reader.task_result(&on.run, &result).await?.into())
}

//! Run tasks: external services that decide whether a run may continue.
//!
//! ```text
//!  Tasks(stage) ── the driver's turn ──> one TaskResult per task ── POST ──> the service
//!       ^                                        ^                                │
//!       └── TasksEnded, once all have finished ──┴─ PATCH task-results/…/callback ┘
//! ```
//!
//! A run's tasks and stages are fixed when it is queued. Only the tokens are held in memory, and they are reloaded at
//! startup. Each turn reads the results, sends pending requests, and times out silent tasks. If the daemon dies before
//! recording a delivery, it sends the same request again.

mod payload;
mod progress;

use authz::new_token;
use lifecycle::{TaskStage, TaskStages};
use store::{
    Object, ObjectFilter, Run, RunTask, TaskResult, TaskStageRecord, TaskStatus, TaskTerms, Workspace,
    WorkspaceTask,
};

use crate::context::Context;
use lifecycle::StageError;
pub(crate) use payload::{failure_message, send, verification_payload};
use progress::{Due, MAX_ATTEMPTS};

/// Returns the enabled tasks with their settings for the workspace. Workspace settings add to global ones, and never
/// weaken them.
async fn tasks_of(
    context: &Context,
    workspace: &Workspace,
) -> Result<Vec<(Object<RunTask>, Vec<TaskTerms>, Option<lifecycle::id::WorkspaceTaskId>)>, store::Error> {
    let attached: Vec<Object<WorkspaceTask>> =
        context.store.all_matching(&ObjectFilter::within(workspace.id)).await?;
    let known: Vec<Object<RunTask>> =
        context.store.all_matching(&ObjectFilter::within(workspace.organization)).await?;
    let enabled = known.into_iter().filter(|task| task.data.enabled);
    let on_terms = enabled.map(|task| {
        let own = attached.iter().find(|one| one.data.task == task.id);
        let terms =
            own.map(|own| own.data.terms.clone()).into_iter().chain(task.data.everywhere.clone()).collect();
        (task, terms, own.map(|own| own.id))
    });
    Ok(on_terms.collect())
}

/// Returns the stages at which the workspace has run tasks.
pub(crate) async fn stages(context: &Context, workspace: &Workspace) -> Result<TaskStages, store::Error> {
    let tasks = tasks_of(context, workspace).await?;
    Ok(tasks.into_iter().flat_map(|(_, terms, _)| terms).flat_map(|terms| terms.stages).collect())
}

/// Creates a new run's task stages and results, so that clients see them from the start.
pub(crate) async fn create_stages(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<(), StageError> {
    for stage in TaskStage::ALL.into_iter().filter(|stage| run.facts.tasks.has(*stage)) {
        store::unaudited(create_stage(context, run, workspace, stage)).await?;
    }
    Ok(())
}

/// Creates the stage's record after its task results, so its presence implies that they all exist.
async fn create_stage(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    stage: TaskStage,
) -> Result<(), StageError> {
    let name = stage.as_str().to_owned();
    let filter = ObjectFilter { names: Some(vec![name.clone()]), ..ObjectFilter::within(run.id) };
    if !context.store.all_matching::<TaskStageRecord>(&filter).await?.is_empty() {
        return Ok(());
    }
    // Some may exist from before a crash.
    let known = results(context, run, stage).await?;
    for (task, mut terms, workspace_task) in tasks_of(context, workspace).await? {
        terms.retain(|terms| terms.stages.contains(&stage));
        if terms.is_empty() || known.iter().any(|result| result.data.task == task.id) {
            continue;
        }
        let token = new_token().map_err(StageError::Transient)?;
        let hidden = context
            .store
            .blobs()
            .put_secret(&token)
            .await
            .map_err(|refusal| StageError::Transient(refusal.to_string()))?;
        let data = TaskResult {
            stage,
            task: task.id,
            task_name: task.name().to_owned(),
            workspace_task,
            is_mandatory: terms.iter().any(|terms| terms.is_mandatory) && stage != TaskStage::PostApply,
            url: task.data.url,
            hmac_key: task.data.hmac_key,
            token: hidden,
            status: TaskStatus::Pending,
            message: String::new(),
            details: None,
            outcomes: None,
            attempts: 0,
            asked_at: None,
            heard_at: None,
        };
        let name = format!("{}/{}", stage.as_str(), task.id);
        let new = Object::new(workspace.organization, run.id, Some(name), data, context.now());
        if let Some(result) = ignore_duplicate(context.store.create(new).await)? {
            context.run_tokens.register_task(&token, result.id, run, workspace);
        }
    }
    let new =
        Object::new(workspace.organization, run.id, Some(name), TaskStageRecord { stage }, context.now());
    ignore_duplicate(context.store.create(new).await)?;
    Ok(())
}

/// Maps a duplicate to `None`, because the request that queues a run races with its driver.
fn ignore_duplicate<T>(created: Result<T, store::Error>) -> Result<Option<T>, store::Error> {
    match created {
        Ok(made) => Ok(Some(made)),
        Err(store::Error::Exists(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the stage's task results.
async fn results(
    context: &Context,
    run: &Run,
    stage: TaskStage,
) -> Result<Vec<Object<TaskResult>>, store::Error> {
    let mut all: Vec<Object<TaskResult>> = context.store.all_matching(&ObjectFilter::within(run.id)).await?;
    all.retain(|result| result.data.stage == stage);
    Ok(all)
}

/// Advances the stage's tasks. Returns `None` while any is unfinished, and then the combined outcome.
pub(crate) async fn turn(
    context: &Context,
    run: &Run,
    stage: TaskStage,
) -> Result<Option<Result<(), String>>, StageError> {
    let workspace = context.store.workspace(run.workspace).await?;
    create_stage(context, run, &workspace, stage).await?;
    let results = results(context, run, stage).await?;
    let now = context.now();
    let asked =
        results.iter().map(async |result| match progress::due(&result.data, context.listening_since, now) {
            Due::Call => call_task(context, run, &workspace, result).await,
            Due::GiveUp => give_up(context, result).await,
            Due::Wait | Due::Nothing => Ok(()),
        });
    futures::future::try_join_all(asked).await?;
    Ok(progress::outcome(results.iter().map(|result| &result.data)))
}

/// Stores a log for a plan or apply that a task blocked. With `backend "remote"`, Terraform shows nothing else.
pub(crate) async fn failure_log(
    context: &Context,
    stage: TaskStage,
    why: &str,
) -> Result<Option<(lifecycle::Stage, store::Digest)>, store::Error> {
    let kept_back = match stage {
        TaskStage::PrePlan => lifecycle::Stage::Plan,
        TaskStage::PreApply => lifecycle::Stage::Apply,
        TaskStage::PostPlan | TaskStage::PostApply => return Ok(None),
    };
    let log = format!("{}\nError: {}\n", crate::logs::log::not_started(), text::escaped(why));
    Ok(Some((kept_back, context.store.blobs().put_bytes(log).await?.digest)))
}

async fn call_task(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    result: &Object<TaskResult>,
) -> Result<(), store::Error> {
    let url = context.store.blobs().read_secret(result.data.url).await?;
    let key = match result.data.hmac_key {
        Some(key) => context.store.blobs().read_secret(key).await?,
        None => String::new(),
    };
    let token = context.store.blobs().read_secret(result.data.token).await?;
    let folder =
        context.settings.of_run(run).await?.map(|settings| settings.working_directory).unwrap_or_default();
    let question = payload::run_payload(context, run, workspace, result, &token, &folder);
    let answer = send(context, &url, &key, &question).await;
    let now = context.now();
    let why = (!answer.successful).then(|| failure_message(&answer));
    if let Some(why) = &why {
        tracing::warn!(task = %result.data.task_name, %why, "a run task did not accept the request");
    }
    let change = move |object: &mut Object<TaskResult>| {
        let result = &mut object.data;
        result.heard_at = Some(now);
        match why {
            None => result.asked_at = Some(now),
            Some(why) => {
                result.attempts += 1;
                // The callback may have arrived despite the failed request.
                if result.attempts >= MAX_ATTEMPTS && !result.status.is_final() {
                    (result.status, result.message) = (TaskStatus::Errored, why);
                }
            }
        }
        Ok::<_, store::Error>(())
    };
    context.store.change(result.id, now, change).await?;
    Ok(())
}

async fn give_up(context: &Context, result: &Object<TaskResult>) -> Result<(), store::Error> {
    let now = context.now();
    let change = |object: &mut Object<TaskResult>| {
        if !object.data.status.is_final() {
            let words = format!("it sent no result for {} minutes", progress::IDLE_TIMEOUT.as_mins());
            (object.data.status, object.data.message) = (TaskStatus::Errored, words);
        }
        Ok::<_, store::Error>(())
    };
    context.store.change(result.id, now, change).await?;
    Ok(())
}

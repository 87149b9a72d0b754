//! Run tasks and their workspace attachments.

use checks::{Finding, Report, Summary};
use engine::Refusal;
use lifecycle::id::{OrganizationId, RunTaskId};
use store::{
    Object, ObjectFilter, Run, RunTask, TaskResult, TaskStatus, TaskTerms, Workspace, WorkspaceTask,
};

use crate::notifications::check_url;
use crate::{Admin, check_name, or_not_found};

const MAX_MESSAGE_BYTES: usize = 8_000;

/// The attributes to set on a run task. `None` leaves an attribute unchanged.
#[derive(Debug, Clone, Default)]
pub struct RunTaskChange {
    /// The name, unique within the organization.
    pub name: Option<String>,
    /// The task's description.
    pub description: Option<String>,
    /// Whether the task is enabled.
    pub enabled: Option<bool>,
    /// The endpoint's URL.
    pub url: Option<String>,
    /// The HMAC key that signs requests. Empty disables signing.
    pub hmac_key: Option<String>,
    /// The global configuration, and whether it is enabled.
    pub global_configuration: Option<Option<(TaskTerms, bool)>>,
}

/// A run task with its URL and attachments.
#[derive(Debug, Clone, PartialEq)]
pub struct RunTaskView {
    /// The stored task.
    pub task: Object<RunTask>,
    /// The endpoint's URL.
    pub url: String,
    /// The IDs of the task's workspace attachments.
    pub workspace_tasks: Vec<lifecycle::id::WorkspaceTaskId>,
}

/// The body of a run task's callback.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunTaskCallback {
    /// Whether the task is running, has passed or has failed.
    pub status: TaskStatus,
    /// The message to show to users.
    pub message: Option<String>,
    /// A URL with further details.
    pub details: Option<String>,
    /// The outcomes. If there are any, they replace those of an earlier callback.
    pub outcomes: Vec<Finding>,
}

/// Splits a global configuration into its enabled and disabled forms.
fn by_state(global: Option<(TaskTerms, bool)>) -> (Option<TaskTerms>, Option<TaskTerms>) {
    match global {
        Some((terms, true)) => (Some(terms), None),
        other => (None, other.map(|(terms, _)| terms)),
    }
}

impl Admin {
    /// Loads a run task's URL and attachments for display.
    pub async fn run_task_view(&self, task: Object<RunTask>) -> Result<RunTaskView, store::Error> {
        let url = self.store().blobs().read_secret(task.data.url).await?;
        let named = ObjectFilter { names: Some(vec![task.id.to_string()]), ..ObjectFilter::default() };
        let attached: Vec<Object<WorkspaceTask>> = self.store().all_matching(&named).await?;
        Ok(RunTaskView { task, url, workspace_tasks: attached.into_iter().map(|one| one.id).collect() })
    }

    /// Creates a run task, verifying its endpoint first if it is enabled.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if an attribute is invalid or verification fails.
    pub async fn create_run_task(
        &self,
        organization: OrganizationId,
        change: RunTaskChange,
    ) -> Result<Object<RunTask>, Refusal> {
        let name = change.name.clone().unwrap_or_default();
        check_name(&name, 90)?;
        let url = check_url(change.url.as_deref().unwrap_or_default())?.to_owned();
        let (everywhere, disabled_terms) = by_state(change.global_configuration.clone().flatten());
        let data = RunTask {
            description: change.description.clone().unwrap_or_default(),
            enabled: change.enabled.unwrap_or(true),
            url: self.store().blobs().put_secret(&url).await?,
            hmac_key: self.hmac_key(change.hmac_key.as_deref()).await?,
            everywhere,
            disabled_terms,
        };
        if data.enabled {
            self.port().verify_run_task(&url, change.hmac_key.as_deref().unwrap_or_default()).await?;
        }
        self.create_object(Object::new(organization, organization, Some(name), data, self.engine.now())).await
    }

    /// Updates a run task, without affecting existing runs. An enabled task is verified again if the request sets its
    /// URL or key, or enables it.
    ///
    /// # Errors
    /// See [`create_run_task`](Self::create_run_task).
    pub async fn change_run_task(
        &self,
        task: &Object<RunTask>,
        change: RunTaskChange,
    ) -> Result<Object<RunTask>, Refusal> {
        self.refuse_file_managed(task.id)?;
        let name = change.name.clone().unwrap_or_else(|| task.name().to_owned());
        check_name(&name, 90)?;
        let mut data = task.data.clone();
        let is_asked_anew = change.url.is_some() || change.hmac_key.is_some() || change.enabled == Some(true);
        if let Some(url) = &change.url {
            data.url = self.store().blobs().put_secret(check_url(url)?).await?;
        }
        if change.hmac_key.is_some() {
            data.hmac_key = self.hmac_key(change.hmac_key.as_deref()).await?;
        }
        data.description = change.description.unwrap_or(data.description);
        data.enabled = change.enabled.unwrap_or(data.enabled);
        if let Some(global) = change.global_configuration {
            (data.everywhere, data.disabled_terms) = by_state(global);
        }
        if data.enabled && is_asked_anew {
            let url = self.store().blobs().read_secret(data.url).await?;
            let key = match data.hmac_key {
                Some(key) => self.store().blobs().read_secret(key).await?,
                None => String::new(),
            };
            self.port().verify_run_task(&url, &key).await?;
        }
        let change = move |object: &mut Object<RunTask>| {
            (object.name, object.data) = (Some(name), data);
            Ok(())
        };
        self.update_object(task.id, change).await
    }

    async fn hmac_key(&self, key: Option<&str>) -> Result<Option<store::Digest>, Refusal> {
        match key {
            None | Some("") => Ok(None),
            Some(key) => Ok(Some(self.store().blobs().put_secret(key).await?)),
        }
    }

    /// Deletes a run task and its attachments, without affecting existing runs.
    pub async fn delete_run_task(&self, id: RunTaskId) -> Result<(), Refusal> {
        self.refuse_file_managed(id)?;
        let named = ObjectFilter { names: Some(vec![id.to_string()]), ..ObjectFilter::default() };
        for attached in self.store().all_matching::<WorkspaceTask>(&named).await? {
            self.delete_object::<WorkspaceTask>(attached.id).await?;
        }
        self.delete_object::<RunTask>(id).await
    }

    /// Attaches a run task to a workspace.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for another organization's task, or [`Refusal::Invalid`] if it is already attached.
    pub async fn attach_run_task(
        &self,
        workspace: &Workspace,
        task: RunTaskId,
        terms: TaskTerms,
    ) -> Result<Object<WorkspaceTask>, Refusal> {
        let known: Object<RunTask> = or_not_found(self.store().object(task).await, || task.described())?;
        if known.organization != workspace.organization {
            return Err(Refusal::not_found(task.described()));
        }
        self.refuse_file_managed(task)?;
        let data = WorkspaceTask { task, terms };
        let name = Some(task.to_string());
        self.create_object(Object::new(workspace.organization, workspace.id, name, data, self.engine.now()))
            .await
    }

    /// Returns the endpoint URL of a task result.
    pub async fn url_of_task(&self, result: &Object<TaskResult>) -> Result<String, store::Error> {
        self.store().blobs().read_secret(result.data.url).await
    }

    /// Records a run task's callback.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if the task has already finished or timed out.
    pub async fn record_task_callback(
        &self,
        run: &Run,
        result: &Object<TaskResult>,
        answer: RunTaskCallback,
    ) -> Result<Object<TaskResult>, Refusal> {
        let has_message = answer.message.is_some();
        let summary =
            Summary { line: String::new(), text: answer.message.unwrap_or_default(), url: answer.details };
        let report = Report { summary, findings: answer.outcomes, more: 0 };
        let (Summary { mut text, url, .. }, outcomes) = self.engine.keep_task_report(run, report).await?;
        text.truncate(text.floor_char_boundary(MAX_MESSAGE_BYTES));
        let now = self.engine.now();
        let change = move |object: &mut Object<TaskResult>| {
            let result = &mut object.data;
            if result.status.is_final() {
                let why = format!("this task already has a result: {}", result.status.as_str());
                return Err(Refusal::Conflict(why));
            }
            result.status = answer.status;
            if has_message {
                result.message = text;
            }
            result.details = url.or(result.details.take());
            result.outcomes = outcomes.or(result.outcomes);
            result.heard_at = Some(now);
            // A callback proves that the request arrived, even if its response was lost.
            result.asked_at.get_or_insert(now);
            Ok(())
        };
        self.update_object(result.id, change).await
    }
}

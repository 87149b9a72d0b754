//! Run tasks: which other systems are asked about runs, and in which workspaces.

use lifecycle::id::{OrganizationId, RunTaskId};
use store::{Object, ObjectFilter, RunTask, TaskResult, TaskStatus, TaskTerms, Workspace, WorkspaceTask};

use super::notifications::check_url;
use super::{check_name, found};
use crate::{Engine, Refusal, run_tasks};

/// What a request makes of a run task. `None` is what it says nothing of.
#[derive(Debug, Clone, Default)]
pub struct RunTaskChange {
    /// Unique in its organization.
    pub name: Option<String>,
    /// What it is for.
    pub description: Option<String>,
    /// Whether it is asked at all.
    pub enabled: Option<bool>,
    /// Where it is asked.
    pub url: Option<String>,
    /// What requests are signed with; an empty one for none.
    pub hmac_key: Option<String>,
    /// The terms for every workspace, and whether they are enabled.
    pub everywhere: Option<Option<(TaskTerms, bool)>>,
}

/// A run task, with where it is asked.
#[derive(Debug, Clone, PartialEq)]
pub struct ShownRunTask {
    /// Its record.
    pub task: Object<RunTask>,
    /// Where.
    pub url: String,
    /// The ids of what has it asked in workspaces.
    pub workspace_tasks: Vec<lifecycle::id::WorkspaceTaskId>,
}

/// What another system says of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskAnswer {
    /// That it is working on it, that the run may go on, or that it objects.
    pub status: TaskStatus,
    /// In its words.
    pub message: Option<String>,
    /// Where it says more.
    pub details: Option<String>,
}

/// The enabled and the disabled terms of a global configuration.
fn by_state(global: Option<(TaskTerms, bool)>) -> (Option<TaskTerms>, Option<TaskTerms>) {
    match global {
        Some((terms, true)) => (Some(terms), None),
        other => (None, other.map(|(terms, _)| terms)),
    }
}

impl Engine {
    /// The task with where it is asked.
    ///
    /// # Errors
    /// Of the store.
    pub async fn shown_run_task(&self, task: Object<RunTask>) -> Result<ShownRunTask, store::Error> {
        let url = self.context.reveal(task.data.url).await?;
        let named = ObjectFilter { names: Some(vec![task.id.to_string()]), ..ObjectFilter::default() };
        let attached: Vec<Object<WorkspaceTask>> = self.context.store.all_matching(&named).await?;
        Ok(ShownRunTask { task, url, workspace_tasks: attached.into_iter().map(|one| one.id).collect() })
    }

    /// Makes a run task. One that is on is tried first.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] with the place, also if nobody answers at the address.
    pub async fn create_run_task(
        &self,
        organization: OrganizationId,
        change: RunTaskChange,
    ) -> Result<Object<RunTask>, Refusal> {
        let name = change.name.clone().unwrap_or_default();
        check_name(&name, 90)?;
        let url = check_url(change.url.as_deref().unwrap_or_default())?.to_owned();
        let (everywhere, disabled_terms) = by_state(change.everywhere.clone().flatten());
        let data = RunTask {
            description: change.description.clone().unwrap_or_default(),
            enabled: change.enabled.unwrap_or(true),
            url: self.context.hide(&url).await?,
            hmac_key: self.hmac_key(change.hmac_key.as_deref()).await?,
            everywhere,
            disabled_terms,
        };
        if data.enabled {
            self.try_task(&url, change.hmac_key.as_deref().unwrap_or_default()).await?;
        }
        self.keep(Object::new(organization, organization, Some(name), data, self.now())).await
    }

    /// Changes a run task. One that is on afterwards is tried first, if it is asked in another way. Runs that were asked about already
    /// are not affected.
    ///
    /// # Errors
    /// As [`create_run_task`](Self::create_run_task).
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
            data.url = self.context.hide(check_url(url)?).await?;
        }
        if change.hmac_key.is_some() {
            data.hmac_key = self.hmac_key(change.hmac_key.as_deref()).await?;
        }
        data.description = change.description.unwrap_or(data.description);
        data.enabled = change.enabled.unwrap_or(data.enabled);
        if let Some(global) = change.everywhere {
            (data.everywhere, data.disabled_terms) = by_state(global);
        }
        if data.enabled && is_asked_anew {
            let url = self.context.reveal(data.url).await?;
            let key = match data.hmac_key {
                Some(key) => self.context.reveal(key).await?,
                None => String::new(),
            };
            self.try_task(&url, &key).await?;
        }
        let change = move |object: &mut Object<RunTask>| {
            (object.name, object.data) = (Some(name), data);
            Ok(())
        };
        self.alter(task.id, change).await
    }

    async fn hmac_key(&self, key: Option<&str>) -> Result<Option<store::Digest>, Refusal> {
        match key {
            None | Some("") => Ok(None),
            Some(key) => Ok(Some(self.context.hide(key).await?)),
        }
    }

    async fn try_task(&self, url: &str, key: &str) -> Result<(), Refusal> {
        let answer = run_tasks::send(&self.context, url, key, &run_tasks::trial()).await;
        if answer.successful {
            return Ok(());
        }
        let detail = format!("the URL did not accept the test request: {}", run_tasks::refusal(&answer));
        Err(Refusal::Invalid { pointer: "/data/attributes/url", detail })
    }

    /// Removes a run task, wherever it is asked. Runs that were asked about already are not affected.
    ///
    /// # Errors
    /// Of the store.
    pub async fn delete_run_task(&self, id: RunTaskId) -> Result<(), Refusal> {
        self.refuse_file_managed(id)?;
        let named = ObjectFilter { names: Some(vec![id.to_string()]), ..ObjectFilter::default() };
        for attached in self.context.store.all_matching::<WorkspaceTask>(&named).await? {
            self.discard::<WorkspaceTask>(attached.id).await?;
        }
        self.discard::<RunTask>(id).await
    }

    /// Has a task asked in the workspace.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for a task of another organization; [`Refusal::Invalid`] for one that is asked there already.
    pub async fn attach_run_task(
        &self,
        workspace: &Workspace,
        task: RunTaskId,
        terms: TaskTerms,
    ) -> Result<Object<WorkspaceTask>, Refusal> {
        let known: Object<RunTask> = found(self.context.store.object(task).await, || task.described())?;
        if known.organization != workspace.organization {
            return Err(Refusal::not_found(task.described()));
        }
        self.refuse_file_managed(task)?;
        let data = WorkspaceTask { task, terms };
        let name = Some(task.to_string());
        self.keep(Object::new(workspace.organization, workspace.id, name, data, self.now())).await
    }

    /// Where the other system was asked.
    ///
    /// # Errors
    /// Of the store.
    pub async fn url_of_task(&self, result: &Object<TaskResult>) -> Result<String, store::Error> {
        self.context.reveal(result.data.url).await
    }

    /// Takes the answer of another system. Its last word counts as long as it is waited for.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if it has answered already, or its time is over.
    pub async fn answer_task(
        &self,
        result: &Object<TaskResult>,
        answer: TaskAnswer,
    ) -> Result<Object<TaskResult>, Refusal> {
        let now = self.now();
        let change = move |object: &mut Object<TaskResult>| {
            let result = &mut object.data;
            if result.status.is_final() {
                let why = format!("this task already has a result: {}", result.status.as_str());
                return Err(Refusal::Conflict(why));
            }
            result.status = answer.status;
            result.message = answer.message.unwrap_or(std::mem::take(&mut result.message));
            result.details = answer.details.or(result.details.take());
            result.heard_at = Some(now);
            // it has the question, whatever became of its answer to that
            result.asked_at.get_or_insert(now);
            Ok(())
        };
        self.alter(result.id, change).await
    }
}

//! Scopes for run tasks and their results.

use authz::Principal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{RunId, RunTaskId, TaskResultId, TaskStageId, WorkspaceTaskId};
use store::{Object, Run, RunTask, TaskResult, TaskStageRecord, Workspace, WorkspaceTask};

use super::super::permission::{Action, RunTaskToken};
use super::{PathValues, Scope, Variable, id_variable};
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, or_not_found};

/// A run task. Requires the declared permission in its organization.
pub(crate) struct OnRunTask {
    pub(crate) reader: Reader,
    pub(crate) task: Object<RunTask>,
    _checked: (),
}

impl Scope for OnRunTask {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "run task";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<RunTaskId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: RunTaskId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let task: Object<RunTask> = or_not_found(reader.api.store().object(id).await, not_found)?;
        reader.api.admin().authorize_in_organization(
            reader.user.principal(),
            task.organization,
            permission,
        )?;
        Ok(Self { reader, task, _checked: () })
    }
}

/// A workspace run task. Requires the declared permission in its workspace.
pub(crate) struct OnWorkspaceTask {
    pub(crate) reader: Reader,
    pub(crate) workspace: Workspace,
    pub(crate) task: Object<WorkspaceTask>,
    _checked: (),
}

impl Scope for OnWorkspaceTask {
    type Permission = Action;
    const NAME: &'static str = "run task in a workspace";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<lifecycle::id::WorkspaceId>(), id_variable::<WorkspaceTaskId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let workspace = reader.workspace_for(names.id()?, permission).await?;
        let task = reader.object_in(&workspace.id.to_string(), names.id()?).await?;
        Ok(Self { reader, workspace, task, _checked: () })
    }
}

/// A run's task stage. Requires the declared permission in its workspace.
pub(crate) struct OnTaskStage {
    pub(crate) reader: Reader,
    pub(crate) run: Run,
    pub(crate) workspace: Workspace,
    /// The requested stage, which is not yet known to exist.
    pub(crate) stage: TaskStageId,
    _checked: (),
}

impl Scope for OnTaskStage {
    type Permission = Action;
    const NAME: &'static str = "task stage";

    fn run(&self) -> Option<RunId> {
        Some(self.run.id)
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TaskStageId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: TaskStageId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let run = match reader.api.store().object::<TaskStageRecord>(id).await {
            // A policy-only stage has no record, and its ID derives from the run's.
            Err(store::Error::NotFound(_)) => id.sibling(),
            stage => stage?.parent.parse().map_err(|_| not_found())?,
        };
        let run = or_not_found(reader.api.store().run(run).await, not_found)?;
        let workspace = reader.within(run.workspace, permission, not_found).await?;
        Ok(Self { reader, run, workspace, stage: id, _checked: () })
    }
}

/// A run task result. Requires the declared permission in its workspace.
pub(crate) struct OnTaskResult {
    pub(crate) reader: Reader,
    pub(crate) run: Run,
    pub(crate) result: Object<TaskResult>,
    _checked: (),
}

impl Scope for OnTaskResult {
    type Permission = Action;
    const NAME: &'static str = "task result";

    fn run(&self) -> Option<RunId> {
        Some(self.run.id)
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TaskResultId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: TaskResultId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let result: Object<TaskResult> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let run = result.parent.parse().map_err(|_| not_found())?;
        let run = or_not_found(reader.api.store().run(run).await, not_found)?;
        reader.within(run.workspace, permission, not_found).await?;
        Ok(Self { reader, run, result, _checked: () })
    }
}

/// A task result, accessible only with the callback token that was issued for it.
pub(crate) struct OnTaskCallback {
    pub(crate) reader: Reader,
    pub(crate) run: Run,
    pub(crate) result: Object<TaskResult>,
    _checked: (),
}

impl Scope for OnTaskCallback {
    type Permission = RunTaskToken;
    const NAME: &'static str = "own answer";

    fn run(&self) -> Option<RunId> {
        Some(self.run.id)
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TaskResultId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: RunTaskToken) -> Result<Self> {
        let id: TaskResultId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        match reader.user.principal() {
            Principal::Task(asked, _) if asked == id => {}
            _ => return Err(not_found()),
        }
        let result: Object<TaskResult> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let run = result.parent.parse().map_err(|_| not_found())?;
        let run = or_not_found(reader.api.store().run(run).await, not_found)?;
        Ok(Self { reader, run, result, _checked: () })
    }
}

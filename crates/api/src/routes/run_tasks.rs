//! Run tasks and their attachments to workspaces.

use admin::RunTaskChange;
use lifecycle::access::Action;
use lifecycle::id::RunTaskId;
use lifecycle::{OrganizationPermissionSet, TaskStage, integration};
use store::{Object, ObjectFilter, RunTask, TaskTerms, WorkspaceTask};
use wire::{
    Body, GlobalTask, Included, One, Patch, RunTaskAttributes, RunTaskSettings, WorkspaceTaskAttributes,
    WorkspaceTaskSettings,
};

use super::organizations::invalid_attribute;
use crate::document::run_task;
use crate::jsonapi::{ApiError, Fault, Include, Parameter, Result, identity, paginate};
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOrganization, OnRunTask, OnWorkspace, OnWorkspaceTask,
    Operation, Page, delete, get, patch, post,
};
use crate::reader::Reader;

const INCLUDES: [&str; 2] = ["workspace_tasks", "workspace_tasks.workspace"];
const SEARCH: [Parameter; 1] = [Parameter::new("q", "Filters by name substring.")];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_RUN_TASKS;
    const ALL: &str = "/api/v2/organizations/{organization}/tasks";
    const ONE: &str = "/api/v2/tasks/{run_task}";
    const IN_WORKSPACE: &str = "/api/v2/workspaces/{workspace}/tasks";
    const ONE_IN_WORKSPACE: &str = "/api/v2/workspaces/{workspace}/tasks/{workspace_task}";
    vec![
        get(ALL, SEE).summary("Lists the run tasks.").includes(&INCLUDES).parameters(&SEARCH).to(list),
        post(ALL, MANAGE).summary("Creates a run task.").to(create),
        get(ONE, SEE).summary("Reads a run task, without its HMAC key.").includes(&INCLUDES).to(read),
        patch(ONE, MANAGE).summary("Updates a run task.").to(change),
        delete(ONE, MANAGE)
            .summary("Deletes a run task, and detaches it from all workspaces.")
            .refuses()
            .to(remove),
        get("/api/v2/tasks/{run_task}/relationships/workspace-tasks", SEE)
            .summary("Lists the workspaces that use a run task.")
            .to(list_workspaces),
        get(IN_WORKSPACE, Action::Read).summary("Lists the run tasks of a workspace.").to(list_in_workspace),
        post(IN_WORKSPACE, Action::ManageRunTasks)
            .summary("Attaches a run task to a workspace.")
            .refuses()
            .to(attach),
        get(ONE_IN_WORKSPACE, Action::Read)
            .summary("Reads a workspace's settings for a run task.")
            .to(read_in_workspace),
        patch(ONE_IN_WORKSPACE, Action::ManageRunTasks)
            .summary("Updates a workspace's settings for a run task.")
            .to(change_in_workspace),
        delete(ONE_IN_WORKSPACE, Action::ManageRunTasks)
            .summary("Detaches a run task from a workspace.")
            .refuses()
            .to(detach),
    ]
}

impl Reader {
    async fn run_task(&self, task: Object<RunTask>) -> Result<wire::RunTask> {
        let organization = self.user.authorizer.organization_name(task.organization).to_owned();
        let shown = self.api.admin().run_task_view(task).await?;
        Ok(run_task::task(&shown, &organization, self.definition(shown.task.id)))
    }

    fn workspace_task(&self, one: &Object<WorkspaceTask>) -> wire::WorkspaceTask {
        run_task::in_workspace(one, self.definition(one.id))
    }
}

impl Reader {
    /// Lists the task's attachments to workspaces that the user may read.
    async fn attached(
        &self,
        task: RunTaskId,
        include: &Include,
        included: &mut Included,
    ) -> Result<Vec<wire::WorkspaceTask>> {
        let named = ObjectFilter { names: Some(vec![task.to_string()]), ..ObjectFilter::default() };
        let mut seen = Vec::new();
        for one in self.api.store().all_matching::<WorkspaceTask>(&named).await? {
            let Ok(workspace) = one.parent.parse() else { continue };
            let workspace = self.api.store().workspace(workspace).await?;
            if self.user.access(&workspace).allows(Action::Read) {
                seen.push(self.workspace_task(&one));
                if include.has("workspace_tasks.workspace") {
                    included.add(&self.workspace_resource(&workspace).await?);
                }
            }
        }
        if include.reaches("workspace_tasks") {
            seen.iter().for_each(|one| included.add(one));
        }
        Ok(seen)
    }
}

fn stages(place: &str, words: &[String]) -> Result<Vec<TaskStage>> {
    let stage = |word: &String| {
        integration::task_stage(word).map_err(|why| invalid_attribute(place, &format!("{word:.40?} {why}")))
    };
    words.iter().map(stage).collect()
}

fn is_mandatory(place: &str, level: &str) -> Result<bool> {
    match level {
        "" => Ok(false),
        _ => integration::is_mandatory(level)
            .map_err(|why| invalid_attribute(place, &format!("{level:.40?} {why}"))),
    }
}

fn parse_global_configuration(configuration: GlobalTask) -> Result<Option<(TaskTerms, bool)>> {
    let terms = TaskTerms {
        stages: stages("global-configuration/stages", &configuration.stages)?,
        is_mandatory: is_mandatory(
            "global-configuration/enforcement-level",
            configuration.enforcement_level.as_ref(),
        )?,
    };
    Ok(Some((terms, configuration.enabled)))
}

/// Converts the request attributes to a [`RunTaskChange`].
fn change_of(settings: RunTaskSettings) -> Result<RunTaskChange> {
    let RunTaskSettings { name, url, description, enabled, hmac_key, global_configuration } = settings;
    let text = |patch: Patch<String>| match patch {
        Patch::Keep => None,
        Patch::Clear => Some(String::new()),
        Patch::Set(text) => Some(text),
    };
    Ok(RunTaskChange {
        name: text(name),
        url: text(url),
        description: text(description),
        enabled: enabled.apply(None),
        // The key reads back as `null`, so only an empty string removes it.
        hmac_key: hmac_key.apply(None),
        global_configuration: match global_configuration {
            Patch::Keep => None,
            Patch::Clear => Some(None),
            Patch::Set(configuration) => Some(parse_global_configuration(configuration)?),
        },
    })
}

/// Applies `settings` to a workspace task's stages and enforcement level.
fn terms(settings: WorkspaceTaskSettings, before: Option<TaskTerms>) -> Result<TaskTerms> {
    let WorkspaceTaskSettings { enforcement_level, stage, stages: all } = settings;
    let before = before.unwrap_or_default();
    let given = all.apply(None).filter(|all| !all.is_empty()).or_else(|| Some(vec![stage.apply(None)?]));
    let asked = match given {
        Some(words) => stages("stages", &words)?,
        None => before.stages,
    };
    let is_mandatory = match enforcement_level.apply(None) {
        Some(level) => is_mandatory("enforcement-level", &level)?,
        None => before.is_mandatory,
    };
    Ok(TaskTerms { stages: asked, is_mandatory })
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<RunTaskAttributes>> {
    let search = request.query.get("q").map(str::to_owned);
    let filter = ObjectFilter { search, ..ObjectFilter::within(on.id) };
    let found = on.reader.api.store().objects::<RunTask>(&filter, request.page).await?;
    let mut documents = Vec::with_capacity(found.items.len());
    let mut included = Included::default();
    for task in found.items {
        if request.include.reaches("workspace_tasks") {
            on.reader.attached(task.id, &request.include, &mut included).await?;
        }
        documents.push(on.reader.run_task(task).await?);
    }
    Ok(request.paged(found.total, documents).including(included))
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<RunTaskSettings>>,
) -> Result<Created<One<RunTaskAttributes>>> {
    let change = change_of(request.body.data.attributes)?;
    let created = on.reader.api.admin().create_run_task(on.id, change).await?;
    Ok(Created(on.reader.run_task(created).await?.into()))
}

async fn read(on: OnRunTask, request: AuthorizedRequest) -> Result<One<RunTaskAttributes>> {
    let mut included = Included::default();
    if request.include.reaches("workspace_tasks") {
        on.reader.attached(on.task.id, &request.include, &mut included).await?;
    }
    Ok(One::from(on.reader.run_task(on.task).await?).including(included))
}

async fn change(
    on: OnRunTask,
    request: AuthorizedRequest<Body<RunTaskSettings>>,
) -> Result<One<RunTaskAttributes>> {
    let change = change_of(request.body.data.attributes)?;
    let changed = on.reader.api.admin().change_run_task(&on.task, change).await?;
    Ok(on.reader.run_task(changed).await?.into())
}

async fn remove(on: OnRunTask, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_run_task(on.task.id).await?;
    Ok(NoContent)
}

async fn list_workspaces(on: OnRunTask, request: AuthorizedRequest) -> Result<Page<WorkspaceTaskAttributes>> {
    let seen = on.reader.attached(on.task.id, &request.include, &mut Included::default()).await?;
    let cut = paginate(request.page, seen);
    Ok(request.paged(cut.total, cut.items))
}

async fn list_in_workspace(
    on: OnWorkspace,
    request: AuthorizedRequest,
) -> Result<Page<WorkspaceTaskAttributes>> {
    let within = ObjectFilter::within(on.workspace.id);
    let found = on.reader.api.store().objects::<WorkspaceTask>(&within, request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(|one| on.reader.workspace_task(one)).collect()))
}

async fn attach(
    on: OnWorkspace,
    request: AuthorizedRequest<Body<WorkspaceTaskSettings>>,
) -> Result<Created<One<WorkspaceTaskAttributes>>> {
    let missing =
        || ApiError::invalid(vec![Fault::at("/data/relationships/task", "the run task is required")]);
    let task = identity(request.body.data.relationships.id("task").ok_or_else(missing)?)?;
    let terms = terms(request.body.data.attributes, None)?;
    let created = on.reader.api.admin().attach_run_task(&on.workspace, task, terms).await?;
    Ok(Created(on.reader.workspace_task(&created).into()))
}

async fn read_in_workspace(
    on: OnWorkspaceTask,
    _: AuthorizedRequest,
) -> Result<One<WorkspaceTaskAttributes>> {
    Ok(on.reader.workspace_task(&on.task).into())
}

async fn change_in_workspace(
    on: OnWorkspaceTask,
    request: AuthorizedRequest<Body<WorkspaceTaskSettings>>,
) -> Result<One<WorkspaceTaskAttributes>> {
    let terms = terms(request.body.data.attributes, Some(on.task.data.terms.clone()))?;
    let change = move |object: &mut Object<WorkspaceTask>| {
        object.data.terms = terms;
        Ok(())
    };
    let changed = on.reader.api.admin().update_object(on.task.id, change).await?;
    Ok(on.reader.workspace_task(&changed).into())
}

async fn detach(on: OnWorkspaceTask, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<WorkspaceTask>(on.task.id).await?;
    tracing::info!(workspace = %on.workspace.name, by = %on.reader.user.name, "a run task was detached");
    Ok(NoContent)
}

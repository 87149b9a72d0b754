//! API-managed workspaces. Config file workspaces are read-only, but can move between projects unless their block names
//! one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lifecycle::access::{Action, ProjectRights};
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};
use lifecycle::{Event, OrganizationRights, Stage};
use store::{NewWorkspace, Origin, RecordError, Run, RunUpdate, Settings, StateKeeper, Workspace};

use super::{check_name, taken};
use crate::workspaces::sync;
use crate::{Engine, Refusal};

/// How long a request waits for the end of runs that it canceled.
const PATIENCE: Duration = Duration::from_secs(20);

/// The attributes of a new workspace.
#[derive(Debug, Clone, Default)]
pub struct WorkspaceRequest {
    /// The workspace's name.
    pub name: String,
    /// The project, or `None` for the organization's default project.
    pub project: Option<ProjectId>,
    /// The key-value tags.
    pub tags: BTreeMap<String, String>,
    /// The tags without values.
    pub tag_names: BTreeSet<String>,
    /// The workspace's settings.
    pub settings: Settings,
}

fn refuse_apply(workspace: &Workspace, run: &Run) -> Result<(), Refusal> {
    if run.state.stage() != Stage::Apply {
        return Ok(());
    }
    let why =
        format!("run {} of workspace {} is being applied; wait for it to finish", run.id, workspace.name);
    Err(Refusal::Conflict(why))
}

/// The store also refuses the name of a removed workspace that has resources.
fn name_refusal(error: store::Error) -> Refusal {
    match error {
        store::Error::Refused(detail) => Refusal::Invalid { pointer: "/data/attributes/name", detail },
        other => taken(other, "workspace"),
    }
}

impl Engine {
    /// Creates a workspace.
    ///
    /// # Errors
    /// [`Refusal`] if the project or permission is missing, or the name is invalid or taken.
    pub async fn create_workspace(
        &self,
        who: &str,
        organization: OrganizationId,
        request: WorkspaceRequest,
    ) -> Result<Workspace, Refusal> {
        let project = request.project.unwrap_or_else(|| organization.default_project());
        self.authorize_in_organization(who, organization, OrganizationRights::SEE)?;
        let project = self.project_for(who, project, ProjectRights::CREATE_WORKSPACES).await?;
        if project.organization != organization {
            return Err(Refusal::not_found(project.id.described()));
        }
        self.check_tags(organization, project.id, &request.tags).await?;
        self.check_tag_names(organization, project.id, &request.tag_names).await?;
        check_name(&request.name, 90)?;
        self.not_a_name_of_file(organization, &request.name)?;
        let new = NewWorkspace {
            organization,
            project: project.id,
            tags: request.tags,
            tag_names: request.tag_names,
            settings: request.settings,
            ..NewWorkspace::named(request.name, self.context.now())
        };
        let made = self.context.store.create_workspace(new).await.map_err(name_refusal)?;
        self.context.watched.invalidate();
        if self.directory().knows_projects() {
            self.context.read_directory().await?;
        }
        tracing::info!(workspace = %made.name, by = who, "made");
        Ok(made)
    }

    /// Atomically updates an API-managed workspace, optionally moving it to `project` and replacing its tag bindings.
    ///
    /// # Errors
    /// [`Refusal`] if workspace or project permission is missing, the config file defines the workspace, or `change`
    /// fails.
    pub async fn change_workspace(
        &self,
        who: &str,
        id: WorkspaceId,
        project: Option<ProjectId>,
        tags: Option<BTreeMap<String, String>>,
        change: impl FnOnce(&mut Workspace, &mut Settings) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<Workspace, Refusal> {
        let workspace = self.workspace_for(who, id, Action::Manage).await?;
        self.not_in_file(&workspace)?;
        let project = match project.filter(|project| *project != workspace.project) {
            Some(project) => self.project_to_move_to(who, &workspace, project).await?,
            None => workspace.project,
        };
        if let Some(tags) = &tags {
            self.check_tags(workspace.organization, project, tags).await?;
        }
        let engine = self.clone();
        let changed =
            self.context.store.change_workspace(id, tags, self.context.now(), move |workspace, settings| {
                let before = workspace.name.clone();
                change(workspace, settings)?;
                workspace.project = project;
                check_name(&workspace.name, 90)?;
                if workspace.name == before {
                    Ok(())
                } else {
                    engine.not_a_name_of_file(workspace.organization, &workspace.name)
                }
            });
        let changed = changed.await.map_err(|refusal| match refusal {
            Refusal::Failed(error) => name_refusal(error),
            other => other,
        })?;
        self.context.watched.invalidate();
        Box::pin(sync::revisit(&self.context)).await;
        // Remote state sharing may have changed.
        self.context.read_directory().await?;
        Ok(changed)
    }

    /// Stores a secret backend argument, for [`Settings::backend_secrets`].
    pub async fn store_backend_secret(&self, value: &serde_json::Value) -> Result<store::Digest, Refusal> {
        Ok(self.context.hide_json(value).await?)
    }

    /// Rejects the name of a config file workspace, which may not be in the store yet.
    fn not_a_name_of_file(&self, organization: OrganizationId, name: &str) -> Result<(), Refusal> {
        if organization == OrganizationId::OF_FILE && self.context.config().workspaces.contains_key(name) {
            return Err(taken(store::Error::Exists(name.to_owned()), "workspace"));
        }
        Ok(())
    }

    /// Checks that the workspace is API-managed.
    ///
    /// # Errors
    /// [`Refusal::Invalid`], naming its location in the config file.
    pub fn not_in_file(&self, workspace: &Workspace) -> Result<(), Refusal> {
        if workspace.origin == Origin::Api {
            return Ok(());
        }
        let config = self.config();
        let name = &workspace.name;
        let detail = match config.workspaces.get(name) {
            Some(block) => format!(
                "the workspace {name} is defined in the config file: change it there, at {}",
                block.defined_at
            ),
            None => format!(
                "the workspace {name} was removed from the config file: restore its block to change it"
            ),
        };
        Err(Refusal::Invalid { pointer: "", detail })
    }

    /// Deletes an API-managed or removed workspace. With `safely`, or if the caller may not force deletion
    /// (`Directory::may_force_delete`), it must have no resources.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, the config file defines the workspace, an apply is running, or resources
    /// remain.
    pub async fn delete_workspace(&self, who: &str, id: WorkspaceId, safely: bool) -> Result<(), Refusal> {
        let workspace = self.workspace_for(who, id, Action::Delete).await?;
        if !workspace.is_deletable() {
            self.not_in_file(&workspace)?;
        }
        if safely || !self.directory().may_force_delete(who, &workspace) {
            self.refuse_unless_empty(&workspace).await?;
        }
        self.end_and_delete(std::slice::from_ref(&workspace)).await?;
        Box::pin(sync::revisit(&self.context)).await;
        tracing::info!(workspace = %workspace.name, by = who, "deleted");
        Ok(())
    }

    /// Checks that deletion is safe. Clients match these messages (docs/reference/api.md, "Workspaces").
    async fn refuse_unless_empty(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let store = &self.context.store;
        if workspace.lock.is_some() || !store.queue(workspace.id).await?.is_empty() {
            return Err(Refusal::Conflict("the workspace is locked, or has an unfinished run".to_owned()));
        }
        if let Some(StateKeeper::Backend(kind)) = &workspace.state_keeper {
            return Err(Refusal::Conflict(format!(
                "it is not safe to delete the workspace: its backend {kind:?} stores its state, so Signalbox cannot \
                 tell whether it still manages resources"
            )));
        }
        let Some(state) = store.current_state(workspace.id).await? else { return Ok(()) };
        let resources =
            store.blobs().state_resource_count(state.digest).await.map_err(|error| match error {
                store::ReadStateError::Store(error) => Refusal::Failed(error),
                store::ReadStateError::Invalid(why) => {
                    Refusal::Conflict(format!("its state can't be read: {why}"))
                }
            })?;
        if resources == 0 {
            return Ok(());
        }
        let count = text::count(resources, "resource");
        Err(Refusal::Conflict(format!(
            "it is not safe to delete the workspace: it is still managing {count}"
        )))
    }

    /// Cancels the workspaces' runs, and deletes the workspaces once all runs have finished. Refuses if any run is
    /// applying.
    pub(super) async fn end_and_delete(&self, workspaces: &[Workspace]) -> Result<(), Refusal> {
        let store = &self.context.store;
        for workspace in workspaces {
            for entry in store.queue(workspace.id).await? {
                refuse_apply(workspace, &store.run(entry.run).await?)?;
            }
        }
        for workspace in workspaces {
            self.cancel_all(workspace).await?;
        }
        for workspace in workspaces {
            self.all_over(workspace.id).await?;
        }
        for workspace in workspaces {
            let deleted = store.delete_workspace(workspace.id, self.context.now()).await;
            deleted.map_err(|error| taken(error, "workspace"))?;
            self.context.watched.invalidate();
        }
        Ok(self.context.read_directory().await?)
    }

    async fn cancel_all(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let store = &self.context.store;
        // Cancel from the back of the queue, so that no pending run starts.
        let mut left = store.queue(workspace.id).await?;
        while let Some(entry) = left.pop() {
            let run = store.run(entry.run).await?;
            refuse_apply(workspace, &run)?;
            let why = Some("its workspace was deleted".to_owned());
            let (by, update) = (store::Actor::System, RunUpdate::default());
            match self.context.record_decision(&run, Event::Cancel, by, why, update).await {
                // The run has advanced, and may be applying by now.
                Err(RecordError::GoneOn(_)) => left.push(entry),
                // `Illegal` means that the run has already ended.
                Ok(_) | Err(RecordError::Illegal(_)) => {}
                Err(RecordError::Store(error)) => return Err(error.into()),
                Err(other) => return Err(Refusal::Conflict(other.to_string())),
            }
        }
        Ok(())
    }

    /// Waits up to [`PATIENCE`] for the workspace's runs to finish.
    async fn all_over(&self, workspace: WorkspaceId) -> Result<(), Refusal> {
        let mut changes = self.context.store.changes();
        let over = async {
            while !self.context.store.queue(workspace).await?.is_empty() {
                // A lagged receiver also rereads the queue.
                let _ = changes.recv().await;
            }
            Ok(())
        };
        let late =
            || Refusal::Conflict("its runs were canceled, and have not finished yet; try again".to_owned());
        tokio::time::timeout(PATIENCE, over).await.map_err(|_| late())?
    }

    /// Moves workspaces to a project.
    ///
    /// # Errors
    /// [`Refusal`] if workspace or project permission is missing.
    pub async fn move_workspaces(
        &self,
        who: &str,
        workspaces: Vec<WorkspaceId>,
        project: ProjectId,
    ) -> Result<(), Refusal> {
        for id in &workspaces {
            let workspace = self.workspace_for(who, *id, Action::Move).await?;
            self.project_to_move_to(who, &workspace, project).await?;
            self.keep_file_project(&workspace, project)?;
        }
        self.context.store.move_workspaces(workspaces, project).await?;
        self.context.watched.invalidate();
        if self.directory().knows_projects() {
            self.context.read_directory().await?;
        }
        Ok(())
    }

    /// Checks that `project` is in the workspace's organization, and that the caller may create workspaces in it.
    async fn project_to_move_to(
        &self,
        who: &str,
        workspace: &Workspace,
        project: ProjectId,
    ) -> Result<ProjectId, Refusal> {
        let found = self.project_for(who, project, ProjectRights::CREATE_WORKSPACES).await?;
        if found.organization == workspace.organization {
            Ok(project)
        } else {
            Err(Refusal::not_found(project.described()))
        }
    }
}

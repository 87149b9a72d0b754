//! API-managed workspaces. Config file workspaces are read-only, but can move between projects unless their block names
//! one.

use std::collections::{BTreeMap, BTreeSet};

use authz::Principal;
use engine::Refusal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::{Action, ProjectPermissionSet};
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};
use store::{ExecutionMode, NewWorkspace, Origin, Settings, StateStorage, Workspace};

use crate::{Admin, check_name, map_name_conflict};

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

/// The store also refuses the name of a removed workspace that has resources.
fn name_refusal(error: store::Error) -> Refusal {
    match error {
        store::Error::Refused(detail) => Refusal::Invalid { pointer: "/data/attributes/name", detail },
        other => map_name_conflict(other, "workspace"),
    }
}

impl Admin {
    /// Makes a workspace.
    ///
    /// # Errors
    /// [`Refusal`] if the project or permission is missing, or the name is invalid or taken.
    pub async fn create_workspace(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        request: WorkspaceRequest,
    ) -> Result<Workspace, Refusal> {
        let project = request.project.unwrap_or_else(|| organization.default_project());
        self.authorize_in_organization(caller, organization, OrganizationPermissionSet::SEE)?;
        let project = self.project_for(caller, project, ProjectPermissionSet::CREATE_WORKSPACES).await?;
        if project.organization != organization {
            return Err(Refusal::not_found(project.id.described()));
        }
        self.check_tags(organization, project.id, &request.tags).await?;
        self.check_tag_names(organization, project.id, &request.tag_names).await?;
        check_name(&request.name, 90)?;
        self.check_name_not_in_config(organization, &request.name)?;
        let new = NewWorkspace {
            organization,
            project: project.id,
            tags: request.tags,
            tag_names: request.tag_names,
            settings: request.settings,
            ..NewWorkspace::named(request.name, self.engine.now())
        };
        let made = self.store().create_workspace(new).await.map_err(name_refusal)?;
        self.port().invalidate_automation();
        if self.engine.authorizer().has_project_state_sharing() {
            self.port().authz().reload().await?;
        }
        tracing::info!(workspace = %made.name, by = caller.name(), "made");
        Ok(made)
    }

    /// Atomically updates an API-managed workspace, optionally moving it to `project` and replacing its tag bindings.
    ///
    /// # Errors
    /// [`Refusal`] if workspace or project permission is missing, the config file defines the workspace, or `change`
    /// fails.
    pub async fn change_workspace(
        &self,
        caller: Principal<'_>,
        id: WorkspaceId,
        project: Option<ProjectId>,
        tags: Option<BTreeMap<String, String>>,
        change: impl FnOnce(&mut Workspace, &mut Settings) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<Workspace, Refusal> {
        let workspace = self.engine.workspace_for(caller, id, Action::Manage).await?;
        self.check_api_managed(&workspace)?;
        let project = match project.filter(|project| *project != workspace.project) {
            Some(project) => self.project_to_move_to(caller, &workspace, project).await?,
            None => workspace.project,
        };
        if let Some(tags) = &tags {
            self.check_tags(workspace.organization, project, tags).await?;
        }
        let admin = self.clone();
        let changed =
            self.store().change_workspace(id, tags, self.engine.now(), move |workspace, settings| {
                let before = workspace.clone();
                let authorizer = admin.engine.authorizer();
                let was_local = authorizer.execution_mode(workspace, settings) == ExecutionMode::Local;
                change(workspace, settings)?;
                workspace.project = project;
                if !was_local && authorizer.execution_mode(workspace, settings) == ExecutionMode::Local {
                    admin.check_may_become_local(workspace, "/data/attributes/execution-mode")?;
                }
                check_name(&workspace.name, 90)?;
                admin.check_stays_bound(&before, workspace)?;
                if workspace.name == before.name {
                    return Ok(());
                }
                admin.check_name_not_in_config(workspace.organization, &workspace.name)
            });
        let changed = changed.await.map_err(|refusal| match refusal {
            Refusal::Failed(error) => name_refusal(error),
            other => other,
        })?;
        self.port().invalidate_automation();
        self.port().recheck_file_workspaces().await;
        // Remote state sharing may have changed.
        self.port().authz().reload().await?;
        Ok(changed)
    }

    /// Refuses a rename or a move that takes a workspace out of a rule, a freeze or its project's policy set.
    fn check_stays_bound(&self, before: &Workspace, after: &Workspace) -> Result<(), Refusal> {
        let authorizer = self.engine.authorizer();
        let Some(control) = self.engine.control_left(&authorizer.target(before), &authorizer.target(after))
        else {
            return Ok(());
        };
        let (pointer, new) = if before.project == after.project {
            ("/data/attributes/name", "new name")
        } else {
            ("/data/relationships/project", "new project")
        };
        let detail = format!(
            "the {new} would take the workspace out of {control}; an owner must first make that cover the {new} too, or end it"
        );
        Err(Refusal::Invalid { pointer, detail })
    }

    /// Stores a secret backend argument, for [`Settings::backend_secrets`].
    pub async fn store_backend_secret(&self, value: &serde_json::Value) -> Result<store::Digest, Refusal> {
        Ok(self.store().blobs().put_secret_json(value).await?)
    }

    /// Rejects the name of a config file workspace, which may not be in the store yet.
    fn check_name_not_in_config(&self, organization: OrganizationId, name: &str) -> Result<(), Refusal> {
        if organization == OrganizationId::CONFIG_FILE && self.engine.config().workspaces.contains_key(name) {
            return Err(map_name_conflict(store::Error::Exists(name.to_owned()), "workspace"));
        }
        Ok(())
    }

    /// Checks that the workspace is API-managed.
    ///
    /// # Errors
    /// [`Refusal::Invalid`], naming its location in the config file.
    pub fn check_api_managed(&self, workspace: &Workspace) -> Result<(), Refusal> {
        if workspace.origin == Origin::Api {
            return Ok(());
        }
        let config = self.engine.config();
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
    /// (`authz::Authorizer::may_force_delete`), it must have no resources.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, the config file defines the workspace, an apply is running, or resources
    /// remain.
    pub async fn delete_workspace(
        &self,
        caller: Principal<'_>,
        id: WorkspaceId,
        safely: bool,
    ) -> Result<(), Refusal> {
        let workspace = self.engine.workspace_for(caller, id, Action::Delete).await?;
        if !workspace.is_deletable() {
            self.check_api_managed(&workspace)?;
        }
        if safely || !self.engine.authorizer().may_force_delete(caller, &workspace) {
            self.refuse_unless_empty(&workspace).await?;
        }
        self.port().delete_workspaces(std::slice::from_ref(&workspace)).await?;
        self.port().recheck_file_workspaces().await;
        tracing::info!(workspace = %workspace.name, by = caller.name(), "deleted");
        Ok(())
    }

    /// Checks that deletion is safe. Clients match these messages (docs/reference/api.md, "Workspaces").
    async fn refuse_unless_empty(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let store = self.store();
        if workspace.lock.is_some() || !store.queue(workspace.id).await?.is_empty() {
            return Err(Refusal::Conflict("the workspace is locked, or has an unfinished run".to_owned()));
        }
        if let Some(StateStorage::Backend(kind)) = &workspace.state_storage {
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

    /// Moves workspaces to a project.
    ///
    /// # Errors
    /// [`Refusal`] if workspace or project permission is missing.
    pub async fn move_workspaces(
        &self,
        caller: Principal<'_>,
        workspaces: Vec<WorkspaceId>,
        project: ProjectId,
    ) -> Result<(), Refusal> {
        for id in &workspaces {
            let workspace = self.engine.workspace_for(caller, *id, Action::Move).await?;
            self.project_to_move_to(caller, &workspace, project).await?;
            self.protect_file_project(&workspace, project)?;
            self.check_stays_bound(&workspace, &Workspace { project, ..workspace.clone() })?;
        }
        self.store().move_workspaces(workspaces, project).await?;
        self.port().invalidate_automation();
        if self.engine.authorizer().has_project_state_sharing() {
            self.port().authz().reload().await?;
        }
        Ok(())
    }

    /// Checks that `project` is in the workspace's organization, and that the caller may create workspaces in it.
    async fn project_to_move_to(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        project: ProjectId,
    ) -> Result<ProjectId, Refusal> {
        let found = self.project_for(caller, project, ProjectPermissionSet::CREATE_WORKSPACES).await?;
        if found.organization == workspace.organization {
            Ok(project)
        } else {
            Err(Refusal::not_found(project.described()))
        }
    }
}

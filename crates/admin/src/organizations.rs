//! Organizations and projects.

use authz::Principal;
use config::OWNERS;
use engine::Refusal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::controls::Target;
use lifecycle::id::{OrganizationId, ProjectId};
use store::{Object, Organization, Project, Team};

use crate::{Admin, check_name, map_name_conflict};

/// The name of each organization's default project.
const DEFAULT_PROJECT: &str = "Default Project";

impl Admin {
    /// Creates an organization owned by the caller, who must be an owner of the config file's organization.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or the name is invalid or taken.
    pub async fn create_organization(
        &self,
        caller: Principal<'_>,
        name: &str,
        data: Organization,
    ) -> Result<OrganizationId, Refusal> {
        check_name(name, 60)?;
        self.authorize_in_organization(caller, OrganizationId::CONFIG_FILE, OrganizationPermissionSet::OWN)?;
        let authorizer = self.engine.authorizer();
        if authorizer.organization_named(name).is_some() {
            return Err(map_name_conflict(store::Error::Exists(name.to_owned()), "organization"));
        }
        let (id, now, store) = (OrganizationId::generate(), self.engine.now(), self.store());
        let new = Object { id, ..Object::new(id, "", Some(name.to_owned()), data, now) };
        let project = Object::new(id, id, Some(DEFAULT_PROJECT.to_owned()), Project::default(), now);
        let project = Object { id: id.default_project(), ..project };
        let owners = Object::new(id, id, Some(OWNERS.to_owned()), Team::default(), now);
        let made = store.create_organization(new, project, owners, caller.name()).await;
        made.map_err(|error| map_name_conflict(error, "organization"))?;
        self.port().authz().reload().await?;
        tracing::info!(organization = name, by = caller.name(), "made");
        Ok(id)
    }

    /// Updates an API-managed organization.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, the name is taken, or the config file defines the organization.
    pub async fn change_organization(
        &self,
        caller: Principal<'_>,
        id: OrganizationId,
        change: impl FnOnce(&mut Object<Organization>) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        self.authorize_in_organization(caller, id, OrganizationPermissionSet::OWN)?;
        self.check_organization_api_managed(id)?;
        let (before, authorizer) =
            (self.engine.authorizer().organization_name(id).to_owned(), self.engine.authorizer());
        let changed = self.store().change(id, self.engine.now(), move |organization| {
            change(organization)?;
            let name = organization.name();
            check_name(name, 60)?;
            if name != before && authorizer.organization_named(name).is_some() {
                return Err(map_name_conflict(store::Error::Exists(name.to_owned()), "organization"));
            }
            Ok(())
        });
        changed.await?;
        Ok(self.port().authz().reload().await?)
    }

    /// Deletes an API-managed organization and its workspaces.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, an apply is running, or the config file defines the organization.
    pub async fn delete_organization(
        &self,
        caller: Principal<'_>,
        id: OrganizationId,
    ) -> Result<(), Refusal> {
        self.authorize_in_organization(caller, id, OrganizationPermissionSet::OWN)?;
        self.check_organization_api_managed(id)?;
        let mut workspaces = self.store().workspaces().await?;
        workspaces.retain(|workspace| workspace.organization == id && workspace.removed_at.is_none());
        self.port().delete_workspaces(&workspaces).await?;
        self.store()
            .remove_organization(id)
            .await
            .map_err(|error| map_name_conflict(error, "organization"))?;
        Ok(self.port().authz().reload().await?)
    }

    fn check_organization_api_managed(&self, id: OrganizationId) -> Result<(), Refusal> {
        if id != OrganizationId::CONFIG_FILE {
            return Ok(());
        }
        let config = self.engine.config();
        let detail = format!(
            "the organization {} is in {}: change it there",
            config.organization,
            config.file.display()
        );
        Err(Refusal::Invalid { pointer: "", detail })
    }

    /// Checks that no freeze selects the project by its present name.
    ///
    /// # Errors
    /// [`Refusal::Invalid`], naming the freeze, or the place of the project's block.
    pub fn check_may_rename(&self, project: &Object<Project>) -> Result<(), Refusal> {
        self.refuse_file_managed(project.id)?;
        let projects = Vec::from_iter(self.engine.authorizer().project_name(project.id).map(str::to_owned));
        let target = Target { names: Vec::new(), projects };
        let Some(control) = self.engine.control_left(&target, &Target::default()) else { return Ok(()) };
        let detail =
            format!("a new name would take the project out of {control}; an owner must first end that");
        Err(Refusal::Invalid { pointer: "/data/attributes/name", detail })
    }

    /// Deletes an empty project.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or the project has workspaces or is the default.
    pub async fn delete_project(&self, caller: Principal<'_>, id: ProjectId) -> Result<(), Refusal> {
        let project = self.project_for(caller, id, ProjectPermissionSet::DELETE).await?;
        self.refuse_file_managed(id)?;
        let refused = |detail: String| Refusal::Invalid { pointer: "", detail };
        if id == project.organization.default_project() {
            let why = "the default project can't be deleted; it holds the workspaces that have no other";
            return Err(refused(why.to_owned()));
        }
        self.store().remove_project(id).await.map_err(|error| match error {
            store::Error::Refused(why) => refused(why),
            other => Refusal::Failed(other),
        })?;
        Ok(self.port().authz().reload().await?)
    }
}

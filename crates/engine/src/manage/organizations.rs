//! Organizations and projects.

use config::OWNERS;
use lifecycle::OrganizationRights;
use lifecycle::access::ProjectRights;
use lifecycle::id::{OrganizationId, ProjectId};
use store::{Object, Organization, Project, Team};

use super::{check_name, taken};
use crate::{Engine, Refusal};

/// The name of each organization's default project.
const DEFAULT_PROJECT: &str = "Default Project";

impl Engine {
    /// Creates an organization owned by the caller, who must be an owner of the config file's organization.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or the name is invalid or taken.
    pub async fn create_organization(
        &self,
        who: &str,
        name: &str,
        data: Organization,
    ) -> Result<OrganizationId, Refusal> {
        check_name(name, 60)?;
        self.authorize_in_organization(who, OrganizationId::OF_FILE, OrganizationRights::OWN)?;
        let directory = self.directory();
        if directory.organization_named(name).is_some() {
            return Err(taken(store::Error::Exists(name.to_owned()), "organization"));
        }
        let (id, now, store) = (OrganizationId::generate(), self.context.now(), &self.context.store);
        let new = Object { id, ..Object::new(id, "", Some(name.to_owned()), data, now) };
        let project = Object::new(id, id, Some(DEFAULT_PROJECT.to_owned()), Project::default(), now);
        let project = Object { id: id.default_project(), ..project };
        let owners = Object::new(id, id, Some(OWNERS.to_owned()), Team::default(), now);
        let made = store.create_organization(new, project, owners, who.to_owned()).await;
        made.map_err(|error| taken(error, "organization"))?;
        self.context.read_directory().await?;
        tracing::info!(organization = name, by = who, "made");
        Ok(id)
    }

    /// Updates an API-managed organization.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, the name is taken, or the config file defines the organization.
    pub async fn change_organization(
        &self,
        who: &str,
        id: OrganizationId,
        change: impl FnOnce(&mut Object<Organization>) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        self.authorize_in_organization(who, id, OrganizationRights::OWN)?;
        self.not_of_file(id)?;
        let (before, directory) = (self.directory().organization_name(id).to_owned(), self.directory());
        let changed = self.context.store.change(id, self.context.now(), move |organization| {
            change(organization)?;
            let name = organization.name();
            check_name(name, 60)?;
            if name != before && directory.organization_named(name).is_some() {
                return Err(taken(store::Error::Exists(name.to_owned()), "organization"));
            }
            Ok(())
        });
        changed.await?;
        Ok(self.context.read_directory().await?)
    }

    /// Deletes an API-managed organization and its workspaces.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, an apply is running, or the config file defines the organization.
    pub async fn delete_organization(&self, who: &str, id: OrganizationId) -> Result<(), Refusal> {
        self.authorize_in_organization(who, id, OrganizationRights::OWN)?;
        self.not_of_file(id)?;
        let mut workspaces = self.context.store.workspaces().await?;
        workspaces.retain(|workspace| workspace.organization == id && workspace.removed_at.is_none());
        self.end_and_delete(&workspaces).await?;
        self.context.store.remove_organization(id).await.map_err(|error| taken(error, "organization"))?;
        Ok(self.context.read_directory().await?)
    }

    fn not_of_file(&self, id: OrganizationId) -> Result<(), Refusal> {
        if id != OrganizationId::OF_FILE {
            return Ok(());
        }
        let config = self.config();
        let detail = format!(
            "the organization {} is in {}: change it there",
            config.organization,
            config.file.display()
        );
        Err(Refusal::Invalid { pointer: "", detail })
    }

    /// Deletes an empty project.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or the project has workspaces or is the default.
    pub async fn delete_project(&self, who: &str, id: ProjectId) -> Result<(), Refusal> {
        let project = self.project_for(who, id, ProjectRights::DELETE).await?;
        self.refuse_file_managed(id)?;
        let refused = |detail: String| Refusal::Invalid { pointer: "", detail };
        if id == project.organization.default_project() {
            let why = "the default project can't be deleted; it holds the workspaces that have no other";
            return Err(refused(why.to_owned()));
        }
        self.context.store.remove_project(id).await.map_err(|error| match error {
            store::Error::Refused(why) => refused(why),
            other => Refusal::Failed(other),
        })?;
        Ok(self.context.read_directory().await?)
    }
}

//! Records that belong to organizations, projects and workspaces.

use engine::Refusal;
use lifecycle::id::{Id, Kind, OrganizationId, ProjectId, VariableSetId, WorkspaceId};
use store::{Link, Object, ObjectData, Project, Relink, Token};

use crate::{Admin, map_name_conflict, or_not_found};

impl Admin {
    /// Keeps a new object.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the name is taken.
    pub async fn create_object<D: ObjectData>(&self, new: Object<D>) -> Result<Object<D>, Refusal> {
        let kind = D::Kind::NAME;
        let created = self.store().create(new).await.map_err(|error| map_name_conflict(error, kind))?;
        self.refresh_caches::<D>(created.id).await?;
        Ok(created)
    }

    /// Updates an object.
    ///
    /// # Errors
    /// Any error from `change`, or [`Refusal::Invalid`] if the name is taken.
    pub async fn update_object<D: ObjectData>(
        &self,
        id: Id<D::Kind>,
        change: impl FnOnce(&mut Object<D>) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<Object<D>, Refusal> {
        self.refuse_file_managed(id)?;
        let kind = D::Kind::NAME;
        let changed = self.store().change(id, self.engine.now(), change).await;
        let changed = changed.map_err(|refusal: Refusal| match refusal {
            Refusal::Failed(error) => map_name_conflict(error, kind),
            other => other,
        })?;
        self.refresh_caches::<D>(id).await?;
        if D::KIND == Project::KIND {
            // its workspaces may inherit another execution mode, and local ones follow no repository
            self.port().invalidate_automation();
        }
        Ok(changed)
    }

    /// Deletes an object and its children.
    pub async fn delete_object<D: ObjectData>(&self, id: Id<D::Kind>) -> Result<(), Refusal> {
        self.refuse_file_managed(id)?;
        self.store().remove(id).await?;
        self.refresh_caches::<D>(id).await
    }

    /// Refreshes the authorizer and other caches after an object was written or deleted.
    async fn refresh_caches<D: ObjectData>(&self, id: Id<D::Kind>) -> Result<(), Refusal> {
        if D::KIND == Token::KIND {
            self.port().authz().reload_token(id.sibling()).await?;
        } else if D::KIND == store::RunTrigger::KIND {
            self.port().invalidate_automation();
        } else if D::GRANTS {
            self.port().authz().reload().await?;
        }
        Ok(())
    }

    /// Resolves a workspace or project ID to a project.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if the ID is not in the organization.
    pub(crate) async fn project_of(
        &self,
        organization: OrganizationId,
        id: &str,
    ) -> Result<ProjectId, Refusal> {
        let what = || format!("workspace or project {id:.64}");
        let (within, project) = if let Ok(workspace) = id.parse::<WorkspaceId>() {
            let workspace = or_not_found(self.store().workspace(workspace).await, what)?;
            (workspace.organization, workspace.project)
        } else {
            let project: ProjectId = id.parse().map_err(|_| Refusal::not_found(what()))?;
            let found: Object<Project> = or_not_found(self.store().object(project).await, what)?;
            (found.organization, project)
        };
        if within == organization { Ok(project) } else { Err(Refusal::not_found(what())) }
    }

    /// Adds, removes or replaces an object's relationships.
    pub async fn relink(
        &self,
        link: Link,
        owner: impl ToString + Send,
        others: Vec<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        let owner = owner.to_string();
        if let Ok(set) = owner.parse::<VariableSetId>() {
            self.refuse_file_managed(set)?;
        }
        self.store().relink(link, owner, others, how).await?;
        if link.grants() {
            self.port().authz().reload().await?;
        }
        Ok(())
    }
}

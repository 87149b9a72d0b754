//! Records that belong to organizations, projects and workspaces.

use engine::Refusal;
use lifecycle::id::{Id, Kind, OrganizationId, ProjectId, VariableSetId, WorkspaceId};
use store::{Link, Links, Object, ObjectData, Project, Relink, Token};

use crate::{Admin, map_name_conflict, or_not_found};

impl Admin {
    /// Creates an object.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the name is taken.
    pub async fn create_object<D: ObjectData>(&self, new: Object<D>) -> Result<Object<D>, Refusal> {
        self.create_linked_object(new, Links::new()).await
    }

    /// Atomically creates an object with its links, whose targets the caller has checked.
    pub async fn create_linked_object<D: ObjectData>(
        &self,
        new: Object<D>,
        links: Links,
    ) -> Result<Object<D>, Refusal> {
        let (kind, links_grant) = (D::Kind::NAME, any_grants(&links));
        let created = self
            .store()
            .create_with_links(new, links)
            .await
            .map_err(|error| map_name_conflict(error, kind))?;
        self.refresh_caches::<D>(created.id, links_grant).await?;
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
        self.update_linked_object(id, Links::new(), change).await
    }

    /// Atomically updates an object and replaces its links, whose targets the caller has checked.
    pub async fn update_linked_object<D: ObjectData>(
        &self,
        id: Id<D::Kind>,
        links: Links,
        change: impl FnOnce(&mut Object<D>) -> Result<(), Refusal> + Send + 'static,
    ) -> Result<Object<D>, Refusal> {
        self.refuse_file_managed(id)?;
        let (kind, links_grant) = (D::Kind::NAME, any_grants(&links));
        let changed = self.store().change_with_links(id, self.engine.now(), links, change).await;
        let changed = changed.map_err(|refusal: Refusal| match refusal {
            Refusal::Failed(error) => map_name_conflict(error, kind),
            other => other,
        })?;
        self.refresh_caches::<D>(id, links_grant).await?;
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
        self.refresh_caches::<D>(id, false).await
    }

    /// Refreshes the authorizer and other caches after an object was written or deleted.
    async fn refresh_caches<D: ObjectData>(&self, id: Id<D::Kind>, links_grant: bool) -> Result<(), Refusal> {
        if D::KIND == Token::KIND {
            self.port().authz().reload_token(id.sibling()).await?;
        } else if D::KIND == store::RunTrigger::KIND {
            self.port().invalidate_automation();
        } else if D::GRANTS || links_grant {
            self.port().authz().reload().await?;
        }
        Ok(())
    }

    /// Checks that these workspaces and projects are in the organization.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for the first that is not.
    pub async fn check_link_targets(
        &self,
        organization: OrganizationId,
        ids: &[String],
    ) -> Result<(), Refusal> {
        for id in ids {
            self.project_of(organization, id).await?;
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

fn any_grants(links: &Links) -> bool {
    links.iter().any(|(link, _)| link.grants())
}

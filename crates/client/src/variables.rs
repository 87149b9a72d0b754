//! Variables and variable sets.

use reqwest::Method;
use serde_json::json;
use url::Url;
use wire::{
    Attributes as _, Body, Included, Organization, Project, ProjectAttributes, Variable, VariableAttributes,
    VariableSet, VariableSetAttributes, VariableSetSettings, VariableSettings, WorkspaceAttributes,
};

use crate::document::{FromDocument, Result as Read};
use crate::{Client, ClientError};

/// The owner of a variable, by ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VariableOwner {
    /// A workspace.
    Workspace(String),
    /// A variable set.
    Set(String),
}

/// The workspace or project that a variable set or notification applies to, by ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    /// One workspace.
    Workspace(String),
    /// All workspaces of a project.
    Project(String),
}

impl Scope {
    /// Returns the JSON:API type, which is also the path segment, and the ID.
    pub fn parts(&self) -> (&'static str, &str) {
        match self {
            Self::Workspace(id) => (WorkspaceAttributes::TYPE, id),
            Self::Project(id) => (ProjectAttributes::TYPE, id),
        }
    }
}

/// A variable set with its attachments.
#[derive(Debug, Clone, PartialEq)]
pub struct AttachedSet {
    /// The set.
    pub set: VariableSet,
    /// Each workspace and project with its name, or with its ID if the user cannot see it.
    pub scopes: Vec<(Scope, String)>,
}

impl FromDocument for AttachedSet {
    type Attributes = VariableSetAttributes;

    fn from_document_of(set: VariableSet, included: &Included) -> Read<Self> {
        let mut scopes = Vec::new();
        for wire::Identifier { id, .. } in set.relationships.projects.to_many() {
            let name = included.get::<ProjectAttributes>(id)?.map(|project| project.attributes.name);
            scopes.push((Scope::Project(id.clone()), name.unwrap_or_else(|| id.clone())));
        }
        for wire::Identifier { id, .. } in set.relationships.workspaces.to_many() {
            let name = included.get::<WorkspaceAttributes>(id)?.map(|workspace| workspace.attributes.name);
            scopes.push((Scope::Workspace(id.clone()), name.unwrap_or_else(|| id.clone())));
        }
        Ok(Self { set, scopes })
    }
}

impl Client {
    /// The variables of a workspace's next run, with their sources.
    pub async fn effective_variables(
        &self,
        workspace_id: &str,
    ) -> Result<wire::EffectiveVariables, ClientError> {
        self.get_json(self.extension_url(["workspaces", workspace_id, "effective-variables"]), &[]).await
    }

    fn variables_url(&self, owner: &VariableOwner, id: Option<&str>) -> Url {
        match owner {
            VariableOwner::Workspace(owner) => self.v2(["workspaces", owner, "vars"].into_iter().chain(id)),
            VariableOwner::Set(owner) => {
                self.v2(["varsets", owner, "relationships", "vars"].into_iter().chain(id))
            }
        }
    }

    /// The variables of a workspace or a set.
    pub async fn variables_in(&self, owner: &VariableOwner) -> Result<Vec<Variable>, ClientError> {
        Ok(self.list(self.variables_url(owner, None), &[]).await?.items)
    }

    /// Updates a variable, or creates one if `id` is `None`.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if the settings are rejected.
    pub async fn save_variable(
        &self,
        owner: &VariableOwner,
        id: Option<&str>,
        settings: &VariableSettings,
    ) -> Result<Variable, ClientError> {
        let (url, body) = (self.variables_url(owner, id), Body::new(VariableAttributes::TYPE, settings));
        if id.is_some() { self.patch(url, &body).await } else { self.post(url, &body).await }
    }

    /// Deletes a variable.
    pub async fn delete_variable(&self, owner: &VariableOwner, id: &str) -> Result<(), ClientError> {
        self.delete(self.variables_url(owner, Some(id))).await
    }

    /// Whether the user may manage all variable sets of the organization.
    pub async fn can_manage_variable_sets(&self) -> Result<bool, ClientError> {
        let organization: Organization =
            self.get(self.v2(["organizations", self.organization().await?]), &[]).await?;
        Ok(organization.permissions.get("can-manage-varsets") == Some(&true))
    }

    /// The projects whose own variable sets the user may manage.
    pub async fn projects_with_managed_sets(&self) -> Result<Vec<Project>, ClientError> {
        let mut projects = self.projects().await?;
        projects.retain(|project| project.permissions.get("can-manage-varsets") == Some(&true));
        Ok(projects)
    }

    /// The variable sets of the organization and its projects that the user may read.
    pub async fn variable_sets(&self) -> Result<Vec<VariableSet>, ClientError> {
        self.all(self.v2(["organizations", self.organization().await?, "varsets"]), &[]).await
    }

    /// The variable set with this ID.
    pub async fn variable_set(&self, id: &str) -> Result<AttachedSet, ClientError> {
        self.get(self.v2(["varsets", id]), &[("include", "workspaces,projects".to_owned())]).await
    }

    /// Creates a variable set in the project with this ID, or else in the organization.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if the settings are rejected.
    pub async fn create_variable_set(
        &self,
        project: Option<&str>,
        settings: &VariableSetSettings,
    ) -> Result<VariableSet, ClientError> {
        let mut body = json!(Body::new(VariableSetAttributes::TYPE, settings));
        if let Some(id) = project {
            body["data"]["relationships"] =
                json!({ "parent": { "data": { "type": ProjectAttributes::TYPE, "id": id } } });
        }
        self.post(self.v2(["organizations", self.organization().await?, "varsets"]), &body).await
    }

    /// Updates a variable set.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if the settings are rejected.
    pub async fn change_variable_set(
        &self,
        id: &str,
        settings: &VariableSetSettings,
    ) -> Result<VariableSet, ClientError> {
        self.patch(self.v2(["varsets", id]), &Body::new(VariableSetAttributes::TYPE, settings)).await
    }

    /// Deletes a variable set with its variables.
    pub async fn delete_variable_set(&self, id: &str) -> Result<(), ClientError> {
        self.delete(self.v2(["varsets", id])).await
    }

    /// Attaches a variable set to a workspace or a project.
    pub async fn attach_variable_set(&self, id: &str, scope: &Scope) -> Result<(), ClientError> {
        self.relate_set(Method::POST, id, scope).await
    }

    /// Detaches a variable set from a workspace or a project.
    pub async fn detach_variable_set(&self, id: &str, scope: &Scope) -> Result<(), ClientError> {
        self.relate_set(Method::DELETE, id, scope).await
    }

    async fn relate_set(&self, method: Method, set: &str, scope: &Scope) -> Result<(), ClientError> {
        let (kind, id) = scope.parts();
        let url = self.v2(["varsets", set, "relationships", kind]);
        self.relate(method, url, vec![json!({ "type": kind, "id": id })]).await
    }
}

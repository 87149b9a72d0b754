//! The projects and tags of workspaces. A tag is written `name`, or `key=value` for a tag binding.

use reqwest::Method;
use serde_json::{Value, json};
use wire::{
    Attributes as _, EffectiveTagBindingAttributes, Included, Project, ProjectAttributes, TagAttributes,
    TagBinding, TagBindingAttributes, WorkspaceAttributes,
};

use crate::document::{FromDocument, Result as Read, linked};
use crate::workspaces::{INCLUDE, WorkspaceFilter};
use crate::{Client, ClientError, Page, Workspace};

/// A workspace with its project and tags.
#[derive(Debug, Clone, PartialEq)]
pub struct LabeledWorkspace {
    /// The workspace.
    pub workspace: Workspace,
    /// The project's name.
    pub project: String,
    /// The workspace's tags, including those inherited from its project.
    pub tags: Vec<String>,
}

impl FromDocument for LabeledWorkspace {
    type Attributes = WorkspaceAttributes;

    fn from_document_of(resource: wire::Workspace, included: &Included) -> Read<Self> {
        let project = linked(&resource.relationships.project).map(|id| included.get::<ProjectAttributes>(id));
        let project = project.transpose()?.flatten().map(|project| project.attributes.name);
        let mut tags = resource.tag_names.clone();
        for binding in resource.relationships.effective_tag_bindings.to_many() {
            let binding = included.get::<EffectiveTagBindingAttributes>(&binding.id)?;
            tags.extend(binding.map(|binding| format!("{}={}", binding.key, binding.value)));
        }
        let workspace = Workspace::from_document_of(resource, included)?;
        Ok(Self { workspace, project: project.unwrap_or_default(), tags })
    }
}

fn include() -> (String, String) {
    (INCLUDE.0.to_owned(), format!("{},project,effective_tag_bindings", INCLUDE.1))
}

fn name_resource(name: &str) -> Value {
    json!({ "type": TagAttributes::TYPE, "attributes": { "name": name } })
}

/// Splits tags into the resources of names and of bindings.
pub(crate) fn tag_resources<'t>(tags: impl IntoIterator<Item = &'t String>) -> (Vec<Value>, Vec<Value>) {
    let (mut names, mut bindings) = (Vec::new(), Vec::new());
    for tag in tags {
        match tag.split_once('=') {
            Some((key, value)) => {
                bindings.push(json!({ "type": TagBindingAttributes::TYPE, "attributes": { "key": key, "value": value } }));
            }
            None => names.push(name_resource(tag)),
        }
    }
    (names, bindings)
}

impl Client {
    /// All projects of the organization.
    pub async fn projects(&self) -> Result<Vec<Project>, ClientError> {
        self.all(self.v2(["organizations", self.organization().await?, "projects"]), &[]).await
    }

    /// A page of workspaces with their projects and tags. The filter's tags may be `key=value`.
    pub async fn labeled_workspaces(
        &self,
        filter: &WorkspaceFilter,
        project_id: Option<&str>,
        page: u32,
        size: u32,
    ) -> Result<Page<LabeledWorkspace>, ClientError> {
        self.sorted_workspaces(filter, project_id, None, page, size).await
    }

    /// Like [`Client::labeled_workspaces`], with an API sort key such as `-plan`.
    pub async fn sorted_workspaces(
        &self,
        filter: &WorkspaceFilter,
        project_id: Option<&str>,
        sort: Option<&str>,
        page: u32,
        size: u32,
    ) -> Result<Page<LabeledWorkspace>, ClientError> {
        let mut url = self.v2(["organizations", self.organization().await?, "workspaces"]);
        let mut pairs = vec![include()];
        pairs.extend(sort.map(|sort| ("sort".to_owned(), sort.to_owned())));
        pairs.extend(project_id.map(|id| ("filter[project][id]".to_owned(), id.to_owned())));
        for (index, (key, value)) in filter.tags.iter().filter_map(|tag| tag.split_once('=')).enumerate() {
            pairs.push((format!("filter[tagged][{index}][key]"), key.to_owned()));
            pairs.push((format!("filter[tagged][{index}][value]"), value.to_owned()));
        }
        url.query_pairs_mut().extend_pairs(pairs);
        let mut filter = filter.clone();
        filter.by_attention &= sort.is_none();
        filter.tags.retain(|tag| !tag.contains('='));
        self.list(url, &filter.query(page, size)).await
    }

    /// The workspace with this ID, with its project and tags.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the workspace does not exist.
    pub async fn labeled_workspace(&self, id: &str) -> Result<LabeledWorkspace, ClientError> {
        self.get(self.v2(["workspaces", id]), &[(INCLUDE.0, include().1)]).await
    }

    /// The tags of a workspace, without inherited ones.
    pub async fn own_tags(&self, workspace: &Workspace) -> Result<Vec<String>, ClientError> {
        let bindings: Page<TagBinding> =
            self.list(self.v2(["workspaces", &workspace.id, "tag-bindings"]), &[]).await?;
        let bindings = bindings.items.iter().map(|binding| format!("{}={}", binding.key, binding.value));
        Ok(workspace.tag_names.iter().cloned().chain(bindings).collect())
    }

    /// Replaces the workspace's own tags.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] for an invalid tag, in which case none has been removed.
    pub async fn set_tags(&self, workspace: &Workspace, tags: &[String]) -> Result<(), ClientError> {
        let url = |relationship| self.v2(["workspaces", &workspace.id, "relationships", relationship]);
        let (added, bindings) = tag_resources(tags.iter().filter(|tag| !workspace.tag_names.contains(tag)));
        let removed = workspace.tag_names.iter().filter(|name| !tags.contains(name));
        self.relate(Method::POST, url("tags"), added).await?;
        self.relate(Method::PATCH, url("tag-bindings"), bindings).await?;
        self.relate(Method::DELETE, url("tags"), removed.map(|name| name_resource(name)).collect()).await
    }
}

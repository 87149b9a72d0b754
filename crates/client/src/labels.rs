//! The projects and tags of workspaces. A tag is written `name`, or `key=value` for a tag binding.

use reqwest::Method;
use serde_json::{Value, json};
use wire::{Attributes as _, Project, TagAttributes, TagBinding, TagBindingAttributes};

use crate::{Client, ClientError, Page, Workspace};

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

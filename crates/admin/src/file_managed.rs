//! Keeps the API from changing the objects, tags and projects that the config file manages.

use std::collections::BTreeMap;

use engine::Refusal;
use lifecycle::id::{Id, Kind, OrganizationId, ProjectId};
use store::{Relink, TagKind, Workspace};

use crate::Admin;

fn read_only(what: impl std::fmt::Display, place: &str) -> Refusal {
    Refusal::Invalid {
        pointer: "",
        detail: format!("{what} is defined in the config file; change it at {place}"),
    }
}

impl Admin {
    /// Where the config file defines a project, variable set, notification or run task, as `file:line`.
    pub fn defined_at(&self, id: impl ToString) -> Option<String> {
        self.port().file_managed().objects.get(&id.to_string()).cloned()
    }

    pub(crate) fn refuse_file_managed<K: Kind>(&self, id: Id<K>) -> Result<(), Refusal> {
        self.defined_at(id).map_or(Ok(()), |place| Err(read_only(format_args!("this {}", K::NAME), &place)))
    }

    /// Refuses a change after which a workspace would lack one of the file's tags. Tag names have empty values.
    pub(crate) fn protect_file_tags(
        &self,
        owner: &str,
        kind: TagKind,
        tags: &BTreeMap<String, String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        let managed = self.port().file_managed();
        let Some((labels, place)) = managed.labels.get(owner) else { return Ok(()) };
        let own: Vec<(&String, &str)> = match kind {
            TagKind::Binding => labels.tags.iter().map(|(key, value)| (key, value.as_str())).collect(),
            TagKind::Name => labels.tag_names.iter().map(|name| (name, "")).collect(),
        };
        let is_lost = |(key, value): &(&String, &str)| match tags.get(*key) {
            Some(new) => how == Relink::Remove || new != value,
            None => how == Relink::Replace,
        };
        own.into_iter()
            .find(is_lost)
            .map_or(Ok(()), |(key, _)| Err(read_only(format_args!("the tag {key:?}"), place)))
    }

    /// Refuses to remove tag names from all workspaces if the file sets one of them.
    pub(crate) fn protect_file_tag_names(
        &self,
        organization: OrganizationId,
        names: &[String],
    ) -> Result<(), Refusal> {
        if organization != OrganizationId::CONFIG_FILE {
            return Ok(());
        }
        for (labels, place) in self.port().file_managed().labels.values() {
            if let Some(name) = names.iter().find(|name| labels.tag_names.contains(*name)) {
                return Err(read_only(format_args!("the tag {name:?}"), place));
            }
        }
        Ok(())
    }

    /// Refuses to move a workspace out of the project that the file gives it.
    pub(crate) fn protect_file_project(&self, workspace: &Workspace, to: ProjectId) -> Result<(), Refusal> {
        match self.port().file_managed().labels.get(&workspace.id.to_string()) {
            Some((labels, place)) if labels.project.is_some_and(|own| own != to) => {
                Err(read_only(format_args!("the project of the workspace {}", workspace.name), place))
            }
            _ => Ok(()),
        }
    }
}

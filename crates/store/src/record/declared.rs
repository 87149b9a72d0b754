//! The records that the config file manages, other than workspaces.

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::id::{self, ProjectId};
use serde::{Deserialize, Serialize};

use super::{Notification, Object, ObjectData, Project, RunTask, Variable, VariableSet, WorkspaceTask};
use crate::Digest;

/// The objects declared in the config file. Their IDs are stable across reloads.
#[derive(Debug, Clone, Default)]
pub struct Declared {
    /// Its projects.
    pub projects: Vec<Object<Project>>,
    /// Its variable sets.
    pub variable_sets: Vec<Object<VariableSet>>,
    /// The variables of those sets.
    pub variables: Vec<Object<Variable>>,
    /// The IDs of each set and of a workspace or project that it is attached to.
    pub attachments: BTreeSet<(String, String)>,
    /// The notifications of its workspaces and projects.
    pub notifications: Vec<Object<Notification>>,
    /// Its run tasks.
    pub run_tasks: Vec<Object<RunTask>>,
    /// The attachments of those tasks.
    pub workspace_tasks: Vec<Object<WorkspaceTask>>,
    /// By the ID of a workspace or project. Empty labels are left out.
    pub labels: BTreeMap<String, Labels>,
    /// The blobs that these records refer to.
    pub secrets: BTreeSet<Digest>,
}

/// The tags and the project that the config file sets. The API may set others.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Labels {
    /// The project of a workspace.
    pub project: Option<ProjectId>,
    /// Tag bindings.
    pub tags: BTreeMap<String, String>,
    /// Tag names.
    pub tag_names: BTreeSet<String>,
}

/// A singleton record of the objects that the config file last declared, and may therefore change or delete.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct FileInventory {
    /// The IDs of its objects.
    pub(crate) objects: BTreeSet<String>,
    /// Includes those of removed workspaces, which keep their project and tags.
    pub(crate) labels: BTreeMap<String, Labels>,
    /// See [`Declared::secrets`].
    pub secrets: BTreeSet<Digest>,
    /// A hash of the whole declaration, so that an unchanged one needs no write.
    pub(crate) fingerprint: Option<Digest>,
}

impl ObjectData for FileInventory {
    type Kind = id::FileInventory;
}

impl Declared {
    /// The inventory of exactly this declaration. It is the default if nothing is declared.
    pub(crate) fn inventory(&self) -> FileInventory {
        fn contents<D: ObjectData>(all: &[Object<D>]) -> impl Iterator<Item = (String, String)> {
            // These types have no map with non-string keys, so serializing cannot fail.
            let content = |one: &Object<D>| serde_json::to_string(&(&one.parent, &one.name, &one.data));
            all.iter().map(move |one| (one.id.to_string(), content(one).unwrap_or_default()))
        }
        let Self {
            projects,
            variable_sets,
            variables,
            attachments,
            notifications,
            run_tasks,
            workspace_tasks,
            labels,
            secrets,
        } = self;
        let objects: BTreeMap<_, _> = contents(projects)
            .chain(contents(variable_sets))
            .chain(contents(variables))
            .chain(contents(notifications))
            .chain(contents(run_tasks))
            .chain(contents(workspace_tasks))
            .collect();
        if objects.is_empty() && labels.is_empty() {
            return FileInventory::default();
        }
        let fingerprint = Some(Digest::of_json(&(&objects, attachments, labels)));
        FileInventory {
            objects: objects.into_keys().collect(),
            labels: labels.clone(),
            secrets: secrets.clone(),
            fingerprint,
        }
    }
}

//! A workspace with its included resources.

use std::ops::Deref;

use jiff::Timestamp;
use wire::{
    Attributes as _, EffectiveTagBindingAttributes, Included, ProjectAttributes, RunAttributes,
    WorkspaceAttributes, WorkspaceConditions, WorkspaceSource, WorkspaceStatus,
};

use crate::Run;
use crate::document::{FromDocument, Result, linked};
use crate::run::user_name;

/// A workspace with its included resources. Dereferences to its attributes, as in `workspace.name`.
#[derive(Debug, Clone, PartialEq)]
pub struct Workspace {
    /// The workspace itself.
    pub resource: wire::Workspace,
    /// The lock holder.
    pub locked_by: Option<LockedBy>,
    /// The run that holds the workspace, or else the latest finished run, if included.
    pub current_run: Option<Box<Run>>,
    /// The project's name; empty unless it was included.
    pub project: String,
    /// The workspace's tags. Its tag bindings and its project's are among them if they were included.
    pub tags: Vec<String>,
    /// Whether it is up to date, or why not; unknown unless it was included.
    pub status: WorkspaceStatus,
    /// The details behind its status.
    pub conditions: WorkspaceConditions,
}

/// The holder of a workspace lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockedBy {
    /// The run that holds the workspace.
    Run(String),
    /// A user's name, or their ID if the name was not included.
    User(String),
}

impl Deref for Workspace {
    type Target = wire::Workspace;

    fn deref(&self) -> &wire::Workspace {
        &self.resource
    }
}

impl Workspace {
    /// The source of the Terraform configuration; `None` if there is none, as for a workspace removed from the config
    /// file.
    pub fn source(&self) -> Option<&WorkspaceSource> {
        self.signalbox.source.as_ref()
    }

    /// The type of the configuration's own backend, if that stores the state.
    pub fn backend(&self) -> Option<&str> {
        self.signalbox.state_kept_by.as_deref().filter(|by| *by != "signalbox")
    }

    /// When a user locked the workspace.
    pub const fn locked_at(&self) -> Option<Timestamp> {
        self.resource.attributes.signalbox.locked_at
    }

    /// The Terraform version that runs use; `latest` if unknown.
    pub fn terraform_version_in_use(&self) -> &str {
        self.signalbox.terraform_version_in_use.as_deref().unwrap_or(&self.terraform_version)
    }

    /// The configured engine's name: `Terraform` or `OpenTofu`.
    pub fn engine_title(&self) -> &'static str {
        if self.commands.engine == "tofu" { "OpenTofu" } else { "Terraform" }
    }

    /// Why the Terraform version could not be determined.
    pub fn terraform_version_unknown(&self) -> Option<&str> {
        self.signalbox.terraform_version_unknown.as_deref()
    }

    /// The ID of the current state version.
    pub fn current_state_id(&self) -> Option<&str> {
        linked(&self.relationships.current_state_version)
    }

    /// The ID of the current run.
    pub fn current_run_id(&self) -> Option<&str> {
        linked(&self.relationships.current_run)
    }
}

impl FromDocument for Workspace {
    type Attributes = WorkspaceAttributes;

    fn from_document_of(mut workspace: wire::Workspace, included: &Included) -> Result<Self> {
        let locked_by = match workspace.relationships.locked_by.to_one() {
            Some(run) if run.kind == RunAttributes::TYPE => Some(LockedBy::Run(run.id.clone())),
            Some(user) => user_name(Some(&user.id), included)?.map(LockedBy::User),
            None => None,
        };
        let run = linked(&workspace.relationships.current_run).map(|id| included.get(id));
        let run = run.transpose()?.flatten();
        let current_run = run.map(|run| Run::from_document_of(run, included).map(Box::new)).transpose()?;
        let project =
            linked(&workspace.relationships.project).map(|id| included.get::<ProjectAttributes>(id));
        let project =
            project.transpose()?.flatten().map(|project| project.attributes.name).unwrap_or_default();
        let mut tags = workspace.tag_names.clone();
        for binding in workspace.relationships.effective_tag_bindings.to_many() {
            let binding = included.get::<EffectiveTagBindingAttributes>(&binding.id)?;
            tags.extend(binding.map(|binding| format!("{}={}", binding.key, binding.value)));
        }
        let status = *workspace.attributes.signalbox.status.take().unwrap_or_default();
        let conditions = *workspace.attributes.signalbox.conditions.take().unwrap_or_default();
        Ok(Self { resource: workspace, locked_by, current_run, project, tags, status, conditions })
    }
}

//! The path parameters, header and permission checks shared by all workspace pages.

use client::{Client, LockedBy, Workspace};
use lifecycle::access::{Action, needed_to_unlock};
use serde::Deserialize;
use wire::{Project, WorkspaceSource};

use crate::form::{defined_in, require};
use crate::layout::Layout;
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Deserialize)]
pub(crate) struct WorkspacePath {
    pub(crate) organization: String,
    pub(crate) workspace: String,
}

/// The path parameters of an object in a workspace.
#[derive(Deserialize)]
pub(crate) struct ItemPath {
    #[serde(flatten)]
    pub(crate) workspace: WorkspacePath,
    pub(crate) id: String,
}

pub(crate) fn can_create_in(project: &Project) -> bool {
    project.permissions.get("can-create-workspace") == Some(&true)
}

impl WorkspacePath {
    pub(crate) fn address(&self) -> String {
        workspace_path(&self.organization, &self.workspace)
    }
}

pub(crate) fn workspace_path(organization: &str, workspace: &str) -> String {
    format!("/app/{organization}/workspaces/{workspace}")
}

/// The header of every workspace page.
pub(crate) struct WorkspaceHeader {
    pub(crate) address: String,
    pub(crate) workspace: Workspace,
    /// The active tab.
    pub(crate) tab: &'static str,
}

impl WorkspaceHeader {
    pub(crate) async fn of(
        user: &CurrentUser,
        path: &WorkspacePath,
        tab: &'static str,
    ) -> Result<(Client, Layout, Self)> {
        let client = user.client.in_organization(&path.organization);
        let workspace = client.workspace_with_status(&path.workspace).await?;
        let layout = Layout::new(user, &path.organization, "workspaces");
        Ok((client, layout, Self { address: path.address(), workspace, tab }))
    }

    /// Whether the workspace was removed from the config file.
    pub(crate) fn is_removed(&self) -> bool {
        self.workspace.signalbox.removed_at.is_some()
    }

    pub(crate) fn tab_path(&self) -> String {
        format!("{}/{}", self.address, self.tab)
    }

    /// The label and path of the link from a form back to the tab.
    pub(crate) fn link_to_tab(&self) -> (String, String) {
        (self.workspace.name.clone(), self.tab_path())
    }

    /// Whether the user has admin access. `can-update` would be false for a workspace defined in the config file.
    pub(crate) fn is_admin(&self) -> bool {
        self.workspace.permissions.can_manage_tags
    }

    pub(crate) fn require_admin(&self, action: &str) -> Result<()> {
        require(self.is_admin(), action)
    }

    /// Fails if the workspace is defined in the config file, or the user lacks permission.
    pub(crate) fn require_api_managed(&self, is_allowed: bool, action: &str) -> Result<()> {
        let Some(place) = &self.workspace.signalbox.defined_at else { return require(is_allowed, action) };
        Err(defined_in("workspace", place))
    }

    /// The user who holds the lock.
    pub(crate) fn locked_by(&self) -> Option<&str> {
        match &self.workspace.locked_by {
            Some(LockedBy::User(name)) => Some(name),
            _ => None,
        }
    }

    /// Whether the user can release the lock without force.
    pub(crate) fn can_unlock(&self, user: &str) -> bool {
        self.workspace.permissions.can_unlock
            && self.locked_by().is_some_and(|holder| needed_to_unlock(holder, user) == Action::Lock)
    }

    pub(crate) fn source(&self) -> String {
        let directory = self.workspace.working_directory.as_str();
        let within = if directory.is_empty() { String::new() } else { format!(", in {directory}") };
        match self.workspace.source() {
            Some(WorkspaceSource::Git { url, r#ref }) => format!("{url} at {}{within}", r#ref),
            Some(WorkspaceSource::Directory { path }) => format!("{path}{within}"),
            _ => format!("Uploaded configuration{within}"),
        }
    }
}

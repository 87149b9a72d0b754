//! The scope of a bot's token.

use lifecycle::WorkspacePermissionSet;
use lifecycle::id::{ProjectId, WorkspaceId};
use store::{Visibility, Workspace};

/// A program that reads runs for a user. It sees a workspace only while its scope has it, and its maker sees it too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bot<'a> {
    /// The IDs of projects and workspaces, separated by commas.
    pub scope: &'a str,
    /// The name of the user who made the token.
    pub maker: &'a str,
}

impl Bot<'_> {
    /// The most that a bot may do in a workspace.
    pub const PERMISSIONS: WorkspacePermissionSet = WorkspacePermissionSet::READ_RUNS;

    /// The projects of its scope.
    pub fn projects(self) -> Vec<ProjectId> {
        self.scope.split(',').filter_map(|id| id.parse().ok()).collect()
    }

    /// The single workspaces of its scope.
    pub fn workspaces(self) -> Vec<WorkspaceId> {
        self.scope.split(',').filter_map(|id| id.parse().ok()).collect()
    }

    pub(crate) fn covers(self, workspace: &Workspace) -> bool {
        self.projects().contains(&workspace.project) || self.workspaces().contains(&workspace.id)
    }

    pub(crate) fn visibility(self) -> Visibility {
        Visibility::Any(vec![
            Visibility::Projects(self.projects()),
            Visibility::Workspaces(self.workspaces()),
        ])
    }
}

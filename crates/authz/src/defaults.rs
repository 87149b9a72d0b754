//! Settings that workspaces inherit from their project and organization.

use lifecycle::id::{OrganizationId, ProjectId};
use store::ExecutionMode;

use crate::Authorizer;

impl Authorizer {
    /// The execution mode that the projects of an organization inherit.
    pub fn organization_execution_mode(&self, organization: OrganizationId) -> ExecutionMode {
        self.organization(organization).map(|stored| stored.data.default_execution_mode).unwrap_or_default()
    }

    /// The execution mode that the workspaces of a project inherit.
    pub fn default_execution_mode(&self, organization: OrganizationId, project: ProjectId) -> ExecutionMode {
        let of_project = self.grants().project_modes.get(&project).copied();
        of_project.unwrap_or_else(|| self.organization_execution_mode(organization))
    }
}

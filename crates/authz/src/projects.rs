//! The projects of the config file's organization: what their blocks grant, and what selects their workspaces.

use lifecycle::AccessLevel;
use lifecycle::controls::Target;
use lifecycle::id::{OrganizationId, ProjectId};
use store::{Origin, Workspace};

use crate::Authorizer;
use crate::grants::KnownTeam;

impl Authorizer {
    /// The name of a project of the config file's organization.
    pub fn project_name(&self, project: ProjectId) -> Option<&str> {
        self.grants().project_names.get(&project).map(String::as_str)
    }

    /// Whether the config file's organization has a project of this name.
    pub fn has_project(&self, name: &str) -> bool {
        self.grants().project_names.values().any(|other| other == name)
    }

    /// What rules, freezes and the config file's policy sets select the workspace by. They bind only the file's organization.
    pub fn target(&self, workspace: &Workspace) -> Target {
        if workspace.organization != OrganizationId::CONFIG_FILE {
            return Target::default();
        }
        self.config.target(&workspace.name, self.project_name(workspace.project))
    }

    /// The name of the project whose block gives access to the workspace. The config file takes effect before it is stored.
    pub(crate) fn project_of(&self, workspace: &Workspace) -> Option<&str> {
        let block = self.config.block_of(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        block.and_then(|block| block.project.as_deref()).or_else(|| self.project_name(workspace.project))
    }

    /// The level that the block of a project gives a team.
    pub(crate) fn level_in_project(&self, team: &KnownTeam, project: Option<&str>) -> Option<AccessLevel> {
        self.config.projects.get(project?)?.access.get(&team.name).copied().filter(|_| team.in_config_file)
    }
}

//! Keeps a workspace from leaving its rules and freezes through local execution, which they cannot hold.

use engine::Refusal;
use lifecycle::controls::Target;
use store::{ExecutionMode, Object, Project, Workspace};

use crate::Admin;

impl Admin {
    pub(crate) fn check_may_become_local(
        &self,
        workspace: &Workspace,
        pointer: &'static str,
    ) -> Result<(), Refusal> {
        let name = &workspace.name;
        let target = self.engine.authorizer().target(workspace);
        let Some(control) = self.engine.control_left(&target, &Target::default()) else { return Ok(()) };
        let detail = format!(
            "local execution would take {name} out of {control}; an owner must first narrow or end that"
        );
        Err(Refusal::Invalid { pointer, detail })
    }

    /// Checks that a project's workspaces may inherit this execution mode.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if one of them would leave a rule or a freeze.
    pub async fn check_default_execution_mode(
        &self,
        project: &Object<Project>,
        mode: ExecutionMode,
    ) -> Result<(), Refusal> {
        let before = self.engine.authorizer().default_execution_mode(project.organization, project.id);
        if mode != ExecutionMode::Local || before == mode {
            return Ok(());
        }
        let mut workspaces = self.store().workspaces().await?;
        workspaces.retain(|one| one.project == project.id && one.removed_at.is_none());
        for workspace in workspaces {
            if self
                .store()
                .workspace_settings(workspace.id)
                .await?
                .is_some_and(|own| own.execution_mode.is_none())
            {
                self.check_may_become_local(&workspace, "/data/attributes/default-execution-mode")?;
            }
        }
        Ok(())
    }
}

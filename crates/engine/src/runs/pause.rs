//! Pauses and resumes a workspace at a user's request.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::PauseReason;
use store::ExecutionMode;

use crate::request::check_text;
use crate::{Engine, Refusal};

impl Engine {
    /// Makes the workspace's plans wait for a person.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing, or Signalbox does not run its plans.
    pub async fn pause_workspace(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        why: &str,
    ) -> Result<(), Refusal> {
        let workspace = self.workspace_for(caller, workspace, Action::Apply).await?;
        check_text("/reason", why)?;
        let settings = self.public_settings(&[&workspace]).await?;
        if settings.get(&workspace.id).is_some_and(|settings| settings.execution_mode == ExecutionMode::Local)
        {
            return Err(Refusal::Conflict(format!(
                "{} has local execution, so a pause would hold no apply; lock it instead",
                workspace.name
            )));
        }
        let reason = PauseReason::of_request(&caller.name(), self.now(), why.trim());
        Ok(self.context.store.pause(workspace.id, reason).await?)
    }

    /// Ends the workspace's pause, and returns the reasons that it had. This starts no apply.
    ///
    /// # Errors
    /// [`Refusal`] if the workspace or permission is missing.
    pub async fn resume_workspace(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
    ) -> Result<Vec<PauseReason>, Refusal> {
        self.workspace_for(caller, workspace, Action::Apply).await?;
        Box::pin(self.context.spread_pauses_around(workspace)).await?;
        Ok(self.context.store.resume(workspace).await?)
    }
}

//! Agent pools that are managed through the API.

use engine::Refusal;
use lifecycle::id::{AgentPoolId, OrganizationId, ProjectId, WorkspaceId};
use store::{AgentPool, Object};

use crate::Admin;

impl Admin {
    /// Checks that a workspace may use a pool. `workspace` is `None` for one that is being created.
    ///
    /// # Errors
    /// [`Refusal::Invalid`].
    pub async fn check_agent_pool(
        &self,
        organization: OrganizationId,
        project: ProjectId,
        workspace: Option<WorkspaceId>,
        pool: AgentPoolId,
    ) -> Result<(), Refusal> {
        self.port().check_agent_pool(organization, project, workspace, pool).await
    }

    /// Deletes a pool with its tokens.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] while a workspace or a job uses it.
    pub async fn delete_agent_pool(&self, pool: &Object<AgentPool>) -> Result<(), Refusal> {
        let store = self.store();
        let workspaces = store.workspaces_of_pool(pool.id).await?.len();
        let jobs = store.open_jobs().await?.iter().filter(|job| job.pool == pool.id).count();
        if workspaces + jobs > 0 {
            let detail = format!(
                "the agent pool {} is used by {} and {}; change their execution mode, and wait for the jobs",
                pool.name(),
                text::count(workspaces, "workspace"),
                text::count(jobs, "job")
            );
            return Err(Refusal::Invalid { pointer: "", detail });
        }
        self.delete_object::<AgentPool>(pool.id).await
    }
}

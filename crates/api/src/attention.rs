//! Finds the workspaces that need a user.

use std::collections::HashSet;

use lifecycle::access::Action;
use lifecycle::id::{OrganizationId, WorkspaceId};
use lifecycle::status::Status;
use store::{Visibility, Workspace};

use crate::jsonapi::Result;
use crate::reader::Reader;

impl Reader {
    /// The status of each workspace that the user may read, by name.
    pub(crate) async fn statuses(&self, organization: OrganizationId) -> Result<Vec<(Workspace, Status)>> {
        self.statuses_of(organization, None).await
    }

    /// Like [`Self::statuses`], but only of these workspaces, if any are named.
    pub(crate) async fn statuses_of(
        &self,
        organization: OrganizationId,
        only: Option<Vec<WorkspaceId>>,
    ) -> Result<Vec<(Workspace, Status)>> {
        let wanted = only.map_or_else(|| self.user.visible(organization), Visibility::Workspaces);
        let mut all = Box::pin(self.api.watcher().statuses(&wanted)).await?;
        all.retain(|(workspace, _)| {
            workspace.organization == organization && self.user.access(workspace).allows(Action::Read)
        });
        Ok(all)
    }

    /// Those of the workspaces whose status needs attention, or whose run is held or needs a decision.
    pub(crate) async fn in_need_of_attention(
        &self,
        statuses: &[(Workspace, Status)],
    ) -> Result<HashSet<WorkspaceId>> {
        let mut by_run = self.undecided_workspaces().await?;
        by_run.extend(self.api.engine().held_workspaces().await?);
        let found = statuses
            .iter()
            .filter(|(workspace, status)| status.needs_attention || by_run.contains(&workspace.id));
        Ok(found.map(|(workspace, _)| workspace.id).collect())
    }

    /// The workspaces whose current plan needs a decision. A confirmed plan does not, although its state is the same.
    async fn undecided_workspaces(&self) -> Result<HashSet<WorkspaceId>> {
        let (store, engine) = (self.api.store(), self.api.engine());
        let (mut plans, _) = store.waiting().await?;
        plans.retain(|one| one.entry.state.waits_for_person());
        let found: HashSet<_> = plans.iter().map(|one| one.workspace).collect();
        // Without rules and freezes, a confirmation starts the apply. Only a saved plan can wait without being the current run.
        let has_controls = !engine.config().approvals.is_empty() || !engine.freezes().is_empty();
        if !has_controls && plans.iter().all(|one| !one.entry.bypasses_queue) {
            return Ok(found);
        }
        let mut runs = store.current_runs(&Vec::from_iter(found)).await?;
        runs.retain(|_, run| run.state.waits_for_person());
        let mut found: HashSet<_> = runs.keys().copied().collect();
        runs.retain(|_, run| !run.approvals().confirmations.is_empty());
        let workspaces = self.visible_of(runs.values().map(|run| run.workspace)).await?;
        let pairs: Vec<_> =
            runs.values().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
        for ((run, _), readiness) in pairs.iter().zip(engine.readiness(self.user.principal(), &pairs).await?)
        {
            if readiness.is_confirmed {
                found.remove(&run.workspace);
            }
        }
        Ok(found)
    }
}

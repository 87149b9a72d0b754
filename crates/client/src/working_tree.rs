//! Plans of a working tree.

use wire::{CommitQuery, KnownCommits, PlanError, QueuedPlans, WorkingTreePlan};

use crate::{Client, ClientError};

impl Client {
    /// Those of a clone's commits that the daemon has, after a fetch.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if no visible workspace follows one of its remotes.
    pub async fn known_commits(&self, query: &CommitQuery) -> Result<Vec<String>, ClientError> {
        let url =
            self.extension_url(["organizations", self.organization().await?, "working-tree", "commits"]);
        let known: KnownCommits = self.post_with_long_timeout(url, query).await?;
        Ok(known.commits)
    }

    /// Queues the plans of a working tree.
    pub async fn plan_working_tree(&self, request: &WorkingTreePlan) -> Result<QueuedPlans, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "working-tree", "plans"]);
        self.post_with_long_timeout(url, request).await
    }

    /// The errors in the log of a run's plan.
    pub async fn plan_errors(&self, run: &str) -> Result<Vec<PlanError>, ClientError> {
        self.get_json(self.extension_url(["runs", run, "plan-errors"]), &[]).await
    }
}

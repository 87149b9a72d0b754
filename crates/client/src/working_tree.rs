//! Plans of a working tree.

use wire::{CommitQuery, KnownCommits, QueuedPlans, WorkingTreePlan};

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
}

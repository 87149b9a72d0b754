//! Watched repositories and drift checks.

use wire::{
    Interruption, One, PullRequestChanges, PullRequestPlanRequest, RunAttributes, SyncedRepository,
    VcsExplanation, WorkspaceDrift,
};

use crate::{Client, ClientError, Run};

impl Client {
    /// Polls the watched repositories now, and waits until their runs are queued.
    pub async fn sync_repositories(&self) -> Result<Vec<SyncedRepository>, ClientError> {
        self.post_with_long_timeout(
            self.extension_url(["organizations", self.organization().await?, "vcs", "sync"]),
            &(),
        )
        .await
    }

    /// The visible workspaces that pushes do not reach, oldest interruption first.
    pub async fn interruptions(&self) -> Result<Vec<Interruption>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "vcs", "interruptions"]);
        self.get_json(url, &[]).await
    }

    /// Why pushes and pull requests did or did not start runs of a workspace.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if it watches no repository.
    pub async fn explain_workspace(&self, id: &str) -> Result<VcsExplanation, ClientError> {
        self.get_json(self.extension_url(["workspaces", id, "vcs"]), &[]).await
    }

    /// The visible pull requests with this number, one for each repository.
    pub async fn pull_requests(&self, number: u64) -> Result<Vec<PullRequestChanges>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "pull-requests"]);
        self.get_json(url, &[("number", number.to_string())]).await
    }

    /// Plans a trusted pull request. If `commit` is given, it must be the head. `refresh` forces a refresh of the state.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if it is untrusted or has another head.
    pub async fn plan_pull_request(
        &self,
        workspace: &str,
        number: u64,
        commit: Option<&str>,
        refresh: bool,
    ) -> Result<Run, ClientError> {
        self.request_plan(workspace, "plan", number, commit, refresh).await
    }

    /// Approves the head of an untrusted pull request, and plans it.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if it has another head.
    pub async fn approve_pull_request(
        &self,
        workspace: &str,
        number: u64,
        commit: &str,
    ) -> Result<Run, ClientError> {
        self.request_plan(workspace, "approve", number, Some(commit), false).await
    }

    async fn request_plan(
        &self,
        workspace: &str,
        action: &str,
        number: u64,
        commit: Option<&str>,
        refresh: bool,
    ) -> Result<Run, ClientError> {
        let request = PullRequestPlanRequest { number, commit: commit.map(str::to_owned), refresh };
        let queued: One<RunAttributes> = self
            .post_with_long_timeout(self.extension_url(["workspaces", workspace, "vcs", action]), &request)
            .await?;
        self.run(&queued.data.id).await
    }

    /// The repositories that the user may connect a workspace to.
    pub async fn repository_choices(&self) -> Result<wire::RepositoryChoices, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "connections"]), &[])
            .await
    }

    /// The drift of the visible workspaces that have drift detection, or of the one with this ID, by name.
    pub async fn drift(&self, workspace: Option<&str>) -> Result<Vec<WorkspaceDrift>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "drift"]);
        self.get_json(url, &Vec::from_iter(workspace.map(|id| ("workspace", id.to_owned())))).await
    }

    /// Requests a drift check, which starts once the workspace is idle.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if drift detection is disabled or nothing has been applied.
    pub async fn check_for_drift(&self, workspace: &str) -> Result<(), ClientError> {
        self.act(self.v2(["workspaces", workspace, "actions", "assess"]), &()).await
    }
}

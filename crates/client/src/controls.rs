//! Approvals and freezes.

use wire::{AccessGrant, Comment, Freeze, Governance, NewConfirmation, NewFreeze, RunApprovals, ShownPlan};

use crate::{Client, ClientError};

impl Client {
    /// Confirms a plan. Unlike [`RunAction::Apply`](crate::RunAction::Apply), this also succeeds if the apply has to wait for approvals or a freeze.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if the run does not wait for a confirmation, or is no longer as it was `shown`.
    pub async fn confirm_run(
        &self,
        id: &str,
        comment: Option<&str>,
        shown: Option<ShownPlan>,
    ) -> Result<(), ClientError> {
        let body = NewConfirmation { comment: comment.map(str::to_owned), override_freeze: None, shown };
        self.act(self.extension_url(["runs", id, "actions", "confirm"]), &body).await
    }

    /// Withdraws the caller's confirmation of a plan that still waits.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if there is none, or the run has continued.
    pub async fn withdraw_confirmation(&self, id: &str, comment: Option<&str>) -> Result<(), ClientError> {
        let body = Comment { comment: comment.map(str::to_owned) };
        self.act(self.extension_url(["runs", id, "actions", "withdraw"]), &body).await
    }

    /// Returns who has confirmed a plan, and who still can approve it.
    pub async fn approvals(&self, id: &str) -> Result<RunApprovals, ClientError> {
        self.get_json(self.extension_url(["runs", id, "approvals"]), &[]).await
    }

    /// Lists the plans that wait for the caller, oldest first.
    pub async fn awaited_approvals(&self) -> Result<Vec<RunApprovals>, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "approvals"]), &[])
            .await
    }

    /// Lists up to `count` of the plans that wait for the caller, after skipping `first`. Those of wide changes come last.
    pub async fn awaited_approvals_from(
        &self,
        first: u64,
        count: u32,
    ) -> Result<Vec<RunApprovals>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "approvals"]);
        self.get_json(url, &[("first", first.to_string()), ("count", count.to_string())]).await
    }

    /// Returns the order, rules, freezes and policy sets that bind a workspace.
    pub async fn governance(&self, workspace_id: &str) -> Result<Governance, ClientError> {
        self.get_json(self.extension_url(["workspaces", workspace_id, "governance"]), &[]).await
    }

    /// Lists the teams and tokens that have access to a workspace.
    pub async fn workspace_access(&self, workspace_id: &str) -> Result<Vec<AccessGrant>, ClientError> {
        self.get_json(self.extension_url(["workspaces", workspace_id, "access"]), &[]).await
    }

    /// Lists the freezes that have not ended.
    pub async fn freezes(&self) -> Result<Vec<Freeze>, ClientError> {
        self.get_json(self.extension_url(["freezes"]), &[]).await
    }

    /// Starts a freeze.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn start_freeze(&self, freeze: &NewFreeze) -> Result<Freeze, ClientError> {
        let url = self.extension_url(["freezes"]);
        self.json(self.post_request(&url, freeze), &url).await
    }

    /// Lists the confirmed plans that no other freeze blocks, oldest first. Their applies start when this freeze ends.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn frozen_applies(&self, name: &str) -> Result<Vec<RunApprovals>, ClientError> {
        self.get_json(self.extension_url(["freezes", "applies"]), &[("name", name.to_owned())]).await
    }

    /// Lists the applies that continue in this freeze's workspaces, because they had started.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn started_applies(&self, name: &str) -> Result<Vec<RunApprovals>, ClientError> {
        self.get_json(self.extension_url(["freezes", "started-applies"]), &[("name", name.to_owned())]).await
    }

    /// Ends a freeze that a user has started.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if there is none of this name.
    pub async fn end_freeze(&self, name: &str) -> Result<(), ClientError> {
        self.act(self.extension_url(["freezes", "actions", "end"]), &serde_json::json!({ "name": name }))
            .await
    }
}

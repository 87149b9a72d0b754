//! Retries, stops and undoes changes, and repairs states. Wherever a method takes the ID of a change, it also takes `waiting`,
//! `failed`, or the ID of a run.

use wire::{ChangeDecision, ChangeRun, DecisionResult, Remedies, RetryResult, StateEdit, Undo, UndoRequest};

use crate::changes::with_unanswered;
use crate::{Client, ClientError, Run};

impl Client {
    /// Whether the caller can retry, cancel or undo runs of a change.
    pub async fn remedies(&self, change: &str) -> Result<Remedies, ClientError> {
        self.get_json(self.change_url(change, &["remedies"]).await?, &[]).await
    }

    /// Repeats failed runs within their changes, and returns a result for each. `runs` must be in the order of a review.
    pub async fn retry_change(
        &self,
        change: &str,
        runs: &[&ChangeRun],
    ) -> Result<Vec<RetryResult>, ClientError> {
        let failed = |id, error| RetryResult { id, queued: None, error: Some(error) };
        self.act_on_change(change, "retry", runs, None, failed).await
    }

    /// Discards runs of a change, cancels those in progress, and returns a result for each.
    pub async fn cancel_change(
        &self,
        change: &str,
        runs: &[&ChangeRun],
        comment: Option<&str>,
    ) -> Result<Vec<DecisionResult>, ClientError> {
        self.act_on_change(change, "cancel", runs, comment, |id, error| DecisionResult {
            id,
            error: Some(error),
        })
        .await
    }

    /// Says what an undo would do in each workspace.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if the change has only plan-only runs.
    pub async fn preview_undo(&self, change: &str) -> Result<Undo, ClientError> {
        self.get_json(self.change_url(change, &["undo"]).await?, &[]).await
    }

    /// Stops a change, and queues runs of the earlier code in these workspaces, or in all. Each waits for a confirmation.
    ///
    /// # Errors
    /// As [`Self::preview_undo`].
    pub async fn undo(&self, change: &str, workspaces: Option<Vec<String>>) -> Result<Undo, ClientError> {
        let url = self.change_url(change, &["actions", "undo"]).await?;
        self.post_with_long_timeout(url, &UndoRequest { workspaces }).await
    }

    /// Queues a run that shows the effect of an edit of the state, and makes it once it is confirmed.
    pub async fn edit_state(&self, workspace_id: &str, edit: &StateEdit) -> Result<Run, ClientError> {
        let url = self.extension_url(["workspaces", workspace_id, "actions", "edit-state"]);
        let queued: wire::One<wire::RunAttributes> = self.post_with_long_timeout(url, edit).await?;
        self.run(&queued.data.id).await
    }

    async fn act_on_change<R: serde::de::DeserializeOwned>(
        &self,
        change: &str,
        action: &str,
        runs: &[&ChangeRun],
        comment: Option<&str>,
        failed: fn(String, String) -> R,
    ) -> Result<Vec<R>, ClientError> {
        let url = self.change_url(change, &["actions", action]).await?;
        let selected = Vec::from_iter(runs.iter().map(|run| run.select()));
        match self.post_in_batches(&url, &selected, ChangeDecision::MAX_RUNS, comment, |_| ()).await {
            (results, Some(error)) if results.is_empty() => Err(error),
            (results, error) => Ok(with_unanswered(results, &selected, error, failed)),
        }
    }
}

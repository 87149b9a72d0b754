//! Retries, stops and undoes changes, and repairs states. Wherever a method takes the ID of a change, it also takes `waiting`,
//! `failed`, `drifted`, or the ID of a run.

use wire::{ChangeDecision, RetryResult, SelectedRun, StateEdit, Undo, UndoRequest};

use crate::changes::with_unanswered;
use crate::{Client, ClientError, Run};

impl Client {
    /// Repeats failed runs within their changes, and returns a result for each. `runs` must be in the order of a review.
    pub async fn retry_change(
        &self,
        change: &str,
        runs: &[SelectedRun],
    ) -> Result<Vec<RetryResult>, ClientError> {
        let url = self.change_url(change, &["actions", "retry"]).await?;
        let failed = |id, error| RetryResult { id, queued: None, error: Some(error) };
        match self.post_in_batches(&url, runs, ChangeDecision::MAX_RUNS, None, |_| ()).await {
            (results, Some(error)) if results.is_empty() => Err(error),
            (results, error) => Ok(with_unanswered(results, runs, error, failed)),
        }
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
}

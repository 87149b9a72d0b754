//! Deletes workspaces after draining their queues.

use std::time::Duration;

use lifecycle::id::WorkspaceId;
use lifecycle::{Event, Stage};
use store::{RecordError, Run, RunUpdate, Workspace};

use crate::Refusal;
use crate::context::Context;

/// How long a request waits for canceled runs to finish.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(20);

impl Context {
    /// Cancels unfinished runs, and deletes the workspaces once all are idle. Never cancels an apply.
    pub(crate) async fn delete_workspaces(&self, workspaces: &[Workspace]) -> Result<(), Refusal> {
        let store = &self.store;
        for workspace in workspaces {
            for entry in store.queue(workspace.id).await? {
                refuse_apply(workspace, &store.run(entry.run).await?)?;
            }
        }
        for workspace in workspaces {
            // The deletion can still be refused.
            store::audited_as("workspace.cancel-runs", Box::pin(self.cancel_all(workspace))).await?;
        }
        for workspace in workspaces {
            self.wait_until_idle(workspace.id).await?;
        }
        for workspace in workspaces {
            let deleted = store.delete_workspace(workspace.id, self.now()).await;
            deleted.map_err(|error| match error {
                store::Error::Refused(why) => Refusal::Conflict(why),
                other => Refusal::Failed(other),
            })?;
            self.repositories.invalidate();
        }
        Ok(self.authz.reload().await?)
    }

    async fn cancel_all(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let store = &self.store;
        // Cancel from the back, so that no queued run starts.
        let mut left = store.queue(workspace.id).await?;
        while let Some(entry) = left.pop() {
            let run = store.run(entry.run).await?;
            refuse_apply(workspace, &run)?;
            let why = Some("its workspace was deleted".to_owned());
            let (by, update) = (store::Actor::System, RunUpdate::default());
            match self.record_decision(&run, Event::Cancel, by, why, update).await {
                // The run changed, and may now be applying.
                Err(RecordError::StateChanged(_)) => left.push(entry),
                // An illegal transition means that it has already finished.
                Ok(_) | Err(RecordError::Illegal(_)) => {}
                Err(RecordError::Store(error)) => return Err(error.into()),
                Err(other) => return Err(Refusal::Conflict(other.to_string())),
            }
        }
        Ok(())
    }

    /// Waits until the workspace's queue is empty.
    async fn wait_until_idle(&self, workspace: WorkspaceId) -> Result<(), Refusal> {
        let mut changes = self.store.changes();
        let over = async {
            while !self.store.queue(workspace).await?.is_empty() {
                // A lagged receiver also rereads the queue.
                let _ = changes.recv().await;
            }
            Ok(())
        };
        let late =
            || Refusal::Conflict("its runs were canceled, and have not finished yet; try again".to_owned());
        tokio::time::timeout(CANCEL_TIMEOUT, over).await.map_err(|_| late())?
    }
}

fn refuse_apply(workspace: &Workspace, run: &Run) -> Result<(), Refusal> {
    if run.state.stage() != Stage::Apply {
        return Ok(());
    }
    let why =
        format!("run {} of workspace {} is being applied; wait for it to finish", run.id, workspace.name);
    Err(Refusal::Conflict(why))
}

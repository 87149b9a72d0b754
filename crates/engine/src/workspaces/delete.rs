//! Deletes workspaces after draining their queues.

use std::time::Duration;

use lifecycle::id::WorkspaceId;
use lifecycle::{Event, Stage};
use store::{RecordError, Run, RunUpdate, Workspace};

use crate::Refusal;
use crate::context::Context;

/// How long a request waits for the end of runs that it canceled.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(20);

impl Context {
    /// Ends what waits or plans in the workspaces, and deletes them: none of them before all can go. What is being applied is never
    /// taken away.
    pub(crate) async fn delete_workspaces(&self, workspaces: &[Workspace]) -> Result<(), Refusal> {
        let store = &self.store;
        for workspace in workspaces {
            for entry in store.queue(workspace.id).await? {
                refuse_apply(workspace, &store.run(entry.run).await?)?;
            }
        }
        for workspace in workspaces {
            self.cancel_all(workspace).await?;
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
            self.watched.invalidate();
        }
        Ok(self.authz.reload().await?)
    }

    async fn cancel_all(&self, workspace: &Workspace) -> Result<(), Refusal> {
        let store = &self.store;
        // those first that wait: the end of another would be their turn
        let mut left = store.queue(workspace.id).await?;
        while let Some(entry) = left.pop() {
            let run = store.run(entry.run).await?;
            refuse_apply(workspace, &run)?;
            let why = Some("its workspace was deleted".to_owned());
            let (by, update) = (store::Actor::System, RunUpdate::default());
            match self.record_decision(&run, Event::Cancel, by, why, update).await {
                // it may be applied by now
                Err(RecordError::StateChanged(_)) => left.push(entry),
                // it ended by itself
                Ok(_) | Err(RecordError::Illegal(_)) => {}
                Err(RecordError::Store(error)) => return Err(error.into()),
                Err(other) => return Err(Refusal::Conflict(other.to_string())),
            }
        }
        Ok(())
    }

    /// Waits until the runs of the workspace are over, for as long as a request may wait.
    async fn wait_until_idle(&self, workspace: WorkspaceId) -> Result<(), Refusal> {
        let mut changes = self.store.changes();
        let over = async {
            while !self.store.queue(workspace).await?.is_empty() {
                // who missed some reads again as well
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

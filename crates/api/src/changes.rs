//! Helpers that wait for store changes and log output.

use engine::LogTail;
use lifecycle::id::{RunId, WorkspaceId};
use store::Change;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

/// The change channel closed because the daemon is shutting down.
#[derive(Debug)]
pub(crate) struct Closed;

/// Waits for a change to the run or, if given, the workspace. Also returns if the receiver lagged.
pub(crate) async fn changed(
    changes: &mut broadcast::Receiver<Change>,
    run: RunId,
    place: Option<WorkspaceId>,
) -> Result<(), Closed> {
    loop {
        match changes.recv().await {
            Ok(Change::Run { run: changed, .. }) if changed == run => return Ok(()),
            Ok(Change::Run { workspace, .. } | Change::Workspace { id: workspace })
                if place == Some(workspace) =>
            {
                return Ok(());
            }
            Ok(_) => {}
            Err(RecvError::Lagged(_)) => return Ok(()),
            Err(RecvError::Closed) => return Err(Closed),
        }
    }
}

/// Waits until the log may have grown. Never completes if `tail` is `None`.
pub(crate) async fn grown(tail: &mut Option<LogTail>) {
    match tail {
        Some(tail) => tail.grown().await,
        None => std::future::pending().await,
    }
}

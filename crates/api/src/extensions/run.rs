//! The event stream of a single run.

use tokio::time::timeout;
use wire::{One, RunAttributes};

use super::sse::{self, POLL_INTERVAL};
use crate::changes::changed;
use crate::document::run::waits as is_queued;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, EventStream, OnRun, Raw};
use crate::reader::Reader;

/// Streams `run` events from the current state to a final one. `id` is the record's version and `data` is the run
/// document. A run is also resent when what it waits for changes.
pub(super) async fn stream(
    on: OnRun,
    request: AuthorizedRequest,
) -> Result<Raw<EventStream<One<RunAttributes>>>> {
    let (id, include) = (on.run.id, request.include);
    let Reader { api, user } = on.reader;
    let state = api.clone();
    Ok(sse::response(&api, |outlet| async move {
        let mut changes = state.store().changes();
        let mut sent: Option<(i64, lifecycle::readiness::Readiness)> = None;
        loop {
            let user = user.reauthenticate(state.engine()).ok_or(sse::StreamAborted)?;
            let reader = Reader { api: state.clone(), user };
            let (run, workspace) = reader.run(id).await?;
            let told = (run.version, reader.readiness(&run, &workspace).await?);
            if sent.as_ref() != Some(&told) {
                let document = reader.run_document(&run, &workspace, &include).await?;
                outlet.send("run", Some(run.version.to_string()), &document).await?;
                sent = Some(told);
            }
            if run.state.is_final() {
                return Ok(());
            }
            // A queued run's wait reason depends on the other runs in its workspace.
            let place = if is_queued(run.state) { Some(run.workspace) } else { None };
            if let Ok(changed) = timeout(POLL_INTERVAL, changed(&mut changes, id, place)).await {
                changed?;
            }
        }
    }))
}

//! Uploads the state during an apply, so that losing this machine loses only the last seconds of it.

use std::time::Duration;

use lifecycle::Stage;
use runner::protocol::Ticket;
use runner::run_files::blocking;
use runner::transfer::{Revision, StateFile};
use tokio::time::{sleep, timeout};

use crate::daemon::Failure;
use crate::owner::Shared;
use crate::status::Activity;

const INTERVAL: Duration = Duration::from_secs(4);
/// The interval during shutdown, when the machine may be about to disappear.
const INTERVAL_WHEN_STOPPING: Duration = Duration::from_millis(500);
/// The poll interval while the state file is being rewritten. A large state may be complete only briefly.
const REWRITE_PAUSE: Duration = Duration::from_millis(20);

/// Sends a checkpoint whenever one is due.
pub(crate) async fn send_periodically(shared: &Shared, ticket: Ticket) -> ! {
    let (mut sent, mut stopping) = (None, shared.stopping.subscribe());
    loop {
        let interval = if *stopping.borrow_and_update() { INTERVAL_WHEN_STOPPING } else { INTERVAL };
        let _ = timeout(interval, stopping.changed()).await;
        let outcome = match send(shared, ticket, &mut sent).await {
            Err(Failure::Withdrawn) => std::future::pending::<!>().await,
            outcome => outcome.map_err(|error| format!("cannot send a checkpoint of the state: {error}")),
        };
        if let Err(error) = shared.status.track(ticket, Activity::Checkpoint, outcome) {
            tracing::warn!("{error}");
        }
    }
}

/// Sends the state of a running apply, unless it is the revision that was `sent` last.
pub(crate) async fn send(
    shared: &Shared,
    ticket: Ticket,
    sent: &mut Option<Revision>,
) -> Result<(), Failure> {
    if ticket.stage != Stage::Apply || !shared.status.is_running(ticket) {
        return Ok(());
    }
    let unreadable = |error| Failure::Transient(format!("{error}"));
    let Some(file) = StateFile::of(&shared.runner.run_dir(ticket.run)).map_err(unreadable)? else {
        return Ok(());
    };
    let mut incomplete = None;
    while let Some(revision) = file.revision().filter(|revision| Some(*revision) != *sent) {
        if incomplete.replace(revision) != Some(revision) {
            let file = file.clone();
            if let Some(state) = blocking(move || file.read(revision)).await.map_err(unreadable)? {
                shared.daemon.checkpoint(ticket, &state).await?;
                *sent = Some(revision);
                break;
            }
        }
        sleep(REWRITE_PAUSE).await;
    }
    Ok(())
}

//! Drives one claimed job to completion. A restarted agent repeats these steps, unless only cleanup remains.

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use lifecycle::Stage;
use runner::protocol::{Order, Ticket};
use runner::run_files::open_optional;
use runner::{Log, RunDir, Secrets};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::checkpoint;
use crate::daemon::{Failure, backoff, retry_transient};
use crate::delivery::{Cleanup, Delivery};
use crate::execution::execute;
use crate::execution_id::ExecutionId;
use crate::log_sender::LogSender;
use crate::owner::Shared;
use crate::status::Activity;

const LOG_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a job and cleans up. On error, the claim stays on disk for the agent's next start.
#[tracing::instrument(name = "job", skip_all, fields(run = %ticket.run, stage = %ticket.stage))]
pub(crate) async fn run(
    shared: Arc<Shared>,
    ticket: Ticket,
    orders: watch::Receiver<Order>,
) -> Result<(), Failure> {
    let cleanup = if shared.data_dir.is_finished(ticket) {
        Cleanup::Delete
    } else {
        Box::pin(complete(&shared, ticket, orders)).await?
    };
    shared.status.clear(ticket);
    let run_dir = shared.runner.run_dir(ticket.run);
    if cleanup == Cleanup::Retain || run_dir.is_workdir_retained() {
        tracing::error!(directory = %run_dir.work().display(), "the daemon did not store this apply's state; recover it from this directory");
    }
    // Until this succeeds, the job occupies its workspace's working directory.
    for failures in 0_u32.. {
        let Err(error) = clean_up(shared.clone(), ticket, cleanup).await else { break };
        let is_transient = files::is_transient(&error) || shared.data_dir.problem().is_some();
        if !is_transient || *shared.stopping.borrow() {
            tracing::warn!(%error, "cannot delete the job's files; the next start tries again");
            break;
        }
        if failures.is_multiple_of(20) {
            tracing::warn!(%error, "cannot delete the job's files; retrying");
        }
        sleep(backoff(failures)).await;
    }
    Ok(())
}

/// Executes the job, or finds its execution, and delivers the result.
async fn complete(
    shared: &Shared,
    ticket: Ticket,
    orders: watch::Receiver<Order>,
) -> Result<Cleanup, Failure> {
    let start =
        || async { shared.status.track(ticket, Activity::Request, shared.daemon.start(ticket).await) };
    let grant = match retry_transient(start).await {
        Ok(grant) => Some(grant),
        Err(Failure::Withdrawn) => None,
        Err(failure) => return Err(failure),
    };
    let run_dir = shared.runner.run_dir(ticket.run);
    let mut execution = ExecutionId::open(run_dir.root().join(format!("{ticket}.launch")));
    let secrets = grant.as_ref().map(|grant| {
        let texts = grant.secrets.iter().cloned().chain(shared.runner.host().proxy_passwords());
        Secrets::new(texts.collect(), grant.run_variables.clone(), run_dir.clone())
    });
    let mut log = LogSender::new(ticket, run_dir.log(ticket.stage), secrets);
    let send_log = async {
        loop {
            sleep(LOG_INTERVAL).await;
            if log.send(&*shared.daemon, false).await.is_err() {
                sleep(backoff(3)).await;
            }
        }
    };
    let ended = tokio::select! {
        ended = execute(shared, ticket, &mut execution, grant.as_ref(), orders.clone()) => ended,
        never = send_log => never,
        never = checkpoint::send_periodically(shared, ticket) => match never {},
    };
    shared.status.clear(ticket);
    if ended.as_ref().is_ok_and(|ended| !ended.never_ran()) {
        execution.retire();
    }
    if let Some(step) = ended.as_ref().ok().and_then(|ended| ended.failed_step()) {
        let errors = diagnostics::errors(&log_tail(&run_dir, ticket.stage).unwrap_or_default());
        shared.runner.suspect_providers(&run_dir, &step.name, &errors);
    }
    if ended.as_ref().is_ok_and(|ended| ended.failure().is_some()) && shared.eviction_grace.get().is_some() {
        note_eviction(&run_dir, ticket.stage);
    }
    let with_snapshot = grant.is_some_and(|grant| grant.snapshot);
    Delivery { shared, ticket, execution: execution.get(), orders, log, with_snapshot }.deliver(ended).await
}

/// Notes in the log that pod eviction caused the interruption.
fn note_eviction(run_dir: &RunDir, stage: Stage) {
    const NOTE: &[u8] = b"\nThe stage was interrupted because its pod was evicted or deleted.\n";
    let log = OpenOptions::new().create(true).append(true).open(run_dir.log(stage));
    if let Err(error) = log.and_then(|mut log| log.write_all(NOTE)) {
        tracing::warn!(%error, "cannot append to the log");
    }
}

/// The end of the stage's log, where the errors are.
fn log_tail(run_dir: &RunDir, stage: Stage) -> Option<String> {
    const TAIL: u64 = 64 * 1024;
    let log = Log::from(open_optional(&run_dir.log(stage)).ok()??);
    let tail = log.read(log.len(true).ok()?.saturating_sub(TAIL), TAIL).ok()?;
    Some(String::from_utf8_lossy(&tail).into_owned())
}

/// Deletes the job's files except for a retained state, and then its claim. Nothing is deleted before both marks are written.
async fn clean_up(shared: Arc<Shared>, ticket: Ticket, cleanup: Cleanup) -> io::Result<()> {
    let run_dir = shared.runner.run_dir(ticket.run);
    // An execution that could never be observed may have no directory.
    if cleanup == Cleanup::Retain && run_dir.root().try_exists()? {
        run_dir.retain_workdir()?;
    }
    shared.data_dir.mark_finished(ticket)?;
    shared.runner.release_workdir(ticket.run).await;
    let remove = move || run_dir.discard().and_then(|()| shared.data_dir.remove(ticket));
    async_util::spawn_blocking(remove).await.map_err(io::Error::other).flatten()
}

//! Takes one claim to its end. A restarted agent begins again, unless only the cleanup remains.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;

use lifecycle::{Stage, StageError};
use runner::protocol::{Grant, Order, Receipt, Report, Ticket};
use runner::run_files::{blocking, open_own};
use runner::transfer::{Executed, JobResult};
use runner::{Ended, Log, RunDir, Secrets};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::daemon::{Failure, pause_after, persist};
use crate::execution::execute;
use crate::log_sender::LogSender;
use crate::owner::Shared;

const LOG_INTERVAL: Duration = Duration::from_millis(200);
/// How long transient errors of this machine are retried.
const PATIENCE: Duration = Duration::from_secs(600);

struct Job {
    shared: Arc<Shared>,
    ticket: Ticket,
    run_dir: RunDir,
    /// `None` if the daemon does not let the job start. It may have started before the agent restarted.
    grant: Option<Grant>,
}

/// On an error the claim stays on disk, for the next start of the agent.
#[tracing::instrument(name = "job", skip_all, fields(run = %ticket.run, stage = %ticket.stage))]
pub(crate) async fn run(
    shared: Arc<Shared>,
    ticket: Ticket,
    orders: watch::Receiver<Order>,
) -> Result<(), Failure> {
    let unremovable = |error| Failure::Transient(format!("cannot remove the run's earlier claims: {error}"));
    persist(|| async { shared.data_dir.remove_earlier(ticket).map_err(unremovable) }).await?;
    if shared.data_dir.is_finished(ticket) {
        clean_up(shared, ticket).await;
        return Ok(());
    }
    let grant = match persist(|| shared.daemon.start(ticket)).await {
        Ok(grant) => Some(grant),
        Err(Failure::Withdrawn) => None,
        Err(failure) => return Err(failure),
    };
    let run_dir = shared.runner.run_dir(ticket.run);
    let secrets = grant.as_ref().map(|grant| {
        let texts = grant.secrets.iter().cloned().chain(shared.runner.host().proxy_passwords());
        Secrets::new(texts.collect(), grant.run_variables.clone(), run_dir.clone())
    });
    let mut log = LogSender::new(ticket, run_dir.log(ticket.stage), secrets);
    let job = Job { shared, ticket, run_dir, grant };
    let send_log = async {
        loop {
            sleep(LOG_INTERVAL).await;
            if log.send(&job.shared.daemon, false).await.is_err() {
                sleep(pause_after(3)).await;
            }
        }
    };
    let ended = tokio::select! {
        ended = execute(&job.shared, ticket, job.grant.as_ref(), orders) => ended,
        never = send_log => never,
    };
    if job.shared.eviction_grace.get().is_some()
        && ended.as_ref().is_ok_and(|ended| ended.failure().is_some())
    {
        job.note_eviction();
    }
    let may_hold_state = ticket.stage == Stage::Apply && ended.as_ref().is_ok_and(|ended| !ended.never_ran());
    let (result, is_complete) = match ended {
        Ok(ended) => job.pack(ended).await,
        Err(why) => (JobResult::Refused(why), true),
    };
    // Before the report: the daemon stores only the first result, and also acknowledges a complete one after a restart.
    if may_hold_state
        && !is_complete
        && let Err(error) = job.run_dir.keep_work()
    {
        tracing::error!(%error, "cannot mark the working directory as kept");
    }
    let is_stored = match job.report(result, &mut log).await {
        Ok(()) => is_complete,
        Err(Failure::Withdrawn) => false,
        Err(failure) => return Err(failure),
    };
    job.finish(may_hold_state && !is_stored).await;
    Ok(())
}

impl Job {
    /// The result, and whether it includes everything that the execution left.
    async fn pack(&self, ended: Ended) -> (JobResult, bool) {
        let (stage, since) = (self.ticket.stage, Instant::now());
        let is_known = !matches!(ended, Ended::Unknown(_));
        if stage == Stage::Plan && ended.failure().is_some() {
            self.shared.runner.suspect_providers(&self.run_dir, &self.last_error().unwrap_or_default());
        }
        let with_snapshot = self.grant.as_ref().is_some_and(|grant| grant.snapshot);
        let why = loop {
            let (run_dir, ended) = (self.run_dir.clone(), ended.clone());
            match blocking(move || Executed::pack(&run_dir, stage, ended, with_snapshot)).await {
                Ok(executed) => return (JobResult::Executed(Box::new(executed)), is_known),
                Err(StageError::NotNow(error)) if since.elapsed() < PATIENCE => {
                    tracing::warn!(%error, "cannot collect the result; retrying");
                    sleep(pause_after(5)).await;
                }
                Err(error) => break format!("the agent cannot collect the result: {error}"),
            }
        };
        (JobResult::Executed(Box::new(Executed::bare(Ended::Unknown(why)))), false)
    }

    /// Explains an interruption that no user asked for.
    fn note_eviction(&self) {
        const NOTE: &[u8] = b"\nThe stage was interrupted because its pod was evicted or deleted.\n";
        let log = OpenOptions::new().create(true).append(true).open(self.run_dir.log(self.ticket.stage));
        if let Err(error) = log.and_then(|mut log| log.write_all(NOTE)) {
            tracing::warn!(%error, "cannot append to the log");
        }
    }

    /// The end of the log, from its last error on.
    fn last_error(&self) -> Option<String> {
        const TAIL: u64 = 4096;
        let log = Log::from(open_own(&self.run_dir.log(self.ticket.stage)).ok()??);
        let tail = log.read(log.len(true).ok()?.saturating_sub(TAIL), TAIL).ok()?;
        Some(String::from_utf8_lossy(&tail).rsplit_once("Error: ")?.1.to_owned())
    }

    async fn report(&self, result: JobResult, log: &mut LogSender) -> Result<(), Failure> {
        let daemon = &self.shared.daemon;
        let mut failures = 0;
        loop {
            match log.send(daemon, true).await {
                Ok(()) => {
                    if let JobResult::Executed(executed) = &result {
                        for path in executed.files().map(|file| file.path(&self.run_dir)) {
                            persist(|| daemon.upload(self.ticket, &path)).await?;
                        }
                    }
                    let report = Report { result: result.clone(), log_length: log.sent() };
                    if persist(|| daemon.end(self.ticket, &report)).await? == Receipt::Stored {
                        tracing::info!("the daemon has stored the result");
                        return Ok(());
                    }
                    log.rewind();
                }
                Err(Failure::Transient(_)) => {}
                Err(failure) => return Err(failure),
            }
            sleep(pause_after(failures)).await;
            failures += 1;
        }
    }

    /// With `keep_work`, the working directory and the log stay.
    async fn finish(self, keep_work: bool) {
        if keep_work || self.run_dir.is_work_kept() {
            tracing::error!(directory = %self.run_dir.work().display(), "the daemon did not store this apply's state; recover it from this directory");
            if let Err(error) = self.run_dir.keep_work() {
                return tracing::error!(%error, "cannot mark the working directory as kept");
            }
        }
        if let Err(error) = self.shared.data_dir.mark_finished(self.ticket) {
            tracing::warn!(%error, "cannot mark the claim as finished");
        }
        clean_up(self.shared, self.ticket).await;
    }
}

/// Deletes the job's files except for a retained state, and then its claim.
async fn clean_up(shared: Arc<Shared>, ticket: Ticket) {
    shared.runner.leave_place(ticket.run).await;
    let removed = tasks::spawn_blocking(move || {
        shared.runner.run_dir(ticket.run).discard()?;
        shared.data_dir.remove(ticket)
    });
    if let Err(error) = removed.await.map_err(std::io::Error::other).flatten() {
        tracing::warn!(%error, "cannot delete the job's files; the next start tries again");
    }
}

//! Sends a job's result to the daemon. An apply's state is sent until the daemon accepts or refuses it.

use lifecycle::Stage;
use runner::Ended;
use runner::protocol::{Order, Receipt, Report, Ticket};
use runner::run_files::blocking;
use runner::supervisor::RetryState;
use runner::transfer::{Executed, JobResult, Outgoing};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::daemon::{Failure, backoff};
use crate::log_sender::LogSender;
use crate::owner::Shared;
use crate::status::Activity;

/// Whether the job's working directory can be deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cleanup {
    /// The directory holds no state, or the daemon has acknowledged each state's digest.
    Delete,
    Retain,
}

pub(crate) struct Delivery<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) ticket: Ticket,
    pub(crate) execution: Option<&'a str>,
    pub(crate) orders: watch::Receiver<Order>,
    pub(crate) log: LogSender,
    /// Whether an apply may follow this plan.
    pub(crate) with_snapshot: bool,
}

struct Package {
    result: JobResult,
    files: Vec<Outgoing>,
    /// How many of the files have been sent.
    uploaded: usize,
    /// Whether the package includes all of the execution's outputs.
    is_complete: bool,
}

impl Package {
    const fn without_files(result: JobResult) -> Self {
        Self { result, files: Vec::new(), uploaded: 0, is_complete: false }
    }

    fn failed(why: String) -> Self {
        Self::without_files(JobResult::Executed(Box::new(Executed::bare(Ended::Unknown(why)))))
    }
}

impl Delivery<'_> {
    /// Delivers `ended`, which is the execution's outcome or the reason it never started.
    pub(crate) async fn deliver(mut self, ended: Result<Ended, String>) -> Result<Cleanup, Failure> {
        let may_hold_state =
            self.ticket.stage == Stage::Apply && ended.as_ref().is_ok_and(|ended| !ended.never_ran());
        let mut package = match ended {
            Ok(ended) => self.pack(ended).await,
            Err(why) => Package::without_files(JobResult::Refused(why)),
        };
        let (mut failures, mut retries) = (0, RetryState::default());
        let is_acknowledged = loop {
            let mut pause = backoff(failures);
            match self.send(&mut package).await {
                Ok(Receipt::Stored) => {
                    tracing::info!("the daemon has stored the result");
                    break package.is_complete;
                }
                Ok(Receipt::Incomplete) => {
                    package.uploaded = 0;
                    self.log.rewind();
                }
                Err(Failure::Withdrawn) => break false,
                Err(failure) if failure.is_transient() => {
                    let why = format!("cannot deliver the result: {failure}");
                    self.failed(&why, failures).await;
                    // Retry indefinitely if the daemon is unreachable.
                    let retry = matches!(failure, Failure::TooLarge)
                        .then(|| retries.failed(Instant::now(), true, self.order().into()));
                    pause = retry.map_or(pause, |retry| retry.pause);
                    if self.abandons_plan(retry.is_some_and(|retry| retry.give_up)) {
                        package = Package::failed(format!("the agent {why}"));
                    }
                }
                Err(failure) => return Err(failure),
            }
            tokio::select! {
                () = sleep(pause) => {}
                Ok(()) = self.orders.changed() => {}
            }
            failures += 1;
        };
        Ok(if may_hold_state && !is_acknowledged { Cleanup::Retain } else { Cleanup::Delete })
    }

    async fn pack(&mut self, ended: Ended) -> Package {
        let log = self.log.open().await;
        let Self { shared, ticket, with_snapshot, .. } = *self;
        let is_complete = !matches!(ended, Ended::Unknown(_));
        let (mut failures, mut retries) = (0, RetryState::default());
        loop {
            let (run_dir, ended) = (shared.runner.run_dir(ticket.run), ended.clone());
            let log = log.clone();
            let pack = move || {
                let (mut executed, mut files) = Executed::pack(&run_dir, ticket.stage, ended, with_snapshot)?;
                files.extend(log.and_then(|log| executed.add_hook_reports(&run_dir, &log)));
                Ok((executed, files))
            };
            let error = match blocking(pack).await {
                Ok((executed, files)) => {
                    return Package {
                        result: JobResult::Executed(Box::new(executed)),
                        files,
                        uploaded: 0,
                        is_complete,
                    };
                }
                Err(error) => error,
            };
            let why = format!("cannot collect the result: {error}");
            let retry = retries.failed(Instant::now(), true, self.order().into());
            if !error.is_transient() || self.abandons_plan(retry.give_up) {
                return Package::failed(format!("the agent {why}"));
            }
            self.failed(&why, failures).await;
            sleep(backoff(failures)).await;
            failures += 1;
        }
    }

    async fn send(&mut self, package: &mut Package) -> Result<Receipt, Failure> {
        let daemon = &*self.shared.daemon;
        match self.log.send(daemon, true).await {
            // The state matters more than the log.
            Err(Failure::TooLarge) => {}
            Err(failure) if failure.is_transient() && self.order() == Order::Kill => {}
            sent => sent?,
        }
        while let Some(file) = package.files.get(package.uploaded) {
            daemon.upload(self.ticket, file).await?;
            package.uploaded += 1;
        }
        let execution = self.execution.map(str::to_owned);
        daemon
            .end(
                self.ticket,
                &Report { result: package.result.clone(), log_length: self.log.sent(), execution },
            )
            .await
    }

    fn order(&self) -> Order {
        *self.orders.borrow()
    }

    /// A plan's files can be created again, unlike an apply's.
    fn abandons_plan(&self, has_timed_out: bool) -> bool {
        self.ticket.stage == Stage::Plan && (has_timed_out || self.order() != Order::Run)
    }

    async fn failed(&self, why: &str, earlier_failures: u32) {
        if earlier_failures.is_multiple_of(20) {
            tracing::warn!("{why}; retrying");
        }
        self.shared.status.failed(self.ticket, Activity::Request, &why);
        if self.ticket.stage == Stage::Apply {
            // After a force-cancel, the workspace's next run needs the working directory.
            self.shared.runner.release_workdir(self.ticket.run).await;
        }
    }
}

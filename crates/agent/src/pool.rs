//! Polls the daemon, and runs a task for each claim.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use lifecycle::job::{Availability, LEASE};
use runner::checkouts::{self, Trim};
use runner::protocol::{Order, Poll, PollResponse, Ticket};
use tokio::sync::{mpsc, watch};
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::Instant;

use crate::daemon::{Failure, backoff};
use crate::error::Error;
use crate::owner::Shared;
use crate::setup::{Options, open};
use crate::{checkpoint, job};

/// The timeout for the agent's final requests at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

struct PoolAgent {
    shared: Arc<Shared>,
    /// The poll template, without the job list.
    poll: Poll,
    claims: BTreeMap<Ticket, watch::Sender<Order>>,
    tasks: JoinSet<Result<(), Failure>>,
    running: HashMap<Id, Ticket>,
    /// The last claim that could not be written to the disk.
    failed_claim: Option<(Instant, String)>,
}

/// Runs an agent. The first message on `stop` drains it. The second returns at once, and leaves executions running.
///
/// # Errors
/// If it cannot start, or the daemon rejects it. Running executions finish first; the next start reports their results.
pub async fn run(options: Options, mut stop: mpsc::Receiver<()>) -> Result<(), Error> {
    let mut agent = PoolAgent::open(options)?;
    tracing::info!(data_dir = %agent.shared.data_dir.path.display(), "the agent has started");
    let mut failures = 0;
    let rejection = loop {
        agent.start_tasks();
        agent.check_disk();
        let is_draining = agent.poll.availability == Availability::Draining;
        if is_draining && agent.claims.is_empty() {
            let farewell = Poll { availability: Availability::Exited, wait: false, ..agent.message() };
            let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, agent.shared.daemon.poll(&farewell)).await;
            return Ok(());
        }
        let (message, shared) = (agent.message(), agent.shared.clone());
        let poll = async {
            if failures > 0 {
                tokio::time::sleep(backoff(failures)).await;
            }
            shared.daemon.poll(&message).await
        };
        tokio::select! {
            news = poll => match news.map(|news| agent.receive(news)) {
                Ok(()) => failures = 0,
                Err(failure @ (Failure::Unauthorized | Failure::Rejected(_))) => break failure.to_string(),
                Err(error) => {
                    if failures % 20 == 0 {
                        tracing::warn!(%error, "cannot poll the daemon; retrying");
                    }
                    agent.poll.wait = false;
                    failures += 1;
                }
            },
            Some(done) = agent.tasks.join_next_with_id() => if let Err(failure) = agent.finished(done).await {
                break failure.to_string();
            },
            Some(()) = stop.recv() => {
                if is_draining {
                    tracing::warn!("stopping; executions continue, and the next start reports their results");
                    agent.send_last_checkpoints().await;
                    return Ok(());
                }
                tracing::info!(jobs = agent.claims.len(), "draining; signal again to stop at once");
                agent.poll.availability = Availability::Draining;
                agent.shared.stopping.send_replace(true);
            }
        }
    };
    tracing::error!("{rejection}");
    // Wait for executions, because in a container they would die with this process.
    let executions = async {
        for ticket in agent.claims.keys() {
            let directory = agent.shared.runner.run_dir(ticket.run).execution(ticket.stage);
            let _ = agent.shared.executor.wait(&directory).await;
        }
    };
    agent.tasks.abort_all();
    tokio::select! {
        () = executions => {}
        Some(()) = stop.recv() => {}
    }
    Err(Error::Rejected(rejection))
}

impl PoolAgent {
    fn open(options: Options) -> Result<Self, Error> {
        let (shared, poll, tickets) = open(options)?;
        let claims = tickets.into_iter().map(|ticket| (ticket, watch::Sender::new(Order::Run))).collect();
        Ok(Self {
            shared: Arc::new(shared),
            poll,
            claims,
            tasks: JoinSet::new(),
            running: HashMap::new(),
            failed_claim: None,
        })
    }

    fn message(&self) -> Poll {
        let jobs = self.claims.iter().map(|(ticket, order)| (*ticket, *order.borrow())).collect();
        self.shared.status.add_to(Poll { jobs, ..self.poll.clone() })
    }

    fn check_disk(&mut self) {
        // Report the failure until the claim expires, so that another agent gets the job.
        let failed_claim = self.failed_claim.as_ref().filter(|(at, _)| at.elapsed() < LEASE.unsigned_abs());
        let problem = self.shared.data_dir.problem().or_else(|| failed_claim.map(|(_, why)| why.clone()));
        match (&self.poll.disk_problem, &problem) {
            (None, Some(problem)) => {
                tracing::error!(problem, "the agent takes no jobs until its disk is usable")
            }
            (Some(_), None) => tracing::info!("the disk is usable again"),
            _ => {}
        }
        checkouts::trim(
            &self.shared.data_dir.path,
            if problem.is_some() { Trim::All } else { Trim::Expired },
        );
        self.poll.disk_problem = problem;
    }

    async fn send_last_checkpoints(&self) {
        let mut uploads = JoinSet::new();
        for ticket in self.claims.keys().copied() {
            let shared = self.shared.clone();
            uploads.spawn(async move { checkpoint::send(&shared, ticket, &mut None).await });
        }
        let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, uploads.join_all()).await;
    }

    fn receive(&mut self, news: PollResponse) {
        if !std::mem::replace(&mut self.poll.wait, true) {
            tracing::info!(name = self.poll.name, slots = self.poll.slots, "connected to the daemon");
        }
        if let Some(warning) = news.warning {
            tracing::warn!("{}", text::escaped(&warning));
        }
        for (ticket, order) in news.orders {
            if let Some(current) = self.claims.get(&ticket) {
                current.send_modify(|current| *current = order.max(*current));
            }
        }
        // Finishing an outdated claim would delete the files of the run's current one.
        let is_new = |new: &Ticket| self.claims.keys().all(|held| held.run != new.run || held < new);
        let Some(ticket) = news.claimed.filter(is_new) else { return };
        // The disk may have failed while the poll waited.
        self.check_disk();
        if self.poll.disk_problem.is_some() {
            return;
        }
        match self.shared.data_dir.add(ticket) {
            Ok(()) => drop(self.claims.insert(ticket, watch::Sender::new(Order::Run))),
            Err(error) => {
                self.failed_claim = Some((Instant::now(), format!("cannot record a claim: {error}")))
            }
        }
    }

    /// The claims of one run share a directory, so they execute in order.
    fn start_tasks(&mut self) {
        for (ticket, orders) in &self.claims {
            if self.running.values().all(|running| running.run != ticket.run) {
                let task = self.tasks.spawn(job::run(self.shared.clone(), *ticket, orders.subscribe()));
                self.running.insert(task.id(), *ticket);
            }
        }
    }

    async fn finished(&mut self, done: Result<(Id, Result<(), Failure>), JoinError>) -> Result<(), Failure> {
        match done {
            Ok((id, result)) => {
                result?;
                if let Some(ticket) = self.running.remove(&id) {
                    self.claims.remove(&ticket);
                }
            }
            Err(error) => {
                tracing::error!(%error, "a job's task failed; restarting it");
                self.running.remove(&error.id());
                tokio::time::sleep(backoff(3)).await;
            }
        }
        Ok(())
    }
}

//! Polls the daemon, and runs a task for each claim.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use executor::LocalExecutor;
use lifecycle::job::Availability;
use runner::protocol::{News, Order, Poll, Ticket};
use runner::{HostEnvironment, MachineSettings, Runner};
use tokio::sync::{mpsc, watch};
use tokio::task::{Id, JoinError, JoinSet};

use crate::daemon::{Daemon, Failure, pause_after};
use crate::data_dir::DataDir;
use crate::error::Error;
use crate::job;
use crate::owner::Shared;

/// How long an agent that exits tries to tell the daemon.
const FAREWELL_TIME_LIMIT: Duration = Duration::from_secs(3);

/// How an agent is set up.
pub struct Options {
    /// The daemon's URL.
    pub address: String,
    /// The token of the pool, or of a single job.
    pub token: String,
    /// For display.
    pub name: String,
    /// Created if missing.
    pub data_dir: PathBuf,
    /// How many jobs it executes at once.
    pub slots: u32,
    /// The binary whose hidden subcommands are steps of executions.
    pub program: PathBuf,
    /// The agent's own environment.
    pub host: HostEnvironment,
    /// Isolation and the provider cache.
    pub machine: MachineSettings,
}

struct Supervisor {
    shared: Arc<Shared>,
    /// Without jobs.
    poll: Poll,
    claims: BTreeMap<Ticket, watch::Sender<Order>>,
    tasks: JoinSet<Result<(), Failure>>,
    running: HashMap<Id, Ticket>,
}

/// Runs an agent. The first message on `stop` drains it. The second returns at once, and leaves executions running.
///
/// # Errors
/// If it cannot start, or the daemon rejects it. Running executions finish first; the next start reports their results.
pub async fn run(options: Options, mut stop: mpsc::Receiver<()>) -> Result<(), Error> {
    let mut agent = Supervisor::open(options)?;
    let mut failures = 0;
    let rejection = loop {
        agent.start_tasks();
        let is_draining = agent.poll.availability == Availability::Draining;
        if is_draining && agent.claims.is_empty() {
            let farewell = Poll { availability: Availability::Exited, wait: false, ..agent.message() };
            let _ = tokio::time::timeout(FAREWELL_TIME_LIMIT, agent.shared.daemon.poll(&farewell)).await;
            return Ok(());
        }
        let (message, shared) = (agent.message(), agent.shared.clone());
        let poll = async {
            if failures > 0 {
                tokio::time::sleep(pause_after(failures)).await;
            }
            shared.daemon.poll(&message).await
        };
        tokio::select! {
            news = poll => match news.and_then(|news| agent.receive(news)) {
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
                    return Ok(());
                }
                tracing::info!(jobs = agent.claims.len(), "draining; signal again to stop at once");
                agent.poll.availability = Availability::Draining;
            }
        }
    };
    tracing::error!("{rejection}");
    // in a container, executions end with this process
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

/// Locks the data directory. Also returns a poll without jobs, and the claims on disk.
pub(crate) fn open(options: Options) -> Result<(Shared, Poll, BTreeSet<Ticket>), Error> {
    let Options { address, token, name, data_dir: path, slots, program, host, machine } = options;
    let unusable = |source: io::Error| Error::DataDir { path: path.clone(), source };
    let data_dir = DataDir::open(&path).map_err(unusable)?;
    let tickets = data_dir.tickets().map_err(unusable)?;
    let poll = Poll {
        name,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        platform: format!("{}_{}", std::env::consts::OS, std::env::consts::ARCH),
        data_dir: data_dir.path.display().to_string(),
        slots,
        availability: Availability::Available,
        jobs: Vec::new(),
        wait: false,
    };
    let shared = Shared {
        daemon: Daemon::new(&address, &token, &data_dir.key)?,
        runner: Runner::new(data_dir.path.clone(), program, host, machine),
        executor: Arc::new(LocalExecutor::default()),
        data_dir,
        token,
        eviction_grace: OnceLock::new(),
    };
    Ok((shared, poll, tickets))
}

impl Supervisor {
    fn open(options: Options) -> Result<Self, Error> {
        let (shared, poll, tickets) = open(options)?;
        let claims = tickets.into_iter().map(|ticket| (ticket, watch::Sender::new(Order::Run))).collect();
        Ok(Self { shared: Arc::new(shared), poll, claims, tasks: JoinSet::new(), running: HashMap::new() })
    }

    fn message(&self) -> Poll {
        let jobs = self.claims.iter().map(|(ticket, order)| (*ticket, *order.borrow())).collect();
        Poll { jobs, ..self.poll.clone() }
    }

    fn receive(&mut self, news: News) -> Result<(), Failure> {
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
        // ending an outdated claim would delete the files of the run's current one
        let is_new = |new: &Ticket| self.claims.keys().all(|held| held.run != new.run || held < new);
        if let Some(ticket) = news.claimed.filter(is_new) {
            self.shared
                .data_dir
                .add(ticket)
                .map_err(|error| Failure::Transient(format!("cannot record a claim: {error}")))?;
            self.claims.insert(ticket, watch::Sender::new(Order::Run));
        }
        Ok(())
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
                tokio::time::sleep(pause_after(3)).await;
            }
        }
        Ok(())
    }
}

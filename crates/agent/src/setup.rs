//! Builds an agent from its options.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use executor::Executor;
use lifecycle::job::Availability;
use runner::protocol::{Poll, Ticket};
use runner::{HostEnvironment, MachineSettings, Runner};
use tokio::sync::watch;

use crate::daemon::Daemon;
use crate::data_dir::DataDir;
use crate::error::Error;
use crate::http::HttpDaemon;
use crate::owner::Shared;
use crate::status::Status;

/// How an agent reaches the daemon.
pub enum Connection {
    /// Over HTTP, at this URL.
    Http(String),
    /// Through a transport that authenticates the agent itself.
    Custom(Arc<dyn Daemon>),
}

/// An agent's configuration.
pub struct Options {
    /// The connection to the daemon.
    pub connection: Connection,
    /// The executor that runs stages.
    pub executor: Arc<dyn Executor>,
    /// The token of the pool, or of a single job.
    pub token: String,
    /// The agent's display name.
    pub name: String,
    /// The data directory, created if missing.
    pub data_dir: PathBuf,
    /// The maximum number of concurrent jobs.
    pub slots: u32,
    /// The binary whose hidden subcommands are steps of executions.
    pub program: PathBuf,
    /// The agent's own environment.
    pub host: HostEnvironment,
    /// Isolation and the provider cache.
    pub machine: MachineSettings,
}

/// Locks the data directory. Also returns a poll without jobs, and the claims on disk.
pub(crate) fn open(options: Options) -> Result<(Shared, Poll, BTreeSet<Ticket>), Error> {
    let Options { connection, executor, token, name, data_dir: path, slots, program, host, machine } =
        options;
    let unusable = |source: io::Error| Error::DataDir { path: path.clone(), source };
    let data_dir = DataDir::open(&path).map_err(unusable)?;
    // An agent on a full or read-only disk takes no job, but still delivers the results that it has.
    if let Err(error) = runner::neighbours::record(&data_dir.path, &machine.hidden)
        && data_dir.problem().is_none()
    {
        return Err(unusable(error));
    }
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
        running: Vec::new(),
        problems: Vec::new(),
        disk_problem: None,
    };
    let shared = Shared {
        daemon: match connection {
            Connection::Http(address) => Arc::new(HttpDaemon::new(&address, &token, &data_dir.key)?),
            Connection::Custom(daemon) => daemon,
        },
        runner: Runner::new(data_dir.path.clone(), program, host, machine),
        executor,
        status: Status::default(),
        stopping: watch::Sender::new(false),
        data_dir,
        token,
        eviction_grace: OnceLock::new(),
    };
    Ok((shared, poll, tickets))
}

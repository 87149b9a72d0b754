//! Connects the agent's runner to the daemon.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use executor::Executor;
use lifecycle::StageError;
use lifecycle::id::RunId;
use runner::protocol::Ticket;
use runner::run_files::{Cipher, create_directory};
use runner::transfer::Incoming;
use runner::{Owner, Runner};
use tokio::sync::watch;

use crate::daemon::{Daemon, Failure};
use crate::data_dir::DataDir;
use crate::status::Status;

/// State shared by all of an agent's jobs.
pub(crate) struct Shared {
    pub(crate) daemon: Arc<dyn Daemon>,
    pub(crate) data_dir: DataDir,
    pub(crate) runner: Runner,
    pub(crate) executor: Arc<dyn Executor>,
    pub(crate) token: String,
    pub(crate) status: Status,
    /// Whether shutdown has been requested.
    pub(crate) stopping: watch::Sender<bool>,
    /// The execution's grace period, set when a single-job agent is shutting down.
    pub(crate) eviction_grace: OnceLock<Duration>,
}

/// The owner of the runner for one job.
pub(crate) struct JobOwner<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) ticket: Ticket,
}

/// An agent has no key, and deletes a job's files when the job ends.
struct Unencrypted;

impl Cipher for Unencrypted {
    fn seal(&self, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        Ok(bytes)
    }

    fn unseal(&self, bytes: Vec<u8>, _: &Path) -> Result<Vec<u8>, StageError> {
        Ok(bytes)
    }
}

impl Owner for JobOwner<'_> {
    fn cipher(&self) -> &impl Cipher {
        &Unencrypted
    }

    async fn input(&self, digest: &str, copy: PathBuf) -> Result<PathBuf, StageError> {
        let run_dir = self.shared.runner.run_dir(self.ticket.run);
        let mut file = Incoming::begin(&run_dir)?;
        self.shared.daemon.download(self.ticket, digest, &mut file).await.map_err(
            |failure| match failure {
                Failure::Transient(why) => StageError::Transient(why),
                other => StageError::Permanent(other.to_string()),
            },
        )?;
        let id = file.finish(false)?;
        if id.as_str() != digest {
            return Err(StageError::Transient(format!("the download of {digest} has another checksum")));
        }
        copy.parent().map(create_directory).transpose()?;
        std::fs::rename(id.path(&run_dir), &copy)
            .map_err(|error| StageError::file("write", &copy, &error))?;
        Ok(copy)
    }

    async fn is_finished(&self, run: RunId) -> Result<bool, StageError> {
        let data_dir = &self.shared.data_dir;
        let tickets = data_dir.tickets().map_err(|error| StageError::file("read", &data_dir.path, &error))?;
        Ok(tickets.iter().all(|ticket| ticket.run != run))
    }

    fn is_daemon_token(&self, token: &str) -> bool {
        token == self.shared.token
    }
}

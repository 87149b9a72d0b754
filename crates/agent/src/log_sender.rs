//! Sends a job's log to the daemon, masked.

use std::path::PathBuf;
use std::sync::Arc;

use files::Found;
use lifecycle::Stage;
use runner::printed_state::PrintedStates;
use runner::protocol::Ticket;
use runner::{Log, Secrets, open_file};

use crate::daemon::{Daemon, Failure};

const MAX_CHUNK: u64 = 1 << 20;
const MIN_CHUNK: u64 = 1 << 10;

pub(crate) struct LogSender {
    ticket: Ticket,
    path: PathBuf,
    source: Source,
    /// How many bytes the daemon has.
    sent: u64,
    /// Shrinks to fit a proxy's limit.
    chunk_size: u64,
}

enum Source {
    /// The file does not exist yet.
    Awaited(Box<Secrets>),
    Open(Arc<Log>),
    /// The log is not sent, because its secrets are unknown or the daemon has withdrawn the job.
    Withheld,
}

impl LogSender {
    pub(crate) fn new(ticket: Ticket, path: PathBuf, secrets: Option<Secrets>) -> Self {
        Self {
            ticket,
            path,
            source: secrets.map(Box::new).map_or(Source::Withheld, Source::Awaited),
            sent: 0,
            chunk_size: MAX_CHUNK,
        }
    }

    pub(crate) const fn sent(&self) -> u64 {
        self.sent
    }

    /// Restarts from offset zero. The daemon's next reply gives the actual offset.
    pub(crate) const fn rewind(&mut self) {
        self.sent = 0;
    }

    /// Sends new log output. Until the log is `complete`, a possible prefix of a secret is held back.
    pub(crate) async fn send(&mut self, daemon: &dyn Daemon, complete: bool) -> Result<(), Failure> {
        let Some(log) = self.open().await else { return Ok(()) };
        loop {
            let (log, offset, limit) = (log.clone(), self.sent, self.chunk_size);
            let read = move || log.read(offset, log.len(complete)?.saturating_sub(offset).min(limit));
            let chunk = match async_util::spawn_blocking(read).await.map_err(std::io::Error::other).flatten()
            {
                Ok(chunk) if chunk.is_empty() => return Ok(()),
                Ok(chunk) => chunk,
                Err(error) => {
                    // An unreadable log must not block delivery of the result.
                    tracing::error!(%error, "cannot read the log");
                    return Ok(());
                }
            };
            match daemon.append_log(self.ticket, offset, chunk).await {
                Err(Failure::Withdrawn) => {
                    self.source = Source::Withheld;
                    return Ok(());
                }
                Err(Failure::TooLarge) if self.chunk_size > MIN_CHUNK => self.chunk_size /= 2,
                received => self.sent = received?,
            }
        }
    }

    /// The log with its mask, unless it is missing or withheld.
    pub(crate) async fn open(&mut self) -> Option<Arc<Log>> {
        if matches!(self.source, Source::Awaited(_))
            && let Ok(Found::File(file)) = open_file(&self.path).await
            && let Source::Awaited(secrets) = std::mem::replace(&mut self.source, Source::Withheld)
        {
            let states = (self.ticket.stage == Stage::Apply).then(PrintedStates::default);
            self.source =
                Source::Open(Arc::new(Log::from(file).masking(Some(*secrets)).masking_states(states)));
        }
        match &self.source {
            Source::Open(log) => Some(log.clone()),
            Source::Awaited(_) | Source::Withheld => None,
        }
    }
}

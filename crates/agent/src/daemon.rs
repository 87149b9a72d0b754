//! The agent's interface to the daemon. All requests are idempotent.

use std::io::Write;
use std::time::Duration;

use async_util::Backoff;
use executor::BoxFuture;
use runner::protocol::{Grant, Poll, PollResponse, Receipt, Report, Ticket};
use runner::transfer::Outgoing;

/// The pending reply to a request.
pub type Reply<'a, T> = BoxFuture<'a, Result<T, Failure>>;

/// The agent protocol (docs/internals/agents.md).
pub trait Daemon: Send + Sync {
    /// Renews leases, and waits for a job or an order.
    fn poll<'a>(&'a self, poll: &'a Poll) -> Reply<'a, PollResponse>;
    /// Starts a claimed job.
    fn start(&self, ticket: Ticket) -> Reply<'_, Grant>;
    /// Asks for permission to launch the job, which only one `execution` gets.
    fn launch<'a>(&'a self, ticket: Ticket, execution: &'a str) -> Reply<'a, ()>;
    /// Downloads an input.
    fn download<'a>(
        &'a self,
        ticket: Ticket,
        digest: &'a str,
        into: &'a mut (dyn Write + Send),
    ) -> Reply<'a, ()>;
    /// Uploads a file of the result.
    fn upload<'a>(&'a self, ticket: Ticket, content: &'a Outgoing) -> Reply<'a, ()>;
    /// Uploads the state of a running apply.
    fn checkpoint<'a>(&'a self, ticket: Ticket, state: &'a Outgoing) -> Reply<'a, ()>;
    /// Appends to the log, and returns how many bytes the daemon has.
    fn append_log(&self, ticket: Ticket, offset: u64, chunk: Vec<u8>) -> Reply<'_, u64>;
    /// Reports the result.
    fn end<'a>(&'a self, ticket: Ticket, report: &'a Report) -> Reply<'a, Receipt>;
}

/// Why a request failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Failure {
    /// A retry may succeed.
    #[error("{0}")]
    Transient(String),
    /// The request exceeded a proxy's body size limit. A retry succeeds once the limit is raised.
    #[error(
        "an upload to the daemon was refused with 413 Payload Too Large; raise the proxy's limit on request bodies"
    )]
    TooLarge,
    /// The job is no longer this agent's.
    #[error("the daemon has withdrawn the job")]
    Withdrawn,
    /// No request will succeed with this token.
    #[error(
        "the daemon rejected the pool token; it may be revoked or expired, or be a user's token. Restart the agent with a valid one"
    )]
    Unauthorized,
    /// No request will succeed with this version or these options.
    #[error("{0}")]
    Rejected(String),
}

impl Failure {
    pub(crate) const fn is_transient(&self) -> bool {
        matches!(self, Self::Transient(_) | Self::TooLarge)
    }
}

/// The pause after this many consecutive failures. It stays well below a lease.
pub(crate) fn backoff(failures: u32) -> Duration {
    Backoff { first: Duration::from_millis(100), max: Duration::from_millis(3200) }.pause(failures)
}

/// Repeats a request until it succeeds or fails permanently.
pub(crate) async fn retry_transient<T, F: Future<Output = Result<T, Failure>>>(
    mut request: impl FnMut() -> F,
) -> Result<T, Failure> {
    let mut failures = 0;
    loop {
        match request().await {
            Err(error) if error.is_transient() && failures % 20 == 0 => {
                tracing::warn!(%error, "a request failed; retrying")
            }
            Err(error) if error.is_transient() => {}
            done => return done,
        }
        tokio::time::sleep(backoff(failures)).await;
        failures += 1;
    }
}

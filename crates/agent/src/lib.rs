//! `signalbox agent`: executes plans and applies for a daemon, over outbound HTTP requests only.
//!
//! An agent records each claim on disk before it starts the job, and keeps the job's files until the daemon has stored its
//! result. Executions outlive the agent, which finds them again when it restarts. See docs/internals/agents.md.

mod checkpoint;
mod daemon;
mod data_dir;
mod delivery;
mod error;
mod execution;
mod execution_id;
mod http;
mod job;
mod log_sender;
mod owner;
mod pool;
mod setup;
mod single;
mod stall;
mod status;

pub use daemon::{Daemon, Failure, Reply};
pub use error::Error;
pub use pool::run;
pub use setup::{Connection, Options};
pub use single::run_single;

//! `signalbox agent`: executes plans and applies for a daemon, over outbound HTTP requests only.
//!
//! An agent records each claim on disk before it starts the job, and keeps the job's files until the daemon has stored its
//! result. Executions outlive the agent, which finds them again when it restarts. See docs/internals/agents.md.

mod daemon;
mod data_dir;
mod error;
mod execution;
mod job;
mod log_sender;
mod owner;
mod single;
mod stall;
mod supervisor;

pub use error::Error;
pub use single::run_single;
pub use supervisor::{Options, run};

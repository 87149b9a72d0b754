//! Streams of run updates and stage logs.

mod log;
mod run;
mod source;

use crate::ClientError;

pub use log::LogChunk;

/// An item of a reconnecting stream.
#[derive(Debug, Clone)]
pub enum Update<T> {
    /// New data.
    New(T),
    /// The connection was lost. The stream reconnects, and resumes where it left off.
    Interrupted(ClientError),
}

//! Moves working directories and results between machines. Files are named by digest, and paths are relative.

mod checkpoint;
mod file;
mod result;
mod snapshot;

pub use checkpoint::{Revision, StateFile};
pub use file::{FileId, Incoming, MAX_FILE_BYTES, Outgoing};
pub use result::{Executed, JobResult};
pub use snapshot::Snapshot;

//! Moves working directories and results between machines. Files are named by digest, and paths are relative.

mod file;
mod result;
mod snapshot;

pub use file::{FileId, Incoming, MAX_FILE_BYTES};
pub use result::{Executed, JobResult};
pub use snapshot::Snapshot;

//! Decides which reports a forge lacks, in which order they are sent, and when failed ones are retried.

mod changes;
mod order;
mod retries;

pub use changes::{Change, Changes, into_pipelines};
pub use order::{Kind, Order, Report};
pub use retries::{Retries, retry_pause};

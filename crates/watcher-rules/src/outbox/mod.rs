//! Decides which reports a forge lacks, in which order they are sent, and when failed ones are retried.

mod changes;
mod order;
mod retries;
mod shared_heads;

pub use changes::{Change, Changes, into_pipelines};
pub use order::{Kind, Order, Place, Report};
pub use retries::{Retries, retry_pause};
pub use shared_heads::separate_pipelines;

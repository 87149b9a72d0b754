//! Spawning, blocking work and backoff.

mod backoff;
mod task;

pub use backoff::Backoff;
pub use task::{blocking, spawn, spawn_blocking};

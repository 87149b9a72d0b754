//! Test fixtures and helpers.

mod checks;
mod daemon;
mod executor;
mod held_reads;
mod script;
mod trap;
mod world;

pub use checks::{assert_legal, assert_one_holder};
pub use daemon::{Rows, TestDaemon};
pub use executor::Scripted;
pub use script::{End, Interrupted, Script};
pub use trap::{Action, FETCH, Point};
pub use world::{TestConfig, World};

use engine::RunRequest;

/// A run request with the workspace's defaults.
pub fn plain() -> RunRequest {
    RunRequest::default()
}

/// A run request with auto-apply.
pub fn auto() -> RunRequest {
    RunRequest { auto_apply: Some(true), ..RunRequest::default() }
}

pub fn plan_only() -> RunRequest {
    RunRequest { plan_only: true, ..RunRequest::default() }
}

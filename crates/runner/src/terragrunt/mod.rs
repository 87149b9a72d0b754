//! Terragrunt prepares a unit, and Signalbox runs the engine (docs/internals/terragrunt.md).
//!
//! 1. `prepare` runs Terragrunt with `recorder` in place of the engine, and saves the commands that it would have run.
//! 2. `inspect` tells the later steps and the daemon about the generated module.
//! 3. `wrapper` adds the saved variables and options to each command, and replaces itself with the engine.
//!
//! All but `inspect` are isolated like the unit's own code, and are trusted no more than it is.

mod commands;
mod error;
mod inspect;
mod mocks;
mod prepare;
mod recorder;
mod rendered;
mod session;
mod wrapper;

pub use error::REFUSAL;
pub(crate) use inspect::InspectRequest;
pub use inspect::run_inspect;
pub use prepare::run_prepare;
pub use recorder::{RECORDER, run_recorder};
pub(crate) use session::PrepareRequest;
pub use wrapper::{WRAPPER, run_wrapper};

//! Terragrunt prepares a unit, and Signalbox runs the engine (docs/internals/terraform-process.md).
//!
//! 1. `prepare` runs Terragrunt with `recorder` in place of the engine, and saves the commands that it would have run.
//! 2. `inspect` tells the later steps and the daemon about the generated module.
//! 3. `wrapper` adds the saved variables and options to each command, and replaces itself with the engine.
//! 4. `role_step` and `hook_step` are further steps of the plan and the apply, for the units that need them.
//!
//! All but `inspect` are isolated like the unit's own code, and are trusted no more than it is.

mod commands;
mod edits;
mod error;
mod hook_step;
mod hooks;
mod inspect;
mod mocks;
mod order;
mod prepare;
mod recorder;
mod recording;
mod rendered;
mod role;
mod role_step;
mod session;
mod sources;
mod version;
mod withheld;
mod wrapper;

pub(crate) use commands::{NO_HOOKS, NO_ROLE};
pub use hook_step::{HOOKS, run_hooks};
pub(crate) use hooks::Point;
pub(crate) use inspect::InspectRequest;
pub use inspect::run_inspect;
pub use prepare::run_prepare;
pub use recorder::{RECORDER, run_recorder};
pub use role_step::run_assume_role;
pub(crate) use session::PrepareRequest;
pub use version::check_version;
pub(crate) use version::is_known_to_be_supported;
pub use wrapper::{WRAPPER, run_wrapper};

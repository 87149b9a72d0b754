//! Queues, repeats and ends runs, for users and for automation.

pub(crate) mod act;
mod admission;
mod causing_push;
mod create;
pub(crate) mod creation;
mod delete_workspaces;
mod destroy;
mod discard_change;
pub(crate) mod ending;
mod pause;
pub(crate) mod pinning;
pub(crate) mod queue;
mod refresh;
mod repair;
mod replaced_already;
pub(crate) mod replan;
mod retry;
mod settled;
pub(crate) mod state_push;
pub(crate) mod undo;
pub(crate) mod undo_change;
mod undo_losses;
pub(crate) mod untrusted;
pub(crate) mod upload;

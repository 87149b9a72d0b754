//! Run requests, user actions and readiness.

pub(crate) mod act;
mod admission;
mod causing_push;
pub(crate) mod creation;
mod discard_change;
pub(crate) mod ending;
mod order;
pub(crate) mod pinning;
pub(crate) mod queue;
pub(crate) mod readiness;
mod record;
mod refresh;
pub(crate) mod replan;
pub(crate) mod request;
mod retry;
pub(crate) mod run_variables;
mod settled;
pub(crate) mod shared_files;
pub(crate) mod stored_plan;
pub(crate) mod tokens;
pub(crate) mod undo;
mod undo_losses;
pub(crate) mod upload;
pub(crate) mod withheld;

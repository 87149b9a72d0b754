//! The actions in a history, and how the world performs them.

mod commands;
mod edits;
mod faults;
mod git;
mod kinds;
mod perform;
mod remedies;
mod users;

pub use git::{Change, Edits, Layout};
pub use kinds::{Action, Edit, Operation, Options, Target};
pub use users::run_request;

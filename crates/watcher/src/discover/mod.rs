//! Keeps the workspaces of blocks with `discover`, and the order of Terragrunt units, equal to what repositories have.
//!
//! Each commit is searched before the runs of its push are queued. If that fails, the last result stays.

mod branch;
mod checkout;
mod facts;
mod proposals;
mod status;
mod teardown;
mod units;

pub(crate) use branch::{await_first_search, follow};
pub use checkout::{Preview, preview_checkout};
pub(crate) use proposals::{Candidate, propose, withdraw};
pub use status::BlockStatus;
pub(crate) use units::follow_directories;

//! Approval rules and freezes (docs/guides/approvals-and-freezes.md). They are inputs of the gate and of each run's readiness.

mod authors;
mod confirm;
mod current;
mod freezes;
mod of_plan;

pub use freezes::ListedFreeze;
pub(crate) use of_plan::approvals_of;

//! The results of hooks, run tasks and policies in one form, grouped across runs, with the words that every interface uses
//! (docs/guides/checks.md).
//!
//! A check only informs: nothing here decides whether a run continues.

mod check;
mod group;
mod report;
#[cfg(test)]
mod tests;
mod tidy;

pub use check::{Check, Enforcement, Source, Verdict};
pub use group::{Group, Shared, Status, group, workspaces};
pub use report::{Finding, Level, Place, Report, Summary};
pub use tidy::MAX_FINDINGS;

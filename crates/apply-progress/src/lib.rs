//! Derives the progress of an apply from its plan and its log, without I/O.
//!
//! A [`Tracker`] starts with the planned changes, reads the masked log in chunks of any size, and returns an
//! [`ApplyProgress`]. Nothing is stored, so it works for any run that still has its log.
//!
//! ```text
//! line        recognizes one line of Terraform, OpenTofu or the executor
//! diagnostic  reads an error, which spans several lines
//! resource    the operations and status of one planned change
//! tracker     assigns lines to resources
//! report      the result, as the API returns it
//! ```
//!
//! Invariants:
//! * Only planned resources are reported. A line about any other address is ignored.
//! * The output of provisioners never counts as progress. That of a `before_apply` hook is discarded once the log shows
//!   that it was not Terraform's.
//! * Memory use depends on the plan, not on the length of the log.
//!
//! Failure modes: the code of a run can write anything to its log, so progress never decides its
//! outcome. If the log lacks lines, the report says so ([`ApplyProgress::has_gaps`]).

mod diagnostic;
mod line;
mod report;
mod resource;
#[cfg(test)]
mod tests;
mod tracker;

pub use line::{Event, ProgressLine, ends_before_start};
pub use report::{ApplyProgress, Operation, Outcome, ResourceProgress, Status, StatusCounts};
pub use tracker::Tracker;

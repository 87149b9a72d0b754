//! Decides which runs and reports a Git repository calls for, without I/O.

pub mod outbox;
mod outcome;
mod posted;
mod records;
pub mod statuses;

pub use posted::{PostedComment, PostedStatus};
pub use records::{Closed, Cursor, Entry, Followed, Hold, Listed, Progress, PullRequest, Pushed};

//! Decides which runs and reports a Git repository calls for, without I/O.
//!
//! The watcher observes refs, pull requests, settings and runs, passes them to these functions, and carries out the result.
//! No decision depends on an event, so repeating one changes nothing, and a missed one is made in the next pass.
//!
//! | Decision | Function |
//! |---|---|
//! | The run and revision that follow a push | [`Cursor::advance`] |
//! | The branch that a pull request is planned against | [`stacks::destination`] |
//! | The plans that a pull request needs | [`PullRequest::reconcile`] |
//! | Whether a plan depends on the pull request's other plans | [`PullRequest::mark_provisional`] |
//! | Whether a pull request's code may run | [`Provenance::hold`] |
//! | The order of workspaces | [`Dependencies`] |
//! | The versions of a registry module | [`releases::of`] |
//! | The unfinished runs that a pass reads | [`LastRead::recall`] |
//! | The plans that a comment's command confirms | [`commands::Cover::check`] |
//! | The commit statuses | [`statuses::wanted`] |
//!
//! The records are stored as JSON, so later releases must be able to read them.

pub mod commands;
pub mod comment;
pub mod dataflow;
mod dependencies;
pub mod discovery;
mod failure;
mod last_read;
mod markdown;
mod offer;
mod other_merges;
pub mod outbox;
mod outcome;
mod plan_words;
mod posted;
mod pull_requests;
mod pushes;
mod records;
pub mod releases;
pub mod restored;
pub mod review_news;
pub mod reviews;
pub mod stacks;
pub mod statuses;
mod trust;
mod wait;

pub use dependencies::Dependencies;
pub use last_read::LastRead;
pub use offer::{Offer, Offers};
pub use other_merges::relate_merges;
pub use posted::{PostedComment, PostedStatus};
pub use pull_requests::{Analysis, Observed, PlanRequest, PlanningWorkspace};
pub use pushes::{Cursor, Impact, Push};
pub use records::{
    Closed, Entry, Failure, Followed, Forecast, Hold, Listed, Merge, PreviousHead, Progress, Provisional,
    PullRequest, Pushed, Retried, Start,
};
pub use trust::{Provenance, needs_no_approval};
pub use wait::{Decision, Wait};

//! A client for one repository on GitHub, GitLab or Gitea: pull requests, commit statuses and comments.
//!
//! Invariants:
//! - Requests go only to the configured API address. Redirects and addresses in responses are never followed.
//! - After a rate limit, no request is sent until the forge allows it.
//! - Errors contain no credentials.
//!
//! Nothing is retried here, except once with a new token after a GitHub App's token is refused.

mod client;
mod error;
mod pull_requests;
mod reports;
mod tokens;
mod transport;

pub use client::Forge;
pub use error::Error;
pub use pull_requests::{PullRequest, PullRequestState};
pub use reports::Status;

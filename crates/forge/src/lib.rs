//! A client for one repository on GitHub, GitLab or Gitea: pull requests, commit statuses and comments.
//!
//! Invariants:
//! - Requests go only to the configured API URL. Redirects are followed only below it.
//! - After a rate limit, no request is sent with that credential until the forge allows it.
//! - Writes to GitHub with one credential are at least a second apart.
//! - Errors contain no credentials.
//!
//! A request is repeated here only with a GitHub App's new token, or at a renamed repository's new path.

mod authors;
mod client;
mod documents;
mod error;
mod permissions;
mod pipelines;
mod pull_requests;
mod quota;
mod reports;
mod tokens;
mod transport;

pub use authors::Contributors;
pub use client::Forge;
pub use documents::{PullRequest, PullRequestState};
pub use error::Error;
pub use permissions::Permissions;
pub use reports::Status;

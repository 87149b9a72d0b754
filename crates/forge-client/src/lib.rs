//! A client for one repository on GitHub, GitLab or Gitea: pull requests, commit statuses and comments.
//!
//! Invariants:
//! - Requests go only to the configured API URL. Redirects are followed only below it.
//! - After a rate limit, no request is sent with that credential until the forge allows it. A limit of the GraphQL API
//!   pauses only queries.
//! - Writes to GitHub with one credential are at least a second apart.
//! - Errors contain no credentials.
//!
//! A request is repeated here only with a GitHub App's new token, or at a renamed repository's new path.

mod client;
mod clock;
mod dialects;
mod documents;
mod error;
mod forge;
mod graphql;
mod quota;
mod recent;
mod reviews;
mod tokens;
mod transport;

pub use documents::{
    Comment, Contributors, MergeCommit, Permissions, PullRequest, PullRequestState, RecentPipelines, Status,
    Writing,
};
pub use error::Error;
pub use forge::Forge;
pub use reviews::{Review, Verdict};

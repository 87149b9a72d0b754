//! Stored records of pushes and pull requests.

mod entries;
mod followed;
mod pull_requests;
mod pushes;

pub use entries::{Entry, Forecast, Hold, Progress, Provisional};
pub use followed::{Failure, Followed};
pub use pull_requests::{Closed, Listed, Merge, PreviousHead, PullRequest, Retried, Start};
pub use pushes::Pushed;

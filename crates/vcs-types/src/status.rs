//! Commit statuses.

use serde::{Deserialize, Serialize};

/// The state of a commit status, from best to worst. Only `Success` lets a protected branch merge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StatusState {
    /// The plan or apply succeeded.
    Success,
    /// The run is in progress, or waiting for a user.
    Pending,
    /// The run was skipped or stopped.
    Canceled,
    /// The run failed.
    Failure,
}

/// A GitLab pipeline. Statuses are its jobs, and only a merge request's head pipeline can block the merge.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Pipeline {
    /// The project ID, if the pipeline is in a fork.
    pub fork: Option<u64>,
    /// `None` for the external pipeline that GitLab creates for statuses if CI has none.
    pub id: Option<u64>,
    /// The merge request's head, or the merge commit of a merged results pipeline.
    pub commit: String,
    /// A branch name, or a full ref of the merge request.
    pub reference: String,
}

/// A state with a short description, which contains no text from users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The state.
    pub state: StatusState,
    /// A one-line description.
    pub description: String,
}

impl Outcome {
    /// Creates an outcome.
    pub fn new(state: StatusState, description: impl Into<String>) -> Self {
        Self { state, description: description.into() }
    }
}

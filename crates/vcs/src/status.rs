//! Commit statuses.

use serde::{Deserialize, Serialize};

/// The state of a commit status, from best to worst. Only `Success` lets a protected branch merge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StatusState {
    /// The plan or apply succeeded.
    Success,
    /// It is in progress, or waits for a user.
    Pending,
    /// It will not happen, or was stopped.
    Canceled,
    /// It failed.
    Failure,
}

/// A state with a short description, which contains no text from users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The state.
    pub state: StatusState,
    /// One line.
    pub description: String,
}

impl Outcome {
    /// An outcome.
    pub fn new(state: StatusState, description: impl Into<String>) -> Self {
        Self { state, description: description.into() }
    }

    /// The summary status of a pull request, from the outcomes of its workspaces.
    pub fn summary(outcomes: &[&Self]) -> Self {
        let Some(worst) = outcomes.iter().max_by_key(|outcome| outcome.state) else {
            return Self::new(StatusState::Success, "No workspace is affected");
        };
        let all = text::count(outcomes.len(), "workspace");
        let description = match worst.state {
            StatusState::Success => format!("Planned {all}"),
            _ => format!("{} ({all} affected)", worst.description),
        };
        Self::new(worst.state, description)
    }
}

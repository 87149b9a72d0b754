//! Comments on runs.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// A standalone comment on its parent run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Comment {
    /// The author's name.
    pub by: String,
    /// The comment's text.
    pub body: String,
    /// Set if it records a decision about the run's plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<NoteKind>,
}

/// A user's decision about a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoteKind {
    /// A confirmation that did not start the apply.
    Approval,
    /// The withdrawal of a confirmation.
    Withdrawal,
    /// An override of anything that held the run, or its pull request.
    Override,
}

impl ObjectData for Comment {
    type Kind = id::Comment;
}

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
    /// What the author wrote. It is empty for a decision without a comment.
    pub body: String,
    /// Set if it records a decision about the run's plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<NotedDecision>,
}

impl Comment {
    /// The kind of the decision that it records, if any.
    pub fn kind(&self) -> Option<NoteKind> {
        self.decision.as_ref().map(|decision| decision.kind)
    }

    /// What the author wrote, unless it is a decision without a comment.
    pub fn text(&self) -> Option<&str> {
        (self.decision.is_none() || !self.body.is_empty()).then_some(&self.body)
    }
}

/// A decision that changed no state, so that the journal lacks it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotedDecision {
    /// Its kind.
    pub kind: NoteKind,
    /// What the user did, such as `Withdrew the confirmation`.
    pub deed: String,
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

//! Comments on runs.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// What somebody said of a run, which is its parent, beside an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Comment {
    /// Who.
    pub by: String,
    /// What.
    pub body: String,
}

impl ObjectData for Comment {
    type Kind = id::Comment;
}

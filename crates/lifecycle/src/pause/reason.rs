//! One reason for a pause. Plans store the reasons that they were made under as JSON.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::access::DAEMON;
use crate::id::{ChangeId, RunId, WorkspaceId};

/// Whose plans a reason holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Those of its workspace, and of each downstream workspace that has something to apply.
    Downstream,
    /// Those of its workspace, except for its own user's.
    Others,
    /// Those of its workspace.
    Workspace,
}

/// Why a workspace is paused.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PauseReason {
    /// Identifies it in confirmations, and in downstream workspaces.
    pub key: String,
    /// Whose plans it holds.
    pub scope: Scope,
    /// The user, or the daemon.
    pub by: String,
    /// When it began.
    pub at: Timestamp,
    /// What the user did, without their name, which may be replaced. For the daemon, what happened.
    pub sentence: String,
    /// The run that was stopped, undone or applied. Retention may delete it.
    pub run: Option<RunId>,
    /// The change that was stopped, or that of the undo.
    pub change: Option<ChangeId>,
    /// For a copy, the upstream workspace of the original.
    pub origin: Option<WorkspaceId>,
}

impl Scope {
    /// Every variant.
    pub const ALL: [Self; 3] = [Self::Downstream, Self::Others, Self::Workspace];

    /// The stored name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Downstream => "downstream",
            Self::Others => "others",
            Self::Workspace => "workspace",
        }
    }
}

impl PauseReason {
    /// Its copy for a workspace downstream of `holder`, whose readers may not be allowed to see the run or its title.
    pub(super) fn copy_from(&self, holder: WorkspaceId) -> Self {
        Self {
            sentence: "stopped or took back a change".to_owned(),
            run: None,
            origin: self.origin.or(Some(holder)),
            ..self.clone()
        }
    }

    /// Whether one act of a user has caused both, possibly in several workspaces.
    pub fn is_of_same_act(&self, other: &Self) -> bool {
        let is_same_change = self.change.is_some() && self.change == other.change;
        self.key == other.key || is_same_change && self.by == other.by && self.scope == other.scope
    }

    /// What has happened, as a clause. `origin` is the name of a copy's upstream workspace, if the reader may know it.
    pub fn words(&self, origin: Option<&str>) -> String {
        let sentence = text::escaped(&self.sentence);
        let clause =
            if self.by == DAEMON { sentence } else { format!("{} {sentence}", text::escaped(&self.by)) };
        match (self.origin, origin) {
            (None, _) => clause,
            (Some(_), None) => format!("{clause} in an upstream workspace"),
            (Some(_), Some(name)) => format!("{clause} in the upstream workspace {name}"),
        }
    }

    /// A few words for a list.
    pub fn label(&self) -> String {
        if self.by == DAEMON { "paused".to_owned() } else { format!("paused by {}", text::escaped(&self.by)) }
    }
}

/// Names no other workspace.
impl fmt::Display for PauseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words(None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_names_are_those_of_the_json() {
        for scope in Scope::ALL {
            assert_eq!(serde_json::to_value(scope).unwrap(), scope.as_str());
        }
    }
}

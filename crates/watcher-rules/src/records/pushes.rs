//! The record of a push's run.

use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use serde::{Deserialize, Serialize};
use store::{Digest, Tracked};
use vcs_types::{Outcome, StatusState, Tip};

use super::followed::Followed;

/// The run of a push in a repository that has a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushed {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// The workspace's name.
    pub name: String,
    /// The pushed commit.
    pub tip: Tip,
    /// The run covers the commits after this one.
    pub previous: Option<String>,
    /// When the run was queued.
    pub at: Timestamp,
    /// The run.
    pub followed: Followed,
    /// Whether this is another run of a push that had not been applied.
    #[serde(default)]
    pub is_repeat: bool,
    /// Whether the push caused the run indirectly, through an apply in another workspace.
    #[serde(default)]
    pub is_triggered: bool,
}

impl Pushed {
    /// The record of a push whose run could not be queued. The run that is queued later replaces it.
    pub fn refused(workspace: WorkspaceId, name: String, tip: Tip, at: Timestamp) -> Self {
        // Statuses can be public, so the reason is only on the workspace's page.
        let outcome = Outcome::new(StatusState::Failure, "No run could be queued; see the workspace");
        let followed = Followed { outcome, ended: true, ..Followed::queued(refusal_id(workspace, &tip.sha)) };
        Self { workspace, name, tip, previous: None, at, followed, is_repeat: false, is_triggered: false }
    }

    /// Its run, unless that was refused.
    pub fn run(&self) -> Option<RunId> {
        Some(self.followed.run).filter(|run| *run != refusal_id(self.workspace, &self.tip.sha))
    }

    /// Whether this run's status replaces that of an earlier run of the same code.
    pub fn replaces(&self, earlier: &Followed) -> bool {
        let has_failed = matches!(earlier.outcome.state, StatusState::Canceled | StatusState::Failure);
        // Only another apply repeats the hook that failed after an apply.
        !self.is_repeat || has_failed && (self.followed.is_applied || !earlier.is_applied)
    }
}

/// Stands in for the run of a refused push.
fn refusal_id(workspace: WorkspaceId, commit: &str) -> RunId {
    let digest = Digest::of(format!("refused/{workspace}/{commit}").as_bytes());
    RunId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

impl Tracked for Pushed {
    const KIND: &'static str = "pushed";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        // A triggered run can also repeat a push of its own workspace.
        format!("{}{}", self.followed.run, if self.is_triggered { " triggered" } else { "" })
    }
}

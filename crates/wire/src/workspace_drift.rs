//! What the drift pages and `drift list` show.

use review::Findings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Drift;

/// The drift of a workspace that has drift detection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceDrift {
    /// The workspace's ID.
    pub id: String,
    /// Its name.
    pub workspace: String,
    /// Its last check.
    #[serde(flatten)]
    pub check: Drift,
    /// What that found; `null` if it failed, or there has been none.
    pub findings: Option<Findings>,
    /// Why it failed.
    pub error: Option<String>,
    /// The patterns of the addresses that checks ignore.
    pub ignore: Vec<String>,
    /// Whether the next check is waiting or running.
    pub is_checking: bool,
    /// The ID of the first unfinished run in its queue. If that is applied, it takes the drift back.
    pub open_run: Option<String>,
    /// Whether the workspace has applied its branch, if it watches one. A check plans the code that was applied last.
    pub branch: Option<crate::BranchStatus>,
    /// Whether the caller may start a check or a run there.
    pub can_queue: bool,
}

impl WorkspaceDrift {
    /// What the last check found, or why it failed, in one line.
    pub fn summary(&self) -> String {
        const MAX_NAMED: usize = 3;
        let Some(found) = &self.findings else {
            return self.error.as_ref().and_then(|error| error.lines().next()).unwrap_or_default().to_owned();
        };
        let changed = found.proposed_changes.iter().map(|change| &change.address);
        text::some_listed(&Vec::from_iter(changed.chain(&found.failed_checks).cloned()), MAX_NAMED, "and")
    }
}

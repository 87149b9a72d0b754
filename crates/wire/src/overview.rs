//! What waits, runs and is broken in an organization, for one user.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{PlanCounts, Turn};

/// The home page's content. It has only the workspaces that the caller may read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Overview {
    /// The number of workspaces.
    pub workspaces: u64,
    /// How many of the daemon's execution slots are taken, also by runs that the caller cannot see.
    pub slots_held: usize,
    /// The number of execution slots.
    pub slots: usize,
    /// The number of runs that wait for a slot or an agent.
    pub queued: usize,
    /// What the caller can act on, oldest first.
    pub for_you: OverviewList,
    /// What runs or continues by itself, running first.
    pub in_progress: OverviewList,
    /// Failures, holds, drift and problems of the configuration, newest first.
    pub needs_attention: OverviewList,
    /// What another person must act on, oldest first.
    pub for_others: OverviewList,
    /// The last applies, newest first.
    pub recently_applied: OverviewList,
}

/// The first items of one part of an [`Overview`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct OverviewList {
    /// The first items.
    pub items: Vec<OverviewItem>,
    /// The number of all items.
    pub total: usize,
}

/// The runs of one change that are in the same part of an [`Overview`], or a problem of a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct OverviewItem {
    /// Who acts next.
    pub turn: Turn,
    /// A word or two, such as `Needs Approval`, `Queued` or `Drifted`.
    pub status: String,
    /// The first line of the runs' message, or what is wrong.
    pub title: String,
    /// What queued the runs, and who, such as `Push to main by ada`.
    pub cause: String,
    /// The next step, or the error.
    pub detail: String,
    /// The names of the first workspaces. Those whose runs hold a slot come first.
    pub workspaces: Vec<String>,
    /// The number of all workspaces.
    pub workspace_count: usize,
    /// The ID of the runs' change.
    pub change: Option<String>,
    /// The run's ID, if there is only one.
    pub run: Option<String>,
    /// The sum of the plans' counts.
    pub counts: Option<PlanCounts>,
    /// Since when it has been so.
    #[schemars(with = "Option<DateTime>")]
    pub since: Option<Timestamp>,
    /// Whether it is the result of drift checks.
    pub is_drift: bool,
    /// For a change in progress, how many of its runs are no longer pending or running.
    pub runs_done: u64,
    /// For a change in progress, the number of all its runs.
    pub runs: u64,
}

impl Overview {
    /// Each part with its heading, in the order in which they are shown.
    pub const fn parts(&self) -> [(&'static str, &OverviewList); 5] {
        [
            ("Waiting for you", &self.for_you),
            ("In progress", &self.in_progress),
            ("Needs attention", &self.needs_attention),
            ("Waiting for others", &self.for_others),
            ("Recently applied", &self.recently_applied),
        ]
    }

    /// The use of the slots: `4 of 4 slots in use, 17 queued`.
    pub fn capacity(&self) -> String {
        let queued = if self.queued > 0 { format!(", {} queued", self.queued) } else { String::new() };
        format!("{} of {} in use{queued}", self.slots_held, text::count(self.slots, "slot"))
    }
}

impl OverviewItem {
    /// Names the workspaces, or counts them if there are many.
    pub fn place(&self) -> String {
        if self.workspace_count > self.workspaces.len() {
            text::count(self.workspace_count, "workspace")
        } else {
            self.workspaces.join(", ")
        }
    }
}

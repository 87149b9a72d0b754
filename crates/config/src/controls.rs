//! `approval` and `freeze` blocks.

use jiff::Timestamp;
use lifecycle::controls::{Freeze, Target};

use crate::schedule::Schedule;
use crate::values::Pattern;

/// An `approval` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApprovalConfig {
    /// The block's label.
    pub name: String,
    /// The workspaces that it covers.
    pub workspaces: Vec<Pattern>,
    /// The projects whose workspaces it covers too.
    pub projects: Vec<String>,
    /// The teams whose members count. Empty for everyone who may apply.
    pub teams: Vec<String>,
    /// The number of people other than the authors.
    pub count: usize,
    /// Whether a review of the pull request can count as an approval.
    pub forge_reviews: bool,
    /// The plans that it applies to.
    pub filter: ChangeFilter,
    /// The teams whose members may override it. Empty by default.
    pub override_teams: Vec<String>,
}

impl ApprovalConfig {
    /// Whether it covers the workspace.
    pub fn covers(&self, workspace: &Target) -> bool {
        workspace.is_in(&self.projects)
            || self.workspaces.iter().any(|pattern| workspace.matches(pattern.as_str()))
    }
}

/// Selects plans by one of their resource changes. An empty list does not restrict.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ChangeFilter {
    /// What the change does.
    pub actions: Vec<ChangeAction>,
    /// Patterns of its address.
    pub addresses: Vec<String>,
}

/// What a change does to a resource. A replacement both creates and deletes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeAction {
    /// Creates or imports it.
    Create,
    /// Updates or moves it.
    Update,
    /// Destroys or forgets it.
    Delete,
}

impl ChangeFilter {
    /// Whether it selects a change with these actions, and this old or new address.
    pub fn selects(&self, actions: &[ChangeAction], address: &str) -> bool {
        let matches = |pattern: &String| lifecycle::deletions::matches_address(pattern, address);
        actions.iter().any(|action| self.actions.is_empty() || self.actions.contains(action))
            && (self.addresses.is_empty() || self.addresses.iter().any(matches))
    }
}

/// A `freeze` block. It applies when all of its conditions hold.
#[derive(Debug, Clone, PartialEq)]
pub struct FreezeConfig {
    /// The name, reason, workspaces and end.
    pub freeze: Freeze,
    /// When it begins.
    pub from: Option<Timestamp>,
    /// The frozen minutes.
    pub minutes: Option<Schedule>,
    /// The teams whose members may override it.
    pub override_teams: Vec<String>,
}

impl FreezeConfig {
    /// Its times as text, which is stored to notice an edit.
    pub fn times(&self) -> String {
        let [from, until] = [self.from, self.freeze.until].map(|time| time.map(|time| time.to_string()));
        [from, until, self.minutes.as_ref().map(ToString::to_string)].map(Option::unwrap_or_default).join("|")
    }

    /// Whether applies are frozen at this time.
    pub fn is_active(&self, now: Timestamp) -> bool {
        self.from.is_none_or(|from| from <= now)
            && self.freeze.lasts_at(now)
            && self.minutes.as_ref().is_none_or(|minutes| minutes.contains(now))
    }
}

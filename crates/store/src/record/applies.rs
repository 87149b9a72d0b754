//! Queries for what was applied.

use jiff::Timestamp;
use lifecycle::evidence::Applied;
use lifecycle::id::{OrganizationId, WorkspaceId};

use super::Visibility;

/// Selects applies and state pushes.
#[derive(Debug, Clone)]
pub struct AppliesFilter {
    /// The organization.
    pub organization: OrganizationId,
    /// The workspaces that the user may see. Deleted ones count only for those who see the whole organization.
    pub visible: Visibility,
    /// Matches any of these workspaces.
    pub workspaces: Option<Vec<WorkspaceId>>,
    /// The inclusive lower bound of the start.
    pub since: Option<Timestamp>,
    /// The exclusive upper bound of the start.
    pub until: Option<Timestamp>,
    /// The [`AppliesPage::next`] of the previous page.
    pub before: Option<String>,
}

impl Visibility {
    /// Whether it covers every workspace of an organization, whatever their grants.
    pub const fn is_whole_organization(&self) -> bool {
        matches!(self, Self::All | Self::Organization(_))
    }
}

/// Some of the matching applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppliesPage {
    /// The newest comes first.
    pub applies: Vec<Applied>,
    /// Why the period may have further applies, as sentences.
    pub gaps: Vec<String>,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
}

/// The users with whose consent a state is pushed under an approval rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PushConsent {
    /// Who pushed it first.
    pub author: String,
    /// Those whose repetitions of the push counted.
    pub approvers: Vec<String>,
}

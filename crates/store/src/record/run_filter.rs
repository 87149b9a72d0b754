//! The filter for lists of runs.

use jiff::Timestamp;
use lifecycle::State;
use lifecycle::id::{RunId, WorkspaceId};

use super::Visibility;

use super::run::Operation;

/// A filter for runs. The default matches all runs, and an empty list matches none.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RunFilter {
    /// The workspaces that the user may see.
    pub visible: Visibility,
    /// Matches runs in this workspace.
    pub workspace: Option<WorkspaceId>,
    /// Matches runs in any of the named workspaces.
    pub workspace_names: Option<Vec<String>>,
    /// Matches the runs with these IDs.
    pub ids: Option<Vec<RunId>>,
    /// Matches any of these states.
    pub states: Option<Vec<State>>,
    /// Matches any of these operations.
    pub operations: Option<Vec<Operation>>,
    /// Matches any of these sources.
    pub sources: Option<Vec<String>>,
    /// Matches only drift checks, or only other runs.
    pub drift_checks: Option<bool>,
    /// Matches runs on any of the named agent pools.
    pub agent_pools: Option<Vec<String>>,
    /// Matches runs created by this user.
    pub created_by: Option<String>,
    /// Matches the runs that this user created, and those that the daemon created for their push or pull request.
    pub initiator: Option<String>,
    /// Matches a prefix of the commit SHA.
    pub commit: Option<String>,
    /// Matches a substring of the ID, message, creator or commit SHA, ignoring case.
    pub search: Option<String>,
    /// The inclusive lower bound of the creation time.
    pub created_from: Option<Timestamp>,
    /// The exclusive upper bound of the creation time.
    pub created_before: Option<Timestamp>,
}

//! The outputs of other workspaces that a plan has read. These types are stored as JSON.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::id::WorkspaceId;

/// A workspace whose outputs a plan has read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// Its name when the plan ended.
    pub name: String,
    /// The address of the data source. Empty for a Terragrunt dependency.
    pub address: String,
    /// The version of the outputs; see [`Rollout::outputs_changed_at`](crate::rollout::Rollout::outputs_changed_at).
    pub version: Option<Timestamp>,
}

/// The version of a workspace's outputs that a plan may have read. If they changed while it ran, the result differs from
/// `current`, so the plan is outdated.
pub fn version_read(current: Option<Timestamp>, began: Timestamp, ended: Timestamp) -> Option<Timestamp> {
    // Without the upper bound, a clock that was set back would outdate every plan.
    current.filter(|changed| !(began..=ended).contains(changed))
}

/// The first input whose outputs have changed since. `current` returns `None` for a deleted workspace.
pub fn first_changed(
    inputs: &[Input],
    current: impl Fn(WorkspaceId) -> Option<Option<Timestamp>>,
) -> Option<&Input> {
    inputs.iter().find(|input| current(input.workspace).is_some_and(|version| version != input.version))
}

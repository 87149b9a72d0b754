//! One resource of a workspace, with its history.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{RunOrigin, RunState};

/// A resource's current attributes and its history.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct ResourceDetails {
    /// The address.
    pub address: String,
    /// The attributes, with a placeholder for each secret. `null` if no stored state has them.
    pub attributes: Option<serde_json::Value>,
    /// The same attributes, laid out as in a plan.
    pub lines: Vec<review::Line>,
    /// Why there are no attributes.
    pub absence: Option<String>,
    /// The provider's address.
    pub provider: Option<String>,
    /// Such as `tainted`.
    pub status: Option<String>,
    /// The changes, newest first.
    pub history: Vec<ResourceEvent>,
    /// Whether there are older changes.
    pub has_more: bool,
    /// Whether the daemon is still reading applies or states, so that changes may be missing.
    pub is_indexing: bool,
}

/// One change of a resource, by a run or by an uploaded state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct ResourceEvent {
    /// When the run ended, or the state was stored.
    #[schemars(with = "DateTime")]
    pub at: Timestamp,
    /// The plan's action. For a state, `added`, `changed`, `removed`, or `first-stored` if there is no earlier one.
    pub action: String,
    /// The names of the attributes that the plan changed.
    pub attributes: Vec<String>,
    /// The address that the resource had before.
    pub moved_from: Option<String>,
    /// The address that the resource has since.
    pub moved_to: Option<String>,
    /// The run's ID.
    pub run: Option<String>,
    /// The run's state. Unless it was applied, the change may not have been made.
    pub run_state: Option<RunState>,
    /// The state version's ID, if no run made the change.
    pub state_version: Option<String>,
    /// The cause, commit and people. A state version has only a cause.
    pub origin: RunOrigin,
}

impl ResourceEvent {
    /// A warning, if the apply ended before it had made all its changes.
    pub fn doubt(&self) -> Option<&'static str> {
        let is_incomplete =
            self.run_state.as_ref().is_some_and(|state| state.known() != Some(lifecycle::State::Applied));
        is_incomplete.then_some("the apply did not finish, and may not have made this change")
    }
}

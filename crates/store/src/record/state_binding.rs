//! The binding between a workspace and its state.

use lifecycle::id::StateVersionId;

use crate::Digest;

/// Information about a workspace's state, recorded by earlier runs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StateBinding {
    /// The value of `terraform.workspace` for a state that the daemon stores.
    pub terraform_workspace: Option<String>,
    /// Where an external backend stores the state.
    pub backend: Option<BackendLocation>,
    /// The outputs of a state that the daemon cannot read.
    pub outputs: Option<RecordedOutputs>,
    /// The blob with the current and former secrets that the state may contain.
    pub secrets: Option<Digest>,
    /// Whether there ever were such secrets. Older state versions still contain them.
    pub had_secrets: bool,
}

/// One state in an external backend.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackendLocation {
    /// Equal for two configurations that use the same state.
    pub fingerprint: Digest,
    /// A description for messages. Holds no secrets.
    pub description: String,
}

impl BackendLocation {
    /// The backend's type, with which the description starts.
    pub fn backend(&self) -> &str {
        self.description.split(':').next().unwrap_or_default()
    }
}

/// Outputs as a run last saw them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordedOutputs {
    /// A state file that contains only outputs.
    pub blob: Digest,
    /// The encrypted state version they belong to; `None` for an external backend.
    pub state: Option<StateVersionId>,
}

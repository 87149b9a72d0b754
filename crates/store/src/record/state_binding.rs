//! The binding between a workspace and its state.

use std::fmt;

use lifecycle::id::StateVersionId;
use serde::{Deserialize, Serialize};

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
}

/// One state in an external backend.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackendLocation {
    /// Equal for two configurations that use the same state.
    pub fingerprint: Digest,
    /// What a run has shown of it.
    pub parts: LocationParts,
}

/// The parts of a backend location, without secrets. They are stored as JSON, and displayed as its description.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LocationParts {
    /// The backend's type.
    pub backend: String,
    /// The arguments that name the state, such as a bucket and a key.
    pub arguments: Vec<LocationPart>,
    /// The value of `terraform.workspace`.
    pub terraform_workspace: String,
    /// The spaces within which those names are unique, such as a table or an AWS partition. One that is missing is unknown, so
    /// a default is listed too.
    pub namespaces: Vec<LocationPart>,
}

/// An argument or a namespace of a backend location.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocationPart {
    /// The argument, or the kind of namespace.
    pub name: String,
    /// The start of its value, or `None` if that may be secret. Only the location's fingerprint covers all of it.
    pub value: Option<String>,
}

impl LocationParts {
    /// Whether it is known in which namespace of this kind the state is.
    pub fn has_namespace(&self, name: &str) -> bool {
        self.namespaces.iter().any(|namespace| namespace.name == name)
    }
}

/// Such as `s3: bucket states, key net, Terraform workspace default, partition aws`.
impl fmt::Display for LocationParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut listed = Vec::from_iter(self.arguments.iter().map(ToString::to_string));
        listed.push(format!("Terraform workspace {}", self.terraform_workspace));
        listed.extend(self.namespaces.iter().map(ToString::to_string));
        f.write_str(&text::escaped(&format!("{}: {}", self.backend, listed.join(", "))))
    }
}

impl fmt::Display for LocationPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.value.as_deref().unwrap_or("(sensitive)"))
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

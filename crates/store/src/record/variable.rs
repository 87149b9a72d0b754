//! Variables and variable sets.

use jiff::Timestamp;
use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::{Object, ObjectData, Tracked};
use crate::Digest;

/// A variable's category.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VariableCategory {
    /// An environment variable.
    Env,
    /// A Terraform input variable.
    Terraform,
}

impl VariableCategory {
    /// Returns the name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Env => "env",
            Self::Terraform => "terraform",
        }
    }
}

/// A variable of its parent workspace or variable set. The object's name combines category and key, which makes them
/// unique per parent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Variable {
    /// The variable's name.
    pub key: String,
    /// The variable's category.
    pub category: VariableCategory,
    /// The variable's description.
    pub description: String,
    /// Whether the value is parsed as HCL.
    pub hcl: bool,
    /// Its value.
    pub value: VariableValue,
    /// In a workspace of the config file, the project whose team set it. It applies only while the workspace is there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub project: Option<id::ProjectId>,
}

/// When someone last changed the variables of the workspace or project that owns this record. That makes them an author of its plans.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VariableEdit {
    /// The principal's name.
    pub by: String,
    /// The time of their last change.
    pub at: Timestamp,
}

impl Tracked for VariableEdit {
    const KIND: &'static str = "variable-edit";
    // The change of the variable does.
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.by.clone()
    }
}

/// A variable's value, stored inline or in a blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VariableValue {
    /// A non-sensitive value, stored inline.
    Clear(String),
    /// Like [`Clear`](Self::Clear), but never listed, because the config file has read it from a file or the environment.
    Unlisted(String),
    /// A sensitive value, stored in a blob to keep it out of the database and its log. A prefix of [`SALT`] random
    /// bytes prevents guessing it from the digest.
    Sensitive(Digest),
}

/// The length of the random prefix of a sensitive value, in bytes.
pub const SALT: usize = 32;

impl Variable {
    /// The name of its object.
    pub fn object_name(&self) -> String {
        format!("{}/{}", self.category.as_str(), self.key)
    }

    /// Whether the value is sensitive.
    pub const fn is_sensitive(&self) -> bool {
        matches!(self.value, VariableValue::Sensitive(_))
    }
}

impl ObjectData for Variable {
    type Kind = id::Variable;
}

/// A variable set, owned by its parent organization or project.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct VariableSet {
    /// The set's description.
    pub description: String,
    /// Whether the set applies to every workspace of the organization.
    pub global: bool,
    /// Whether its values override run and workspace variables.
    pub priority: bool,
}

impl ObjectData for VariableSet {
    type Kind = id::VariableSet;
}

/// The scope through which a variable set applies to a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum VariableSetScope {
    /// Attached to the workspace.
    Workspace,
    /// Attached to the workspace's project.
    Project,
    /// Global to the organization.
    Organization,
}

/// A variable set that applies to a workspace, with its variables.
#[derive(Debug, Clone, PartialEq)]
pub struct AppliedSet {
    /// The set.
    pub set: Object<VariableSet>,
    /// The widest scope through which the set applies.
    pub reach: VariableSetScope,
    /// The set's variables, sorted by name.
    pub variables: Vec<Object<Variable>>,
}

impl AppliedSet {
    /// Whether a project owns the set.
    pub fn is_project_owned(&self) -> bool {
        self.set.parent.parse::<id::ProjectId>().is_ok()
    }
}

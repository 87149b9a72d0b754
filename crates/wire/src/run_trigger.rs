//! Run triggers.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Relationship, Relationships, Resource};

/// A run trigger.
pub type RunTrigger = Resource<RunTriggerAttributes>;

impl Attributes for RunTriggerAttributes {
    const TYPE: &'static str = "run-triggers";
    type Relationships = RunTriggerRelationships;
}

/// What a run trigger is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunTriggerAttributes {
    /// The name of the workspace whose runs are triggered.
    pub workspace_name: String,
    /// The name of the workspace whose applies trigger them.
    pub sourceable_name: String,
    /// When it was made; `null` for one of the config file.
    pub created_at: Option<Timestamp>,
}

/// What a run trigger is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTriggerRelationships {
    /// The workspace whose runs are triggered.
    pub workspace: Relationship,
    /// The workspace whose applies trigger them.
    pub sourceable: Relationship,
}

impl Relationships for RunTriggerRelationships {}

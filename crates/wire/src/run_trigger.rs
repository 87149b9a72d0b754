//! Run triggers.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Relationship, Relationships, Resource};

/// A run trigger.
pub type RunTrigger = Resource<RunTriggerAttributes>;

impl Attributes for RunTriggerAttributes {
    const TYPE: &'static str = "run-triggers";
    type Relationships = RunTriggerRelationships;
}

/// The attributes of a run trigger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunTriggerAttributes {
    /// The name of the workspace whose runs are triggered.
    pub workspace_name: String,
    /// The name of the source workspace, whose applies trigger runs.
    pub sourceable_name: String,
    /// The creation time; `null` for a trigger from the config file.
    #[schemars(with = "Option<DateTime>")]
    pub created_at: Option<Timestamp>,
}

/// The relationships of a run trigger.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunTriggerRelationships {
    /// The workspace whose runs are triggered.
    pub workspace: Relationship,
    /// The source workspace, whose applies trigger runs.
    pub sourceable: Relationship,
}

impl Relationships for RunTriggerRelationships {}

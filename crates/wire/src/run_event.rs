//! Run events and comments.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Relationship, Relationships, Resource, Text};

/// An event in a run's history.
pub type RunEvent = Resource<RunEventAttributes>;
/// A comment on a run.
pub type CommentResource = Resource<CommentAttributes>;

impl Attributes for RunEventAttributes {
    const TYPE: &'static str = "run-events";
    type Relationships = RunEventRelationships;
}

impl Attributes for CommentAttributes {
    const TYPE: &'static str = "comments";
    type Relationships = NoRelationships;
}

/// The attributes of a run event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunEventAttributes {
    /// The status that the run entered, or the action that was requested.
    pub action: Text,
    /// A human-readable description of the event.
    pub description: String,
    /// When the event occurred.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
}

impl RunEventAttributes {
    /// The `action` of a comment-only event.
    pub const COMMENTED: &str = "commented";
    /// The `action` of a confirmation that is recorded, and does not start the apply yet.
    pub const APPROVED: &str = "approved";
    /// The `action` of a confirmation's withdrawal.
    pub const WITHDRAWN: &str = "withdrawn";
    /// The `action` of every override.
    pub const OVERRIDDEN: &str = "overridden";
}

/// The relationships of an event.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RunEventRelationships {
    /// The run.
    pub run: Relationship,
    /// The user who caused the event; `null` for automatic events.
    pub actor: Relationship,
    /// The comment attached to the event.
    pub comment: Relationship,
}

impl Relationships for RunEventRelationships {}

/// The attributes of a comment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct CommentAttributes {
    /// The comment text.
    pub body: String,
    /// The comment's author. A Signalbox extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// The creation time. A Signalbox extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<DateTime>")]
    pub created_at: Option<Timestamp>,
}

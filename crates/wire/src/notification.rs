//! Notification configurations.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A notification configuration.
pub type Notification = Resource<NotificationAttributes>;

impl Attributes for NotificationAttributes {
    const TYPE: &'static str = "notification-configurations";
    type Relationships = NotificationRelationships;
}

/// What a notification is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct NotificationAttributes {
    /// Unique where it is.
    pub name: String,
    /// `generic` for JSON, or `slack`.
    pub destination_type: Text,
    /// Whether anything is sent.
    pub enabled: bool,
    /// Where to; only the scheme, host and port if the config file manages it.
    pub url: String,
    /// Always `null`: it is written and never read.
    pub token: Option<String>,
    /// At which moments.
    pub triggers: Vec<String>,
    /// Always empty.
    pub email_addresses: Vec<String>,
    /// What came of the last messages, the newest first.
    pub delivery_responses: Vec<DeliveryResponse>,
    /// When it was made.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
    /// Present if the config file manages it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// What came of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct DeliveryResponse {
    /// Where it was sent.
    pub url: String,
    /// The beginning of the answer, or why there was none.
    pub body: String,
    /// The status, as a text; empty if there was no answer.
    pub code: String,
    /// The headers of the answer.
    pub headers: BTreeMap<String, Vec<String>>,
    /// When it was sent.
    pub sent_at: Timestamp,
    /// `true` or `false`, as a text.
    pub successful: String,
}

/// What a notification is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NotificationRelationships {
    /// The workspace or the project whose runs it tells of.
    pub subscribable: Relationship,
    /// Always nobody: nothing is sent by mail.
    pub users: Relationship,
}

impl Relationships for NotificationRelationships {}

/// What makes or changes a notification.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NotificationSettings {
    /// Unique where it is.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// `generic` or `slack`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub destination_type: Patch<String>,
    /// Whether anything is sent.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enabled: Patch<bool>,
    /// Where to.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub url: Patch<String>,
    /// What messages are signed with.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub token: Patch<String>,
    /// At which moments: `run:created`, `run:planning`, `run:needs_attention`, `run:applying`, `run:completed`, `run:errored`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub triggers: Patch<Vec<String>>,
}

//! Notification configurations.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource, Text};

/// A notification configuration.
pub type Notification = Resource<NotificationAttributes>;

impl Attributes for NotificationAttributes {
    const TYPE: &'static str = "notification-configurations";
    type Relationships = NotificationRelationships;
}

/// The attributes of a notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct NotificationAttributes {
    /// The name, unique within the workspace or project.
    pub name: String,
    /// `generic` for JSON, `slack` or `microsoft-teams`.
    pub destination_type: Text,
    /// Whether notifications are sent.
    pub enabled: bool,
    /// The destination URL. Only the scheme, host and port are shown for a notification from the config file.
    pub url: String,
    /// Always `null`: the token is write-only.
    pub token: Option<String>,
    /// The events that trigger a notification.
    pub triggers: Vec<String>,
    /// Always empty: email notifications are not supported.
    pub email_addresses: Vec<String>,
    /// The most recent delivery results, newest first.
    pub delivery_responses: Vec<DeliveryResponse>,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// The location in the config file; absent for API-managed resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalbox: Option<crate::FileDefinition>,
}

/// The result of delivering a notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct DeliveryResponse {
    /// The destination URL.
    pub url: String,
    /// The start of the response body, or the error if there was no response.
    pub body: String,
    /// The HTTP status code as a string; empty if there was no response.
    pub code: String,
    /// The response headers.
    pub headers: BTreeMap<String, Vec<String>>,
    /// When the notification was sent.
    #[schemars(with = "DateTime")]
    pub sent_at: Timestamp,
    /// Whether delivery succeeded, as the string `true` or `false`.
    pub successful: String,
}

/// The relationships of a notification.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NotificationRelationships {
    /// The workspace or project whose runs trigger notifications.
    pub subscribable: Relationship,
    /// Always empty: email notifications are not supported.
    pub users: Relationship,
}

impl Relationships for NotificationRelationships {}

/// The attributes for creating or updating a notification.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NotificationSettings {
    /// The name, unique within the workspace or project.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// `generic`, `slack` or `microsoft-teams`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub destination_type: Patch<String>,
    /// Whether notifications are sent.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub enabled: Patch<bool>,
    /// The destination URL.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub url: Patch<String>,
    /// The HMAC key for signing notifications.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub token: Patch<String>,
    /// The events that trigger a notification: `run:created`, `run:planning`, `run:needs_attention`, `run:applying`,
    /// `run:completed`, `run:errored`, `assessment:drifted`, `assessment:check_failure` or `assessment:failed`.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub triggers: Patch<Vec<String>>,
}

//! Notification configurations and their deliveries.

use jiff::Timestamp;
use lifecycle::id::{self, NotificationId};
use lifecycle::integration::Destination;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ObjectData;
use crate::Digest;

/// Tells another system what happens to runs of the workspace or the project that is its parent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Notification {
    /// What it is sent to.
    pub destination: Destination,
    /// Whether anything is sent.
    pub enabled: bool,
    /// Where to. Whoever knows it may often write there, so it is kept as a sensitive value is ([`SALT`](super::SALT)).
    pub url: Digest,
    /// What messages are signed with, kept in the same way.
    pub token: Option<Digest>,
    /// At which moments, by the words of the API: `run:created`.
    pub triggers: Vec<String>,
}

impl ObjectData for Notification {
    type Kind = id::Notification;
}

/// A message to another system.
#[derive(Debug, Clone, PartialEq)]
pub struct Delivery {
    /// The same message has the same id, so that it is made once.
    pub id: String,
    /// What it is sent for.
    pub notification: NotificationId,
    /// What is sent.
    pub body: String,
    /// How often that was tried.
    pub attempts: u32,
    /// When it is to be tried; `None` when it is over.
    pub due_at: Option<Timestamp>,
    /// What came of the last try.
    pub answer: Option<Value>,
}

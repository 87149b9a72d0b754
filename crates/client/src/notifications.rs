//! Notification configurations.

use serde_json::json;
use url::Url;
use wire::{Attributes as _, Body, Notification, NotificationAttributes, NotificationSettings};

use crate::variables::Scope;
use crate::{Client, ClientError};

const PATH: &str = NotificationAttributes::TYPE;

/// The events that a notification can be sent for, each with a label.
pub const TRIGGERS: [(&str, &str); 9] = [
    ("run:created", "Run created"),
    ("run:planning", "Run planning"),
    ("run:needs_attention", "Run needs attention"),
    ("run:applying", "Run applying"),
    ("run:completed", "Run completed"),
    ("run:errored", "Run errored"),
    ("assessment:drifted", "Drift detected"),
    ("assessment:check_failure", "Check failed in a drift check"),
    ("assessment:failed", "Drift check errored"),
];

/// The triggers that are suggested for a new notification.
pub const DEFAULT_TRIGGERS: [&str; 5] = lifecycle::integration::DEFAULT_TRIGGERS;

/// The host that a notification is sent to. The rest of a webhook's URL is often a secret.
pub fn notification_host(notification: &Notification) -> String {
    Url::parse(&notification.url).ok().and_then(|url| url.host_str().map(str::to_owned)).unwrap_or_default()
}

impl Client {
    /// The notifications of a workspace or a project.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] without admin access.
    pub async fn notifications(&self, scope: &Scope) -> Result<Vec<Notification>, ClientError> {
        let (kind, id) = scope.parts();
        self.all(self.v2([kind, id, PATH]), &[]).await
    }

    /// Updates a notification, or creates one if `id` is `None`. If it is enabled, the daemon verifies its URL first.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if the settings are rejected.
    pub async fn save_notification(
        &self,
        scope: &Scope,
        id: Option<&str>,
        settings: &NotificationSettings,
    ) -> Result<Notification, ClientError> {
        let ((kind, owner), body) = (scope.parts(), Body::new(PATH, settings));
        match id {
            Some(id) => self.patch(self.v2([PATH, id]), &body).await,
            None => self.post(self.v2([kind, owner, PATH]), &body).await,
        }
    }

    /// Sends a test message.
    ///
    /// # Errors
    /// [`ClientError`], also if the destination does not accept it.
    pub async fn verify_notification(&self, id: &str) -> Result<(), ClientError> {
        self.act(self.v2([PATH, id, "actions", "verify"]), &json!({})).await
    }

    /// Deletes a notification.
    pub async fn delete_notification(&self, id: &str) -> Result<(), ClientError> {
        self.delete(self.v2([PATH, id])).await
    }
}

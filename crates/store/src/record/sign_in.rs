//! A user's groups at the identity provider.

use jiff::Timestamp;
use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// What the identity provider said at the last sign-in. The object's name is the email address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SignIn {
    /// The provider. Another provider's groups mean nothing.
    pub issuer: String,
    /// As the provider names them.
    pub groups: Vec<String>,
    /// When they stop granting anything.
    pub expires_at: Timestamp,
}

impl ObjectData for SignIn {
    type Kind = id::SignIn;
    const GRANTS: bool = true;
}

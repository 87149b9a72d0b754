//! A user's groups at the identity provider.

use jiff::Timestamp;
use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// The identity provider's claims from the last sign-in. The object's name is the email address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SignIn {
    /// The issuer. The groups are valid only for this provider.
    pub issuer: String,
    /// The provider's group names.
    pub groups: Vec<String>,
    /// When the group memberships expire.
    pub expires_at: Timestamp,
}

impl ObjectData for SignIn {
    type Kind = id::SignIn;
    const GRANTS: bool = true;
}

//! Users.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Attributes, NoRelationships, Patch, Permissions, Resource, Text};

/// A user's public profile.
pub type User = Resource<UserAttributes>;
/// The authenticated user's account.
pub type Account = Resource<AccountAttributes>;

impl Attributes for UserAttributes {
    const TYPE: &'static str = "users";
    type Relationships = NoRelationships;
}

impl Attributes for AccountAttributes {
    const TYPE: &'static str = "users";
    type Relationships = NoRelationships;
}

/// The public attributes of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UserAttributes {
    /// The name in the config file.
    pub username: String,
    /// Always false.
    pub is_service_account: bool,
    /// Always `null`.
    pub avatar_url: Option<String>,
}

impl UserAttributes {
    /// Creates the attributes for `username`.
    pub fn named(username: &str) -> Self {
        Self { username: username.to_owned(), is_service_account: false, avatar_url: None }
    }
}

/// The attributes of the authenticated user's account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct AccountAttributes {
    /// The name in the config file.
    pub username: String,
    /// The email address in the config file.
    pub email: Option<String>,
    /// Always false.
    pub is_service_account: bool,
    /// Always `token`.
    pub auth_method: Text,
    /// Always `null`.
    pub avatar_url: Option<String>,
    /// Always true.
    pub v2_only: bool,
    /// Always `null`.
    pub unconfirmed_email: Option<String>,
    /// Always disabled: two-factor authentication is not supported.
    pub two_factor: TwoFactor,
    /// The user's permissions on the account.
    pub permissions: Permissions,
}

/// The attributes of an account update request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct AccountSettings {
    /// The username.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub username: Patch<String>,
    /// The email address.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub email: Patch<String>,
}

/// Two-factor authentication status. Signalbox does not support two-factor authentication.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TwoFactor {
    /// Always false.
    pub enabled: bool,
    /// Always false.
    pub verified: bool,
}

/// The body that unlinks a user from its single sign-on account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnlinkedUser {
    /// The user's name, which is the email address of its first sign-in.
    pub name: String,
}

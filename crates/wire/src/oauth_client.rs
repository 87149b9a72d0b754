//! VCS connections, which the API calls OAuth clients and tokens.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, Patch, Relationship, Relationships, Resource};

/// A VCS connection.
pub type OAuthClient = Resource<OAuthClientAttributes>;
/// The one token of a VCS connection.
pub type OAuthToken = Resource<OAuthTokenAttributes>;

impl Attributes for OAuthClientAttributes {
    const TYPE: &'static str = "oauth-clients";
    type Relationships = OAuthClientRelationships;
}

impl Attributes for OAuthTokenAttributes {
    const TYPE: &'static str = "oauth-tokens";
    type Relationships = OAuthTokenRelationships;
}

/// A VCS connection. Its secrets cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct OAuthClientAttributes {
    /// A display name.
    pub name: Option<String>,
    /// The kind of forge, such as `github`.
    pub service_provider: String,
    /// The display name of the service provider.
    pub service_provider_display_name: String,
    /// The forge's web URL.
    pub http_url: String,
    /// The forge's API URL.
    pub api_url: String,
    /// The URL that receives the forge's webhooks, if the connection has a webhook secret.
    pub webhook_url: Option<String>,
    /// Always true.
    pub organization_scoped: bool,
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
}

/// The relationships of a VCS connection.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OAuthClientRelationships {
    /// The organization.
    pub organization: Relationship,
    /// The connection's only token.
    pub oauth_tokens: Relationship,
}

impl Relationships for OAuthClientRelationships {}

/// Creates or changes a VCS connection.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OAuthClientSettings {
    /// A display name.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub name: Patch<String>,
    /// `github`, `github_enterprise`, `gitlab_hosted`, `gitlab_community_edition`, `gitlab_enterprise_edition`, `gitea` or `forgejo`.
    pub service_provider: Option<String>,
    /// The forge's web URL. It cannot be changed.
    pub http_url: Option<String>,
    /// The forge's API URL. It cannot be changed.
    pub api_url: Option<String>,
    /// An access token.
    pub oauth_token_string: Option<String>,
    /// The secret that webhooks are signed with. Without one, repositories are only polled.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub webhook_secret: Patch<String>,
    /// Must be true if set.
    pub organization_scoped: Option<bool>,
    /// Must be empty.
    pub key: Option<String>,
    /// Must be empty.
    pub secret: Option<String>,
    /// Must be empty.
    pub private_key: Option<String>,
}

/// The token of a VCS connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct OAuthTokenAttributes {
    /// Always false: repositories are fetched over HTTP.
    pub has_ssh_key: bool,
    /// When the connection was created.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
}

/// The relationships of an OAuth token.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct OAuthTokenRelationships {
    /// The connection.
    pub oauth_client: Relationship,
}

impl Relationships for OAuthTokenRelationships {}

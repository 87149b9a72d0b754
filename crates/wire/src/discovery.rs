//! Terraform's remote service discovery (docs/internals/client-quirks.md, "Discovery").

use schemars::JsonSchema;
use serde::Serialize;

/// A member of `/.well-known/terraform.json`.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Service {
    /// The service's base path.
    Path(&'static str),
    /// `login.v1`.
    Login(LoginService),
}

/// The OAuth settings for `terraform login`.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct LoginService {
    /// The OAuth client ID.
    pub client: &'static str,
    /// Only `authz_code`.
    pub grant_types: [&'static str; 1],
    /// The authorization endpoint.
    pub authz: &'static str,
    /// The token endpoint.
    pub token: &'static str,
    /// The inclusive port range for Terraform's local redirect listener.
    pub ports: [u16; 2],
}

/// The login service that the API advertises and the web UI implements.
pub const LOGIN: LoginService = LoginService {
    client: "terraform-cli",
    grant_types: ["authz_code"],
    authz: "/app/oauth/authorize",
    token: "/app/oauth/token",
    ports: [10000, 10010],
};

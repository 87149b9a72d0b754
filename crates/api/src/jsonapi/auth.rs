//! Authentication. A missing or unknown token is a 401. Permissions are checked later, and a denial is a 404.

use std::sync::Arc;

use authz::{Authorizer, KnownToken, Principal};
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, HeaderValue};
use config::TokenDigest;
use engine::Engine;
use jiff::Timestamp;
use lifecycle::id::OrganizationId;
use lifecycle::{OrganizationPermissionSet, WorkspacePermissionSet};
use store::{Visibility, Workspace};

use super::ApiError;

/// The authenticated user, with a snapshot of the authorization data.
#[derive(Clone)]
pub(crate) struct User {
    pub(crate) name: String,
    pub(crate) authorizer: Arc<Authorizer>,
    /// Whether the client is the Terraform or OpenTofu CLI (docs/internals/client-quirks.md, "Requests").
    pub(crate) is_terraform: bool,
    token: TokenDigest,
}

impl User {
    fn of(token: TokenDigest, is_terraform: bool, engine: &Engine) -> Option<Self> {
        let name = engine.authenticate(&token, Timestamp::now())?;
        Some(Self { name, authorizer: engine.authorizer(), is_terraform, token })
    }

    /// Authenticates the request's bearer token.
    ///
    /// # Errors
    /// 401 if the token is missing or unknown.
    pub(crate) fn authenticate(engine: &Engine, headers: &HeaderMap) -> Result<Self, ApiError> {
        let token = bearer(headers).ok_or_else(ApiError::unauthorized)?;
        // The lookup is by digest, so its timing reveals nothing about the token.
        Self::of(TokenDigest::of(token), headers.contains_key("terraform-version"), engine)
            .ok_or_else(ApiError::unauthorized)
    }

    /// Reauthenticates the user during a long-lived stream. Returns `None` if the token is no longer valid.
    pub(crate) fn reauthenticate(&self, engine: &Engine) -> Option<Self> {
        Self::of(self.token, self.is_terraform, engine)
    }

    /// The principal that the token authenticates.
    pub(crate) fn principal(&self) -> Principal<'_> {
        Principal::parse(&self.name)
    }

    /// The request's token, unless it is that of a run or a run task.
    pub(crate) fn token(&self) -> Option<KnownToken> {
        self.authorizer.known_token(&self.token)
    }

    /// Returns the token's ID for the audit log.
    pub(crate) fn token_id(&self) -> Option<String> {
        Some(self.token()?.credential().to_string())
    }

    /// Whether policy sets apply to the workspace.
    pub(crate) fn policies(&self, workspace: &Workspace) -> bool {
        self.authorizer.has_policies(workspace)
    }

    /// Looks up an organization by name, if it is visible to the user.
    pub(crate) fn organization(&self, name: &str) -> Result<OrganizationId, ApiError> {
        let found = self.authorizer.organization_named(name);
        let seen = found.filter(|id| self.permissions(*id).contains(OrganizationPermissionSet::SEE));
        seen.ok_or_else(|| ApiError::not_found(format_args!("organization {name:.64}")))
    }

    /// Returns the user's permissions in the organization.
    pub(crate) fn permissions(&self, organization: OrganizationId) -> OrganizationPermissionSet {
        self.authorizer.organization_permissions(self.principal(), organization)
    }

    /// Returns a filter for the workspaces that the user may read.
    pub(crate) fn visible(&self, organization: OrganizationId) -> Visibility {
        self.authorizer.visible(self.principal(), organization)
    }

    /// Returns the user's permissions in the workspace.
    pub(crate) fn access(&self, workspace: &Workspace) -> WorkspacePermissionSet {
        self.authorizer.workspace_permissions(self.principal(), workspace)
    }
}

pub(crate) fn bearer(headers: &HeaderMap<HeaderValue>) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let token = token.trim();
    (scheme.eq_ignore_ascii_case("bearer") && !token.is_empty()).then_some(token)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_only_bearer_tokens() {
        let table = [
            ("Bearer abc", Some("abc")),
            ("bearer  abc ", Some("abc")),
            ("Basic abc", None),
            ("Bearer ", None),
            ("Bearer", None),
            ("abc", None),
        ];
        for (value, token) in table {
            let headers = HeaderMap::from_iter([(AUTHORIZATION, HeaderValue::from_static(value))]);
            assert_eq!(bearer(&headers), token, "{value}");
        }
        assert_eq!(bearer(&HeaderMap::new()), None);
    }
}

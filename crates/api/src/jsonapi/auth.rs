//! Who asks. A missing or unknown token is 401; everything else that one may not do is 404, and is
//! decided where it is done.

use std::sync::Arc;

use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, HeaderValue};
use config::TokenDigest;
use engine::{Directory, Engine};
use jiff::Timestamp;
use lifecycle::id::OrganizationId;
use lifecycle::{OrganizationRights, WorkspaceRights};
use store::{Visibility, Workspace};

use super::ApiError;

/// The user whose token came with the request, and who may do what as the request is answered.
#[derive(Clone)]
pub(crate) struct User {
    pub(crate) name: String,
    pub(crate) directory: Arc<Directory>,
    /// Whether the client is the Terraform or OpenTofu CLI (docs/internals/client-quirks.md, "Requests").
    pub(crate) is_terraform: bool,
    token: TokenDigest,
}

impl User {
    fn of(token: TokenDigest, is_terraform: bool, engine: &Engine) -> Option<Self> {
        let name = engine.who_has(&token, Timestamp::now())?;
        Some(Self { name, directory: engine.directory(), is_terraform, token })
    }

    /// The user whose token came along.
    ///
    /// # Errors
    /// 401 without a token, or for one that is nobody's.
    pub(crate) fn admit(engine: &Engine, headers: &HeaderMap) -> Result<Self, ApiError> {
        let token = bearer(headers).ok_or_else(ApiError::unauthorized)?;
        // looked up by digest: how long that takes tells nothing about the token
        Self::of(TokenDigest::of(token), headers.contains_key("terraform-version"), engine)
            .ok_or_else(ApiError::unauthorized)
    }

    /// The user as things are now; `None` if their token is no longer good. For what goes on longer than a request.
    pub(crate) fn now(&self, engine: &Engine) -> Option<Self> {
        Self::of(self.token, self.is_terraform, engine)
    }

    /// How the audit log identifies their token.
    pub(crate) fn token_id(&self) -> Option<String> {
        self.directory.token_id(&self.token)
    }

    /// Whether policy sets apply to the workspace.
    pub(crate) fn policies(&self, workspace: &Workspace) -> bool {
        self.directory.has_policies(workspace)
    }

    /// The organization of that name, if they may see it.
    pub(crate) fn organization(&self, name: &str) -> Result<OrganizationId, ApiError> {
        let found = self.directory.organization_named(name);
        let seen = found.filter(|id| self.rights(*id).contains(OrganizationRights::SEE));
        seen.ok_or_else(|| ApiError::not_found(format_args!("organization {name:.64}")))
    }

    /// What they may do in the organization.
    pub(crate) fn rights(&self, organization: OrganizationId) -> OrganizationRights {
        self.directory.organization_rights(&self.name, organization)
    }

    /// The workspaces of the organization that they may see.
    pub(crate) fn visible(&self, organization: OrganizationId) -> Visibility {
        self.directory.visible(&self.name, organization)
    }

    /// What they may do in the workspace.
    pub(crate) fn access(&self, workspace: &Workspace) -> WorkspaceRights {
        self.directory.workspace_rights(&self.name, workspace)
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
    fn only_a_bearer_token_counts() {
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

//! The permissions that operations require, and how each kind of caller is authenticated.

use std::fmt;

use axum::http::HeaderMap;
use lifecycle::OrganizationPermissionSet;
pub(crate) use lifecycle::access::Action;
use lifecycle::access::ProjectPermissionSet;

use crate::ApiState;
use crate::jsonapi::{Result, User};
use crate::reader::Reader;

/// The permission required to call an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    /// No authentication.
    Public,
    /// A signed URL.
    SecretInPath,
    /// A signature of the body, which the handler verifies.
    Signature,
    /// The token of an agent pool, or of one of its jobs.
    Agent,
    /// Any valid token.
    Token,
    /// A valid token whose holder owns the addressed resource.
    Own,
    /// The callback token that was sent with a run task request.
    RunTaskToken,
    /// Any valid token. Results are limited to workspaces that the caller may read.
    Visible,
    /// Permission for this action in the resource's workspace.
    Workspace(Action),
    /// These permissions in the organization.
    Organization(OrganizationPermissionSet),
    /// These permissions in the project.
    Project(ProjectPermissionSet),
}

impl Permission {
    /// Returns whether a bearer token is required.
    pub const fn requires_token(self) -> bool {
        !matches!(self, Self::Public | Self::SecretInPath | Self::Signature)
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Public => f.write_str("anybody"),
            Self::SecretInPath => f.write_str("secret in path"),
            Self::Signature => f.write_str("signature"),
            Self::Agent => f.write_str("agent"),
            Self::Token => f.write_str("any user"),
            Self::Own => f.write_str("whose it is"),
            Self::RunTaskToken => f.write_str("who is asked"),
            Self::Visible => f.write_str("any user, sees their own"),
            Self::Workspace(action) => write!(f, "{action:?}"),
            Self::Organization(permissions) => write!(f, "org: {}", names(permissions.iter_names())),
            Self::Project(permissions) => write!(f, "project: {}", names(permissions.iter_names())),
        }
    }
}

fn names<R>(permissions: impl Iterator<Item = (&'static str, R)>) -> String {
    permissions.map(|(name, _)| name.to_lowercase().replace('_', "-")).collect::<Vec<_>>().join("+")
}

/// A type-level [`Permission`], which determines how callers are authenticated and which scopes a handler may take.
pub(crate) trait Requirement: Copy + Send + Sync + 'static {
    /// The authenticated caller.
    type Caller: Send;

    fn permission(self) -> Permission;

    /// Authenticates the caller, or fails with 401.
    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Self::Caller>;
}

/// See [`Permission::Public`].
#[derive(Clone, Copy)]
pub(crate) struct Public;

/// See [`Permission::SecretInPath`].
#[derive(Clone, Copy)]
pub(crate) struct SecretInPath;

/// See [`Permission::Signature`].
#[derive(Clone, Copy)]
pub(crate) struct Signed;

/// See [`Permission::Agent`].
#[derive(Clone, Copy)]
pub(crate) struct PoolToken;

/// See [`Permission::Token`].
#[derive(Clone, Copy)]
pub(crate) struct Token;

/// See [`Permission::Own`].
#[derive(Clone, Copy)]
pub(crate) struct Own;

/// See [`Permission::RunTaskToken`].
#[derive(Clone, Copy)]
pub(crate) struct RunTaskToken;

/// See [`Permission::Visible`].
#[derive(Clone, Copy)]
pub(crate) struct Visible;

impl Requirement for Public {
    type Caller = ApiState;

    fn permission(self) -> Permission {
        Permission::Public
    }

    fn authenticate(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for SecretInPath {
    type Caller = ApiState;

    fn permission(self) -> Permission {
        Permission::SecretInPath
    }

    fn authenticate(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for Signed {
    type Caller = ApiState;

    fn permission(self) -> Permission {
        Permission::Signature
    }

    fn authenticate(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for Token {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Token
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Ok(Reader { api: api.clone(), user: User::authenticate(api.engine(), headers)? })
    }
}

impl Requirement for Own {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Own
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

impl Requirement for RunTaskToken {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::RunTaskToken
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

impl Requirement for Visible {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Visible
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

impl Requirement for Action {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Workspace(self)
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

impl Requirement for OrganizationPermissionSet {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Organization(self)
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

impl Requirement for ProjectPermissionSet {
    type Caller = Reader;

    fn permission(self) -> Permission {
        Permission::Project(self)
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::authenticate(api, headers)
    }
}

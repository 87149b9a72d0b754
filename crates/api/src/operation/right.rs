//! The permissions that operations require, and how each kind of caller is authenticated.

use std::fmt;

use axum::http::HeaderMap;
use lifecycle::OrganizationRights;
pub(crate) use lifecycle::access::Action;
use lifecycle::access::ProjectRights;

use crate::ApiState;
use crate::jsonapi::{Result, User};
use crate::reader::Reader;

/// The permission required to call an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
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
    Asked,
    /// Any valid token. Results are limited to workspaces that the caller may read.
    Visible,
    /// Permission for this action in the resource's workspace.
    In(Action),
    /// These permissions in the organization.
    Organization(OrganizationRights),
    /// These permissions in the project.
    Project(ProjectRights),
}

impl Right {
    /// Returns whether a bearer token is required.
    pub const fn has_token(self) -> bool {
        !matches!(self, Self::Public | Self::SecretInPath | Self::Signature)
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Public => f.write_str("anybody"),
            Self::SecretInPath => f.write_str("secret in path"),
            Self::Signature => f.write_str("signature"),
            Self::Agent => f.write_str("agent"),
            Self::Token => f.write_str("any user"),
            Self::Own => f.write_str("whose it is"),
            Self::Asked => f.write_str("who is asked"),
            Self::Visible => f.write_str("any user, sees their own"),
            Self::In(action) => write!(f, "{action:?}"),
            Self::Organization(rights) => write!(f, "org: {}", names(rights.iter_names())),
            Self::Project(rights) => write!(f, "project: {}", names(rights.iter_names())),
        }
    }
}

fn names<R>(rights: impl Iterator<Item = (&'static str, R)>) -> String {
    rights.map(|(name, _)| name.to_lowercase().replace('_', "-")).collect::<Vec<_>>().join("+")
}

/// A type-level [`Right`], which determines how callers are authenticated and which scopes a handler may take.
pub(crate) trait Requirement: Copy + Send + Sync + 'static {
    /// The authenticated caller.
    type Caller: Send;

    fn right(self) -> Right;

    /// Authenticates the caller, or fails with 401.
    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Self::Caller>;
}

/// See [`Right::Public`].
#[derive(Clone, Copy)]
pub(crate) struct Public;

/// See [`Right::SecretInPath`].
#[derive(Clone, Copy)]
pub(crate) struct SecretInPath;

/// See [`Right::Signature`].
#[derive(Clone, Copy)]
pub(crate) struct Signed;

/// See [`Right::Agent`].
#[derive(Clone, Copy)]
pub(crate) struct PoolToken;

/// See [`Right::Token`].
#[derive(Clone, Copy)]
pub(crate) struct Token;

/// See [`Right::Own`].
#[derive(Clone, Copy)]
pub(crate) struct Own;

/// See [`Right::Asked`].
#[derive(Clone, Copy)]
pub(crate) struct Asked;

/// See [`Right::Visible`].
#[derive(Clone, Copy)]
pub(crate) struct Visible;

impl Requirement for Public {
    type Caller = ApiState;

    fn right(self) -> Right {
        Right::Public
    }

    fn admit(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for SecretInPath {
    type Caller = ApiState;

    fn right(self) -> Right {
        Right::SecretInPath
    }

    fn admit(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for Signed {
    type Caller = ApiState;

    fn right(self) -> Right {
        Right::Signature
    }

    fn admit(api: &ApiState, _: &HeaderMap) -> Result<ApiState> {
        Ok(api.clone())
    }
}

impl Requirement for Token {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Token
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Ok(Reader { api: api.clone(), user: User::admit(api.engine(), headers)? })
    }
}

impl Requirement for Own {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Own
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

impl Requirement for Asked {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Asked
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

impl Requirement for Visible {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Visible
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

impl Requirement for Action {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::In(self)
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

impl Requirement for OrganizationRights {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Organization(self)
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

impl Requirement for ProjectRights {
    type Caller = Reader;

    fn right(self) -> Right {
        Right::Project(self)
    }

    fn admit(api: &ApiState, headers: &HeaderMap) -> Result<Reader> {
        Token::admit(api, headers)
    }
}

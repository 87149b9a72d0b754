//! What a caller needs, and how they are let in.

use std::fmt;

use axum::http::HeaderMap;
use lifecycle::OrganizationRights;
pub(crate) use lifecycle::access::Action;
use lifecycle::access::ProjectRights;

use crate::ApiState;
use crate::jsonapi::{Result, User};
use crate::reader::Reader;

/// What a caller of an operation needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
    /// Nothing: anybody is answered.
    Public,
    /// The secret that is a part of the address.
    SecretInPath,
    /// A signature of the body, which the handler verifies.
    Signature,
    /// The token of an agent pool, or of one of its jobs.
    Agent,
    /// A valid token, whoever's.
    Token,
    /// A valid token, and what the path names is the caller's own.
    Own,
    /// The token that came with a question about a run, for its answer.
    Asked,
    /// A valid token; of what lies in workspaces they get what they may read.
    Visible,
    /// A valid token, and this right in the workspace that the scope lies in.
    In(Action),
    /// A valid token, and these rights in the organization.
    Organization(OrganizationRights),
    /// A valid token, and these rights in the project.
    Project(ProjectRights),
}

impl Right {
    /// Whether it takes a token.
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

/// A [`Right`] as a declaration names it: its type decides who gets as far as the scope, and which scopes fit.
pub(crate) trait Requirement: Copy + Send + Sync + 'static {
    /// What is known of a caller who was let in.
    type Caller: Send;

    fn right(self) -> Right;

    /// Lets the caller in, or refuses them with 401.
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

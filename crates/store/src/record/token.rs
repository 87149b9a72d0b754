//! API tokens, and what each was made with.

use std::fmt;

use jiff::Timestamp;
use lifecycle::id::TokenId;
use serde::{Deserialize, Serialize};

use super::object::Object;
use super::tracked::Tracked;
use crate::Digest;

/// How many of its oldest and of its newest ancestors a token remembers. A job that renews its own token adds one each time.
const ANCESTORS_AT_EACH_END: usize = 16;

/// An API token, whose secret is never stored. Its parent is a team, an organization, an agent pool or
/// [`Token::USERS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Token {
    /// The hash of the secret.
    pub digest: Digest,
    /// The principal that the token authenticates.
    pub who: String,
    /// The token's description.
    pub description: String,
    /// The creator's name.
    pub created_by: String,
    /// The expiry time, if any.
    pub expires_at: Option<Timestamp>,
    /// What it descends from, oldest first, including tokens that have been deleted since.
    #[serde(default)]
    pub made_with: Vec<Credential>,
}

impl Token {
    /// The parent of users' tokens.
    pub const USERS: &str = "users";

    /// How the principal of a bot's token begins.
    pub const BOT: &str = "bot:";

    /// Whether it has the permissions of this user, or a part of them.
    pub fn acts_for(&self, user: &str) -> bool {
        self.who == user || self.who.starts_with(Self::BOT) && self.created_by == user
    }

    /// Whether a browser holds it.
    pub fn is_session(&self) -> bool {
        self.description == lifecycle::access::SESSION_DESCRIPTION && !self.who.starts_with(Self::BOT)
    }
}

impl Object<Token> {
    /// The [`Token::made_with`] of a token that is created with this one.
    pub fn lineage(&self) -> Vec<Credential> {
        let mut all = self.data.made_with.clone();
        all.push(Credential::Stored(self.id));
        if all.len() > 2 * ANCESTORS_AT_EACH_END {
            all.drain(ANCESTORS_AT_EACH_END..all.len() - ANCESTORS_AT_EACH_END);
        }
        all
    }
}

/// A way to prove who one is.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Credential {
    /// A token of the config file.
    Configured(Digest),
    /// A token that was created through the API.
    Stored(TokenId),
    /// Single sign-on with this email address.
    SignIn(String),
}

/// Its ID in lists and in the audit log.
impl fmt::Display for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Configured(digest) => write!(f, "sha256:{:.8}", digest.to_string()),
            Self::Stored(id) => id.fmt(f),
            Self::SignIn(address) => write!(f, "sso:{address}"),
        }
    }
}

/// A token of the config file that no longer works, or the address of a removed user, which single sign-on lets in again
/// only as a suspended user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revoked(pub Credential);

impl Tracked for Revoked {
    const KIND: &'static str = "revoked-credential";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        match &self.0 {
            Credential::Configured(digest) => digest.to_string(),
            other => other.to_string(),
        }
    }
}

/// A stored token that does not work until an owner resumes it, because a restore may have undone its revocation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldToken(pub TokenId);

impl Tracked for HeldToken {
    const KIND: &'static str = "held-token";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.0.to_string()
    }
}

/// Like [`HeldToken`], for a token of the config file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldConfiguredToken(pub Digest);

impl Tracked for HeldConfiguredToken {
    const KIND: &'static str = "held-configured-token";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.0.to_string()
    }
}

/// When a token was last used.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenUse {
    /// The hash of its secret.
    pub digest: Digest,
    /// The time of its last request.
    pub at: Timestamp,
}

impl Tracked for TokenUse {
    const KIND: &'static str = "token-use";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.digest.to_string()
    }
}

/// Selects stored tokens to revoke.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenSelection {
    /// The token with this ID.
    One(TokenId),
    /// The tokens that [act for](Token::acts_for) this user.
    HeldBy(String),
    /// The tokens of anyone that descend from this credential.
    MadeWith(Credential),
    /// The tokens that act for this user, and descend from this credential.
    HeldAndMadeWith(String, Credential),
}

impl TokenSelection {
    /// Whether the token is selected.
    pub fn covers(&self, token: &Object<Token>) -> bool {
        let made_with = &token.data.made_with;
        match self {
            Self::One(id) => token.id == *id,
            Self::HeldBy(user) => token.data.acts_for(user),
            Self::MadeWith(credential) => made_with.contains(credential),
            Self::HeldAndMadeWith(user, credential) => {
                token.data.acts_for(user) && made_with.contains(credential)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::id::OrganizationId;

    use super::*;

    #[test]
    fn a_long_lineage_keeps_its_root_and_its_parent() {
        let root = Credential::Configured(Digest::of(b"root"));
        let (mut made_with, mut parent) = (vec![root.clone()], root.clone());
        for _ in 0..100 {
            let (who, description, created_by) = Default::default();
            let data =
                Token { digest: Digest::of(b""), who, description, created_by, expires_at: None, made_with };
            let token =
                Object::new(OrganizationId::CONFIG_FILE, Token::USERS, None, data, Timestamp::UNIX_EPOCH);
            (made_with, parent) = (token.lineage(), Credential::Stored(token.id));
        }

        assert_eq!((made_with.len(), made_with.first(), made_with.last()), (32, Some(&root), Some(&parent)));
    }
}

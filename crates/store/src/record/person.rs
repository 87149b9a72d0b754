//! The people behind user names. The config file says who the users are now; these records say who they were.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::token::{Credential, TokenSelection};
use super::tracked::{Tracked, TrackedWrite};
use crate::Digest;

/// The owner of the records about users' accounts.
pub const ACCOUNTS: &str = "accounts";

/// The last person who had a user name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Person {
    /// The user name.
    pub name: String,
    /// The digests of their tokens in the config file.
    pub tokens: Vec<Digest>,
    /// The email address that they sign in with.
    pub address: Option<String>,
    /// Whether single sign-on created the user, which then has no block.
    pub is_created: bool,
    /// Whether they have access.
    pub status: PersonStatus,
}

/// Whether a person has access.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PersonStatus {
    /// They have.
    #[default]
    Active,
    /// They are cut off.
    Suspended {
        /// The principal who did that.
        by: String,
        /// When they did.
        at: Timestamp,
    },
    /// They stopped being a user at this time.
    RemovedAt(Timestamp),
}

impl Person {
    /// Whether they are suspended.
    pub const fn is_suspended(&self) -> bool {
        matches!(self.status, PersonStatus::Suspended { .. })
    }

    /// The ways in which they can sign in without a stored token.
    pub fn credentials(&self) -> impl Iterator<Item = Credential> {
        let tokens = self.tokens.iter().copied().map(Credential::Configured);
        tokens.chain(self.address.clone().map(Credential::SignIn))
    }
}

impl Tracked for Person {
    const KIND: &'static str = "person";
    // The authorizer's cache reports changes of permissions.
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.name.clone()
    }
}

/// A user without a block.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CreatedUser {
    /// The email address at the first sign-in.
    pub name: String,
    /// The identity provider.
    pub issuer: String,
    /// The provider's permanent identifier of the account.
    pub subject: String,
}

impl Tracked for CreatedUser {
    const KIND: &'static str = "created-user";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.name.clone()
    }
}

/// The ID that a linked login had when it was first looked up. It stays, because a login can pass to another person.
#[derive(Debug, Serialize, Deserialize)]
pub struct PinnedAccount {
    /// See [`Self::link`].
    pub link: String,
    /// The account's ID on the forge.
    pub id: i64,
}

impl PinnedAccount {
    /// Identifies a user's link to a login on the forge at this URL.
    pub fn link(forge: impl std::fmt::Display, user: &str, login: &str) -> String {
        format!("{forge} {user} {}", login.to_lowercase())
    }

    pub(crate) fn is_of(&self, user: &str) -> bool {
        self.link.split(' ').nth(1) == Some(user)
    }
}

impl Tracked for PinnedAccount {
    const KIND: &'static str = "vcs-account";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.link.clone()
    }
}

/// A removed user whose name has passed to someone else.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Namesake {
    pub(crate) name: String,
    /// What the history calls them.
    pub(crate) label: String,
    /// The position of the last audit entry in which the name means them.
    pub(crate) last_entry: i64,
}

impl Tracked for Namesake {
    const KIND: &'static str = "namesake";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.label.clone()
    }
}

/// When a principal's consent was last withdrawn. Nothing that it queued or uploaded until then is auto-applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Distrust {
    /// The principal's name.
    pub of: String,
    /// The time of the [`Withdrawal`].
    pub at: Timestamp,
}

impl Tracked for Distrust {
    const KIND: &'static str = "distrust";
    // The authorizer's cache reports changes of permissions.
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.of.clone()
    }
}

/// Ends the consent of a principal, and of the holders of the tokens that the same change revokes. Records do not say which token
/// gave a confirmation, so all of theirs end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Withdrawal {
    /// The principal's name.
    pub of: String,
    /// The reason for each run's timeline, phrased to follow "because".
    pub because: String,
}

/// What [`Store::change_access`](crate::Store::change_access) does in one transaction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AccessChange {
    /// The records to store or delete, such as a [`Person`].
    pub records: Vec<TrackedWrite>,
    /// The stored tokens to revoke.
    pub revoked: Vec<TokenSelection>,
    /// Whose consent ends.
    pub withdrawal: Option<Withdrawal>,
    /// The names and addresses that leave their teams and organizations, and lose their forge links and their groups from
    /// single sign-on.
    pub handles: Vec<String>,
    /// The name of a user who was removed at this time, which passes to someone else now.
    pub reused: Option<(String, Timestamp)>,
}

//! Whether a user has access.

use jiff::Timestamp;
use store::{Credential, Person, PersonStatus, Token};

use crate::Authorizer;
use crate::principals::Principal;
use crate::tokens::KnownToken;

impl Authorizer {
    /// Whether this is a user who is not suspended. No one else has permissions, whatever teams still list the name.
    ///
    /// Someone who takes a removed user's name has no access until the store has told the two apart.
    pub fn has_access(&self, user: &str) -> bool {
        let is_active = self.person(user).is_none_or(|person| person.status == PersonStatus::Active);
        self.config.users.contains_key(user) && (is_active || self.reinstated.as_deref() == Some(user))
    }

    /// The last holder of this user name.
    pub fn person(&self, name: &str) -> Option<&Person> {
        self.grants().people.get(name)
    }

    /// Whether the principal was suspended or removed, or lost a token that may have been stolen, at this time or later.
    pub fn was_distrusted_since(&self, principal: &str, time: Timestamp) -> bool {
        self.grants().distrusted.get(principal).is_some_and(|at| *at >= time)
    }

    /// Whether [`Self::was_distrusted_since`] holds for any principal.
    pub fn was_anyone_distrusted_since(&self, time: Timestamp) -> bool {
        self.grants().distrusted.values().any(|at| *at >= time)
    }

    /// Whether a token of the config file is revoked.
    pub fn is_revoked(&self, credential: &Credential) -> bool {
        self.grants().revoked.contains(credential)
    }

    /// Whether the user holds the token, or it descends from one of theirs.
    pub fn is_known_to(&self, user: &str, token: &KnownToken) -> bool {
        let is_made_by = |token: &Token| {
            token.created_by == user
                || self
                    .person(user)
                    .into_iter()
                    .flat_map(Person::credentials)
                    .any(|own| token.made_with.contains(&own))
        };
        token.holder() == Principal::User(user)
            || matches!(token, KnownToken::Stored(token) if is_made_by(&token.data))
    }

    /// A suspended user who has made this token, and may still know it.
    pub fn suspended_maker_of(&self, token: &KnownToken) -> Option<&str> {
        let suspended = self.grants().people.values().filter(|person| person.is_suspended());
        suspended.map(|person| &*person.name).find(|user| self.is_known_to(user, token))
    }

    /// The permissions that would hold if this user were not suspended.
    pub fn as_if_active(&self, user: &str) -> Self {
        Self { reinstated: Some(user.to_owned()), ..self.clone() }
    }
}

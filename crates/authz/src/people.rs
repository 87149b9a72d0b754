//! Whether a user has access.

use jiff::Timestamp;
use store::{Credential, Person, PersonStatus};

use crate::Authorizer;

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

    /// Whether a suspension of the user began at this time or later.
    pub fn was_suspended_since(&self, user: &str, time: Timestamp) -> bool {
        self.person(user).and_then(|person| person.last_suspended_at).is_some_and(|at| at >= time)
    }

    /// Whether a token of the config file is revoked, or single sign-on may create no user for an address.
    pub fn is_revoked(&self, credential: &Credential) -> bool {
        self.grants().revoked.contains(credential)
    }

    /// The permissions that would hold if this user were not suspended.
    pub fn as_if_active(&self, user: &str) -> Self {
        Self { reinstated: Some(user.to_owned()), ..self.clone() }
    }
}

//! User and account resources.

use lifecycle::id::UserId;
use store::Digest;
use wire::{Account, AccountAttributes, Identifier, TwoFactor, User, UserAttributes};

/// Derives a stable user ID from the user name.
pub(crate) fn id(name: &str) -> UserId {
    UserId::from_entropy(entropy("user", name))
}

/// Derives deterministic ID bytes from a kind and a name.
pub(crate) fn entropy(kind: &str, name: &str) -> [u8; 16] {
    let digest = Digest::of(format!("{kind}/{name}").as_bytes());
    std::array::from_fn(|index| digest.as_bytes()[index])
}

pub(crate) fn identifier(name: &str) -> Identifier {
    Identifier::of::<UserAttributes>(id(name))
}

/// Builds a user's public profile.
pub(crate) fn resource(name: &str) -> User {
    User::new(id(name), UserAttributes::named(name))
}

/// Builds a user who was invited by email and has no user name yet.
pub(crate) fn invited(address: &str) -> User {
    User::new(id(address), UserAttributes::named(""))
}

/// Builds the `account/details` resource.
pub(crate) fn account(name: &str, email: Option<String>, may_audit: bool) -> Account {
    let may_not = ["can-create-organizations", "can-change-email", "can-change-username"];
    let attributes = AccountAttributes {
        username: name.to_owned(),
        email,
        is_service_account: false,
        auth_method: "token".into(),
        avatar_url: None,
        v2_only: true,
        unconfirmed_email: None,
        two_factor: TwoFactor { enabled: false, verified: false },
        permissions: may_not
            .map(|name| (name.into(), false))
            .into_iter()
            .chain([("can-read-audit-log".into(), may_audit)])
            .collect(),
    };
    Account::new(id(name), attributes).link("self", format!("/api/v2/users/{}", id(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_ids_are_stable_and_distinct() {
        assert_eq!(id("owner"), id("owner"));
        assert_ne!(id("owner"), id("operator"));
    }
}

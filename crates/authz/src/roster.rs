//! Compares the users of a configuration with the recorded people, and decides whose access ends.

use config::{Config, UserConfig};
use jiff::Timestamp;
use store::{
    ACCOUNTS, AccessChange, Credential, Person, PersonStatus, Revoked, TokenSelection, Tracked as _,
};

use crate::tokens::stored_digest;

/// What has happened to a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// The user is gone.
    Removed,
    /// Someone has taken the name of a removed user.
    NameReused,
    /// One of the user's tokens, or their email address, has left their block.
    CredentialReplaced,
    /// The user is new, or has a further credential. No access ends.
    Noted,
}

/// A change of one user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// The user's name.
    pub user: String,
    /// What has happened.
    pub event: Event,
    /// What follows from that.
    pub change: AccessChange,
}

/// The users of a configuration, as people who have access.
pub fn people_of(config: &Config) -> Vec<Person> {
    let person = |user: &UserConfig| Person {
        name: user.name.clone(),
        tokens: user.tokens.iter().map(stored_digest).collect(),
        address: user.sign_in_address().map(str::to_owned),
        is_created: user.defined_at.is_none(),
        ..Person::default()
    };
    config.users.values().map(person).collect()
}

/// The steps that make the recorded people the present ones. Each can be stored alone.
pub fn steps(
    recorded: &[Person],
    present: &[Person],
    is_revoked: impl Fn(&Credential) -> bool,
    now: Timestamp,
) -> Vec<Step> {
    let is_in_use = |address: &String| present.iter().any(|person| person.address.as_ref() == Some(address));
    // A created user is also absent while `create_users` is off, and between an unlink and the next sign-in. Only a block with
    // the same address replaces it.
    let has_left = |person: &&Person| {
        !matches!(person.status, PersonStatus::RemovedAt(_))
            && present.iter().all(|other| other.name != person.name)
            && (!person.is_created || is_in_use(&person.name))
    };
    let removals = recorded.iter().filter(has_left).map(|person| removal(person, is_in_use, now));
    let others = present.iter().filter_map(|person| {
        update(recorded.iter().find(|before| before.name == person.name), person, &is_revoked)
    });
    removals.chain(others).collect()
}

/// The tokens that the person made for teams, organizations and agent pools stay, because other people's work depends on them.
fn removal(person: &Person, is_in_use: impl Fn(&String) -> bool, now: Timestamp) -> Step {
    let name = person.name.clone();
    let removed = Person { name: name.clone(), status: PersonStatus::RemovedAt(now), ..Person::default() };
    let mut records = vec![removed.saved(ACCOUNTS)];
    // The suspension ends with the person, and an old copy of the config file must not let them back in.
    if person.status != PersonStatus::Active {
        records.extend(person.credentials().map(|credential| Revoked(credential).saved(ACCOUNTS)));
    }
    // A renamed block keeps what was granted to its address.
    let handles = person.address.iter().chain([&name]).filter(|handle| !is_in_use(handle)).cloned().collect();
    let change = AccessChange {
        records,
        revoked: vec![TokenSelection::HeldBy(name.clone())],
        withdrawn: Some((
            name.clone(),
            format!("{name} was removed, so their decisions on this plan no longer count."),
        )),
        handles,
        reused: None,
    };
    Step { user: name, event: Event::Removed, change }
}

fn update(
    before: Option<&Person>,
    present: &Person,
    is_revoked: impl Fn(&Credential) -> bool,
) -> Option<Step> {
    let (user, mut after, mut change) = (present.name.clone(), present.clone(), AccessChange::default());
    let event = match before {
        None => Event::Noted,
        Some(Person { status: PersonStatus::RemovedAt(at), .. }) => {
            change.reused = Some((user.clone(), *at));
            Event::NameReused
        }
        Some(before) => {
            (after.status, after.last_suspended_at) = (before.status.clone(), before.last_suspended_at);
            if after == *before {
                return None;
            }
            // Whoever revoked a token has already decided about those that were made with it.
            let is_replaced =
                |old: &Credential| !after.credentials().any(|new| new == *old) && !is_revoked(old);
            change.revoked.extend(before.credentials().filter(is_replaced).map(|old| match old {
                Credential::SignIn(_) => TokenSelection::HeldAndMadeWith(user.clone(), old),
                Credential::Configured(_) | Credential::Stored(_) => TokenSelection::MadeWith(old),
            }));
            if change.revoked.is_empty() { Event::Noted } else { Event::CredentialReplaced }
        }
    };
    change.records.push(after.saved(ACCOUNTS));
    Some(Step { user, event, change })
}

#[cfg(test)]
mod tests {
    use store::Digest;

    use super::*;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    fn block(name: &str, token: &str, address: Option<&str>) -> Person {
        let (tokens, address) = (vec![Digest::of(token.as_bytes())], address.map(str::to_owned));
        Person { name: name.to_owned(), tokens, address, ..Person::default() }
    }

    fn created(address: &str) -> Person {
        Person {
            name: address.to_owned(),
            address: Some(address.to_owned()),
            is_created: true,
            ..Person::default()
        }
    }

    fn events(recorded: &[Person], present: &[Person]) -> Vec<Event> {
        steps(recorded, present, |_| false, NOW).iter().map(|step| step.event).collect()
    }

    #[test]
    fn unchanged_users_need_no_write() {
        let present = [block("sam", "a", None), created("ada@example.com")];
        let mut recorded = present.clone();
        recorded[0].status = PersonStatus::SuspendedBy("ada".into());

        assert_eq!(events(&recorded, &present), []);
    }

    #[test]
    fn a_created_user_is_removed_only_by_a_block_with_its_address() {
        let recorded = [created("sam@example.com")];

        assert_eq!(events(&recorded, &[]), []);
        assert_eq!(
            events(&recorded, &[block("sam", "a", Some("sam@example.com"))]),
            [Event::Removed, Event::Noted]
        );
    }

    #[test]
    fn a_renamed_block_keeps_what_its_address_was_granted() {
        let recorded = [block("sam", "a", Some("sam@example.com"))];
        let handles = |present: &[Person]| steps(&recorded, present, |_| false, NOW).remove(0).change.handles;

        assert_eq!(handles(&[]), ["sam@example.com", "sam"]);
        assert_eq!(handles(&[block("samuel", "a", Some("sam@example.com"))]), ["sam"]);
    }

    #[test]
    fn a_new_address_revokes_only_the_users_own_tokens() {
        let (old, new) =
            (block("sam", "a", Some("old@example.com")), block("sam", "a", Some("new@example.com")));

        let revoked = steps(&[old], &[new], |_| false, NOW).remove(0).change.revoked;

        let address = Credential::SignIn("old@example.com".into());
        assert_eq!(revoked, [TokenSelection::HeldAndMadeWith("sam".into(), address)]);
    }
}

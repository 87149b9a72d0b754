//! Compares the users of a configuration with the recorded people, and decides whose access ends.

use std::collections::HashMap;

use config::{Config, UserConfig};
use jiff::Timestamp;
use lifecycle::access::DAEMON;
use store::{
    ACCOUNTS, AccessChange, Credential, Person, PersonStatus, Revoked, TokenSelection, Tracked as _,
    Withdrawal,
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

/// The steps that make the recorded people the present ones. A removal precedes the reuse of its name.
pub fn steps(
    recorded: &[Person],
    present: &[Person],
    is_revoked: impl Fn(&Credential) -> bool,
    now: Timestamp,
) -> Vec<Step> {
    let (recorded_as, present_as) = (by_name(recorded), by_name(present));
    let is_current = |person: &&Person| !matches!(person.status, PersonStatus::RemovedAt(_));
    let is_gone = |person: &&Person| has_left(person, present_as.get(&*person.name).copied(), present);
    let gone = Vec::from_iter(recorded.iter().filter(is_current).filter(is_gone));
    let before = |person: &Person| {
        recorded_as.get(&*person.name).copied().filter(|one| is_current(one) && !is_gone(one))
    };
    let newcomers = Vec::from_iter(present.iter().filter(|person| before(person).is_none()));
    let removals = gone.iter().map(|person| removal(person, &newcomers, now));
    let updates = present.iter().filter_map(|person| update(before(person)?, person, &is_revoked));
    let arrivals = newcomers.iter().map(|person| {
        let removed_at = recorded_as.get(&*person.name).map(|earlier| match earlier.status {
            PersonStatus::RemovedAt(at) => at,
            PersonStatus::Active | PersonStatus::Suspended { .. } => now,
        });
        arrival(person, first_status(person, &gone, &is_revoked, now), removed_at)
    });
    removals.chain(updates).chain(arrivals).collect()
}

fn by_name(people: &[Person]) -> HashMap<&str, &Person> {
    people.iter().map(|person| (&*person.name, person)).collect()
}

fn has_left(person: &Person, of_same_name: Option<&Person>, present: &[Person]) -> bool {
    match of_same_name {
        // A block with another address and other tokens is another person's.
        Some(other) => {
            person.address.is_some()
                && other.address.is_some()
                && !person.tokens.is_empty()
                && !shares_credential(person, other)
        }
        // A created user is also absent while `create_users` is off, and between an unlink and the next sign-in. Only a block
        // with the same address replaces it.
        None => !person.is_created || present.iter().any(|other| other.address == person.address),
    }
}

fn shares_credential(one: &Person, other: &Person) -> bool {
    one.credentials().any(|own| other.credentials().any(|theirs| own == theirs))
}

/// The tokens that the person made for teams, organizations and agent pools stay, because other people's work depends on them.
fn removal(person: &Person, newcomers: &[&Person], now: Timestamp) -> Step {
    let name = person.name.clone();
    // A renamed block keeps its credentials, and what was granted to its address.
    let is_passed_on =
        |own: &Credential| newcomers.iter().any(|new| new.credentials().any(|theirs| theirs == *own));
    // An old copy of the config file must not undo a suspension.
    let is_barred = |own: &Credential| {
        !is_passed_on(own) && (person.is_suspended() || matches!(own, Credential::SignIn(_)))
    };
    let removed = Person { name: name.clone(), status: PersonStatus::RemovedAt(now), ..Person::default() };
    let barred = person.credentials().filter(is_barred).map(|own| Revoked(own).saved(ACCOUNTS));
    let handles = person.address.iter().chain([&name]).cloned();
    let change = AccessChange {
        records: barred.chain([removed.saved(ACCOUNTS)]).collect(),
        revoked: vec![TokenSelection::HeldBy(name.clone())],
        withdrawal: Some(Withdrawal { of: name.clone(), because: format!("{name} was removed") }),
        handles: handles.filter(|handle| !is_passed_on(&Credential::SignIn(handle.clone()))).collect(),
        reused: None,
    };
    Step { user: name, event: Event::Removed, change }
}

/// A suspension follows a renamed block. A removed user who signs in again needs an owner to let them in.
fn first_status(
    new: &Person,
    gone: &[&Person],
    is_revoked: impl Fn(&Credential) -> bool,
    now: Timestamp,
) -> PersonStatus {
    match gone.iter().find(|earlier| earlier.is_suspended() && shares_credential(earlier, new)) {
        Some(earlier) => earlier.status.clone(),
        None if new.is_created && new.credentials().any(|own| is_revoked(&own)) => {
            PersonStatus::Suspended { by: DAEMON.to_owned(), at: now }
        }
        None => PersonStatus::Active,
    }
}

/// `removed_at` is set if the name was someone else's.
fn arrival(person: &Person, status: PersonStatus, removed_at: Option<Timestamp>) -> Step {
    let change = AccessChange {
        records: vec![Person { status, ..person.clone() }.saved(ACCOUNTS)],
        reused: removed_at.map(|at| (person.name.clone(), at)),
        ..AccessChange::default()
    };
    let event = if removed_at.is_some() { Event::NameReused } else { Event::Noted };
    Step { user: person.name.clone(), event, change }
}

fn update(before: &Person, present: &Person, is_revoked: impl Fn(&Credential) -> bool) -> Option<Step> {
    let (user, after) = (present.name.clone(), Person { status: before.status.clone(), ..present.clone() });
    if after == *before {
        return None;
    }
    let mut change = AccessChange { records: vec![after.saved(ACCOUNTS)], ..AccessChange::default() };
    for old in before.credentials().filter(|old| after.credentials().all(|new| new != *old)) {
        match &old {
            Credential::SignIn(address) => {
                change.handles.push(address.clone());
                change.revoked.push(TokenSelection::HeldAndMadeWith(user.clone(), old));
            }
            // Whoever revoked the token has already decided whether it was stolen.
            _ if is_revoked(&old) => {}
            _ => {
                let because = format!("the token {old} of {user} was replaced");
                change.withdrawal = Some(Withdrawal { of: user.clone(), because });
                change.revoked.push(TokenSelection::MadeWith(old));
            }
        }
    }
    let event = if change.revoked.is_empty() { Event::Noted } else { Event::CredentialReplaced };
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
        recorded[0].status = PersonStatus::Suspended { by: "ada".into(), at: NOW };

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
    fn a_block_with_a_new_address_and_new_tokens_is_another_person() {
        let recorded = [block("sam", "a", Some("old@example.com"))];
        let edited = |token, address| events(&recorded, &[block("sam", token, Some(address))]);

        assert_eq!(edited("b", "new@example.com"), [Event::Removed, Event::NameReused]);
        assert_eq!(edited("b", "old@example.com"), [Event::CredentialReplaced]);
        assert_eq!(edited("a", "new@example.com"), [Event::CredentialReplaced]);
    }

    #[test]
    fn an_address_that_passes_to_another_user_loses_its_grants() {
        let recorded = [block("sam", "a", Some("ops@example.com")), block("kim", "b", None)];
        let kim = block("kim", "b", Some("ops@example.com"));

        for present in [vec![kim.clone()], vec![block("sam", "a", None), kim]] {
            let first = steps(&recorded, &present, |_| false, NOW).remove(0);
            assert!(first.change.handles.contains(&"ops@example.com".to_owned()), "{first:?}");
        }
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

//! Whether a plan's confirmations meet an approval rule. Each author needs approvals from other people, so one more
//! approver than the rule's count always suffices, whoever wrote what.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

/// The most names in a message.
const MAX_NAMED: usize = 10;

/// The authors of one contribution: a pull request, a direct push, an upload or a user's command.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Authors {
    /// Their user names.
    pub users: BTreeSet<String>,
    /// Why any other user may be an author.
    pub unknown: Option<String>,
}

impl Authors {
    /// One user.
    pub fn user(name: &str) -> Self {
        Self { users: [name.to_owned()].into(), unknown: None }
    }

    /// Someone who is unknown for this reason.
    pub fn unknown(cause: impl Into<String>) -> Self {
        Self { users: BTreeSet::new(), unknown: Some(cause.into()) }
    }
}

/// Someone whose work needs approvals.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Author {
    /// The user with this name.
    User(String),
    /// Someone who is unknown for this reason.
    Unknown(String),
    /// A plan without new code, such as one that corrects drift, needs approvals too.
    Nobody,
}

impl Author {
    /// Each distinct author of these contributions. Never empty.
    pub(crate) fn among(contributions: &[Authors]) -> Vec<Self> {
        let users = BTreeSet::from_iter(contributions.iter().flat_map(|one| &one.users));
        let unknown = contributions.iter().find_map(|one| one.unknown.clone()).map(Self::Unknown);
        let all = Vec::from_iter(users.into_iter().cloned().map(Self::User).chain(unknown));
        if all.is_empty() { vec![Self::Nobody] } else { all }
    }

    pub(crate) fn is(&self, user: &str) -> bool {
        matches!(self, Self::User(name) if name == user)
    }

    /// An unknown author may be one of the approvers, so one more is needed.
    pub(crate) fn extra(&self) -> usize {
        matches!(self, Self::Unknown(_)).into()
    }
}

/// The contributions that a plan puts into effect. Stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Contributions {
    /// The authors of each.
    pub all: Vec<Authors>,
    /// Whether the lookup has failed.
    pub is_provisional: bool,
}

impl Contributions {
    /// Whether every author is known, so that another lookup would add nothing.
    pub fn is_complete(&self) -> bool {
        !self.is_provisional && self.all.iter().all(|authors| authors.unknown.is_none())
    }
}

/// A rule that matches a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Requirement {
    rule: String,
    count: usize,
    members: BTreeSet<String>,
    authors: Vec<Author>,
    takes_reviews: bool,
}

impl Requirement {
    /// `members` are the people of the rule's teams who may apply in the workspace.
    pub fn new(rule: &str, count: usize, members: BTreeSet<String>, contributions: &[Authors]) -> Self {
        let authors = Author::among(contributions);
        Self { rule: rule.to_owned(), count, members, authors, takes_reviews: false }
    }

    /// Sets whether a review on the forge can count as an approval.
    #[must_use]
    pub fn taking_reviews(self, takes_reviews: bool) -> Self {
        Self { takes_reviews, ..self }
    }

    /// Whether a review on the forge can count as an approval.
    pub const fn takes_reviews(&self) -> bool {
        self.takes_reviews
    }

    pub(crate) fn has_author(&self, user: &str) -> bool {
        self.authors.iter().any(|author| author.is(user))
    }

    /// The rule's name.
    pub fn name(&self) -> &str {
        &self.rule
    }

    /// The authors that decide whose approvals are needed. Whatever suffices for a member also suffices for an outsider.
    fn deciding(&self) -> impl Iterator<Item = &Author> {
        let is_outsider =
            |author: &Author| matches!(author, Author::User(name) if !self.members.contains(name));
        let has_only_outsiders = self.authors.iter().all(is_outsider);
        self.authors.iter().filter(move |author| has_only_outsiders || !is_outsider(author))
    }

    /// Whether this user's approval counts for any author.
    pub fn accepts(&self, user: &str) -> bool {
        self.members.contains(user) && self.deciding().any(|author| !author.is(user))
    }

    /// How many approvals each author lacks beyond those of these users.
    fn shortfalls<'a>(&'a self, users: &'a [String]) -> impl Iterator<Item = (&'a Author, usize)> {
        let lacks = |author: &Author| {
            (self.count + author.extra()).saturating_sub(users.iter().filter(|user| !author.is(user)).count())
        };
        self.deciding().map(move |author| (author, lacks(author))).filter(|(_, lacks)| *lacks > 0)
    }

    /// The members who could add to the approvals of these users, each with the number of authors who would gain one.
    fn helpers(&self, users: &[String]) -> Vec<(usize, String)> {
        let open: Vec<_> = self.shortfalls(users).collect();
        let helps = |user: &String| open.iter().filter(|(author, _)| !author.is(user)).count();
        let others = self.members.iter().filter(|user| !users.contains(user));
        others.map(|user| (helps(user), user.clone())).filter(|(helps, _)| *helps > 0).collect()
    }

    /// Counts the approvals among these confirmations.
    pub(crate) fn count<'a>(
        &self,
        confirmed_by: impl Iterator<Item = &'a String>,
        overridden_by: Option<String>,
    ) -> Tally {
        let approved =
            Vec::from_iter(BTreeSet::from_iter(confirmed_by.filter(|user| self.accepts(user)).cloned()));
        let is_met = self.shortfalls(&approved).next().is_none();
        let mut enough = approved.clone();
        while let Some((_, user)) = self.helpers(&enough).into_iter().max() {
            enough.push(user);
        }
        let missing = self.shortfalls(&enough).map(|(_, lacks)| lacks).max().unwrap_or_default();
        let mut unknown_author = None;
        let mut authors = Vec::new();
        for author in self.authors.iter().cloned() {
            match author {
                Author::User(name) => authors.push(name),
                Author::Unknown(cause) => unknown_author = Some(cause),
                Author::Nobody => {}
            }
        }
        Tally {
            rule: self.rule.clone(),
            required: if is_met {
                self.count + usize::from(unknown_author.is_some())
            } else {
                enough.len() + missing
            },
            unknown_author,
            remaining: self.helpers(&approved).into_iter().map(|(_, user)| user).collect(),
            approved,
            authors,
            overridden_by,
            lacks_approvers: missing > 0,
        }
    }
}

/// The state of one rule for one plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tally {
    /// The rule's name.
    pub rule: String,
    /// The number of approvals that it needs. If approvers are also authors, that can exceed the rule's `count`.
    pub required: usize,
    /// Why that includes one more, for an unknown author.
    pub unknown_author: Option<String>,
    /// The users whose approvals count.
    pub approved: Vec<String>,
    /// The users whose approvals are still of use.
    pub remaining: Vec<String>,
    /// The known authors of all contributions.
    pub authors: Vec<String>,
    /// The user who has overridden the rule.
    pub overridden_by: Option<String>,
    /// Whether some author has too few possible approvers.
    pub lacks_approvers: bool,
}

impl Tally {
    /// Whether the rule is met or overridden.
    pub const fn is_met(&self) -> bool {
        self.approved.len() >= self.required || self.overridden_by.is_some()
    }

    /// The number of approvals that it lacks.
    pub const fn missing(&self) -> usize {
        self.required.saturating_sub(self.approved.len())
    }

    /// Whether the rule would be unmet even if everyone approved.
    pub const fn is_impossible(&self) -> bool {
        self.lacks_approvers && !self.is_met()
    }
}

fn named(users: &[String], conjunction: &str) -> String {
    text::some_listed(users, MAX_NAMED, conjunction)
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rule, required, approved, remaining, .. } = self;
        write!(f, "the rule {rule} has {} of {}", approved.len(), text::count(*required, "approval"))?;
        if let Some(cause) = &self.unknown_author {
            write!(f, " (one more than usual, because {cause})")?;
        }
        if !approved.is_empty() {
            write!(f, "; {} approved", named(approved, "and"))?;
        }
        if !remaining.is_empty() {
            write!(f, "; {} can approve", named(remaining, "or"))?;
        }
        if self.is_impossible() {
            f.write_str("; too few people other than the authors may approve")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::approvals::{Approvals, Change, Confirmation};

    fn users(names: &str) -> BTreeSet<String> {
        names.split_whitespace().map(str::to_owned).collect()
    }

    /// The author `?` is unknown.
    fn rule(count: usize, members: &str, contributions: &[&str]) -> Requirement {
        let authors = |names: &&str| match *names {
            "?" => Authors::unknown("of a push"),
            names => Authors { users: users(names), unknown: None },
        };
        Requirement::new("db", count, users(members), &Vec::from_iter(contributions.iter().map(authors)))
    }

    fn confirmed(names: &str) -> Approvals {
        let confirmations = users(names).into_iter().map(|by| Confirmation { by, ..Confirmation::default() });
        Approvals { confirmations: confirmations.collect(), ..Approvals::default() }
    }

    #[test]
    fn each_author_needs_other_people() {
        for (count, members, contributions, by, expected) in [
            (1, "ada bob", &["ada", "bob"][..], "", "0 of 2 approvals; ada or bob can approve"),
            (1, "ada bob", &["ada", "bob"], "ada", "1 of 2 approvals; ada approved; bob can approve"),
            (1, "ada bob", &["ada", "bob"], "ada bob", "met"),
            (1, "ada bob eve", &["ada", "bob"], "eve", "met"),
            (1, "ada bob", &["ada"], "ada outsider", "0 of 1 approval; bob can approve"),
            (1, "ada bob", &[], "", "0 of 1 approval; ada or bob can approve"),
            (1, "ada bob", &["?", "ada"], "ada bob", "met"),
            (
                1,
                "ada bob",
                &["?"],
                "bob",
                "1 of 2 approvals (one more than usual, because of a push); bob approved; ada can approve",
            ),
            (1, "ada bob", &["ada bob"], "ada", "1 of 2 approvals; ada approved; bob can approve"),
            (1, "ada bob", &["ada bob"], "ada bob", "met"),
            (1, "ada bob", &["ada bot"], "ada", "0 of 1 approval; bob can approve"),
            (1, "ada bob", &["bot"], "", "0 of 1 approval; ada or bob can approve"),
            (2, "ada bob eve", &["ada bob eve", "?"], "ada bob eve", "met"),
            (1, "ada", &["ada"], "ada", "0 of 1 approval; too few people other than the authors may approve"),
        ] {
            let tally = rule(count, members, contributions).tally(&confirmed(by));
            let found = if tally.is_met() {
                "met".to_owned()
            } else {
                tally.to_string().replace("the rule db has ", "")
            };
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn ignored_confirmation_does_not_count_under_relaxed_rule() {
        let ignored = confirmed("eve").after(&[Change::Bind(vec![rule(1, "bob", &["ada"])])]).unwrap();

        let tally = rule(1, "bob eve", &["ada"]).tally(&ignored);

        assert_eq!((tally.is_met(), tally.remaining), (false, vec!["bob".to_owned(), "eve".to_owned()]));
    }
}

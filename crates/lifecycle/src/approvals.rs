//! Who has confirmed a plan, and whether that meets the approval rules (docs/guides/approvals-and-freezes.md).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

/// The most names in a message.
const MAX_NAMED: usize = 10;

/// What users have decided about a plan. It is stored with the plan, so it never covers another one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Approvals {
    /// `None` unless a rule covered the workspace when the plan ended.
    pub authors: Option<Authors>,
    /// At most one for each principal, oldest first.
    pub confirmations: Vec<Confirmation>,
    /// The names of the freezes that are overridden, each with the user who did so.
    pub overridden: BTreeMap<String, String>,
    /// Whether a freeze has kept the plan from being applied.
    pub was_frozen: bool,
}

/// The people who cannot approve a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Authors {
    /// Their user names.
    pub users: BTreeSet<String>,
    /// Why any other user may be an author.
    pub unknown: Option<String>,
}

/// A principal's confirmation of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Confirmation {
    /// The principal's name.
    pub by: String,
    /// Whether it was given for an earlier, matching plan.
    #[serde(default)]
    pub is_carried: bool,
}

impl Approvals {
    /// Whether nothing is recorded.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Records a confirmation, in place of that principal's earlier one.
    pub fn confirm(&mut self, by: &str) {
        self.confirmations.retain(|one| one.by != by);
        self.confirmations.push(Confirmation { by: by.to_owned(), is_carried: false });
    }

    /// Removes a principal's confirmation and overrides, and returns whether the confirmation existed.
    pub fn withdraw(&mut self, by: &str) -> bool {
        self.overridden.retain(|_, user| user != by);
        self.confirmations.extract_if(.., |one| one.by == by).count() > 0
    }

    /// Takes over the confirmations and authors of an earlier, matching plan.
    pub fn carry_over(&mut self, earlier: &Self) {
        let carried = |one: &Confirmation| Confirmation { is_carried: true, ..one.clone() };
        self.confirmations = earlier.confirmations.iter().map(carried).collect();
        if let (Some(own), Some(others)) = (&mut self.authors, &earlier.authors) {
            own.users.extend(others.users.iter().cloned());
        }
    }
}

/// A rule that matches a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Requirement {
    rule: String,
    count: usize,
    unknown_author: Option<String>,
    approvers: BTreeSet<String>,
}

impl Requirement {
    /// `members` are the people of the rule's teams who may apply in the workspace.
    pub fn new(rule: &str, count: usize, members: BTreeSet<String>, authors: &Authors) -> Self {
        Self {
            rule: rule.to_owned(),
            // The unknown author may be one of the approvers.
            count: count + usize::from(authors.unknown.is_some()),
            unknown_author: authors.unknown.clone(),
            approvers: &members - &authors.users,
        }
    }

    /// Counts the approvals.
    pub fn tally(&self, approvals: &Approvals) -> Tally {
        let has_confirmed = |user: &String| approvals.confirmations.iter().any(|one| one.by == *user);
        let (approved, remaining) = self.approvers.iter().cloned().partition(has_confirmed);
        let (rule, unknown_author) = (self.rule.clone(), self.unknown_author.clone());
        Tally { rule, required: self.count, unknown_author, approved, remaining }
    }
}

/// The state of one rule for one plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tally {
    /// The rule's name.
    pub rule: String,
    /// The number of approvals that it needs.
    pub required: usize,
    /// Why that includes one more, for an unknown author.
    pub unknown_author: Option<String>,
    /// The users whose approvals count.
    pub approved: Vec<String>,
    /// The users who still can approve.
    pub remaining: Vec<String>,
}

impl Tally {
    /// Whether the rule is met.
    pub const fn is_met(&self) -> bool {
        self.approved.len() >= self.required
    }
}

fn named(users: &[String], conjunction: &str) -> String {
    let others = users.len().checked_sub(MAX_NAMED).filter(|count| *count > 0);
    let names = users.iter().take(MAX_NAMED).cloned().chain(others.map(|count| text::count(count, "other")));
    text::listed(&names.collect::<Vec<_>>(), conjunction)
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
        if approved.len() + remaining.len() < *required {
            f.write_str("; too few people other than the authors may approve")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn users(names: &str) -> BTreeSet<String> {
        names.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn each_member_other_than_an_author_counts_once() {
        let mut approvals = Approvals::default();
        ["author", "outsider", "bob", "bob"].iter().for_each(|user| approvals.confirm(user));
        let tally = |count, has_unknown: bool, approvals: &Approvals| {
            let authors =
                Authors { users: users("author"), unknown: has_unknown.then(|| "of a push".to_owned()) };
            Requirement::new("db", count, users("author bob eve"), &authors).tally(approvals)
        };
        assert!(tally(1, false, &approvals).is_met());
        assert_eq!(
            tally(2, true, &approvals).to_string(),
            "the rule db has 1 of 3 approvals (one more than usual, because of a push); bob approved; eve can approve; too few \
             people other than the authors may approve"
        );
        approvals.overridden.insert("weekend".to_owned(), "bob".to_owned());
        assert!(
            approvals.withdraw("bob")
                && !tally(1, false, &approvals).is_met()
                && approvals.overridden.is_empty()
        );
    }
}

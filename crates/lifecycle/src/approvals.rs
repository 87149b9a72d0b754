//! What users have decided about a plan (docs/guides/approvals-and-freezes.md). These types are stored as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::confirmation::Reason;
use crate::requirement::Author;
pub use crate::requirement::{Authors, Contributions, Requirement, Tally};
use crate::reviews::{Reviews, Withdrawals};

/// What users have decided about a plan. It is stored with the plan, so it never covers another one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Approvals {
    /// `None` unless a rule has covered the workspace.
    pub authors: Option<Contributions>,
    /// The authors according to git and the daemon, if `authors` may lack some. Nothing verifies git's names, so no rule reads them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credited: Option<Authors>,
    /// At most one for each principal, oldest first.
    pub confirmations: Vec<Confirmation>,
    /// The reviews of its pull requests. One can count as an approval, but is no confirmation.
    #[serde(skip_serializing_if = "Reviews::is_empty")]
    pub reviews: Reviews,
    /// The reviews that were withdrawn from this plan.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub withdrawn_reviews: Withdrawals,
    /// The names of the freezes that are overridden, each with the user who did so.
    pub overridden: BTreeMap<String, String>,
    /// The same for rules.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub overridden_rules: BTreeMap<String, String>,
    /// Whether a freeze has kept the plan from being applied.
    pub was_frozen: bool,
    /// The freezes that have held this plan or one that it replaces, with their [terms](crate::controls::Controls::freeze_terms).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub frozen_by: BTreeMap<String, String>,
    /// The user who lets the apply start without a fetch of the repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fetch_overridden_by: Option<String>,
    /// Whether a rule has kept the plan from being auto-applied.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_unapproved: bool,
    /// Why the daemon has ended the plan, if it is to be repeated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeated_because: Option<String>,
}

/// A principal's confirmation of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Confirmation {
    /// The principal's name.
    pub by: String,
    /// Whether it was given for an earlier, matching plan.
    pub is_carried: bool,
    /// The [keys](Reason::key) of the plan's warnings. Earlier releases did not record them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen: Option<BTreeSet<String>>,
    /// The rules that have matched the plan, and whether the confirmation counted as an approval under each.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub rules: BTreeMap<String, bool>,
}

impl Confirmation {
    /// Whether rules have matched the plan, and none of them has counted it.
    pub fn is_uncounted(&self) -> bool {
        !self.rules.is_empty() && !self.rules.values().any(|counted| *counted)
    }

    /// Whether the plan had this warning when it was confirmed.
    pub fn covers(&self, warning: &Reason) -> bool {
        match &self.seen {
            Some(seen) => seen.contains(&warning.key()),
            None if matches!(warning, Reason::Paused { .. }) => false,
            None => !self.is_carried && !warning.is_new_input(),
        }
    }
}

/// A change of [`Approvals`]. The store makes all changes of one action in one transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Records a confirmation, in place of that principal's earlier one.
    Confirm(Confirmation),
    /// Fails unless this principal's confirmation is still recorded.
    Require(String),
    /// Fails unless exactly these principals have confirmed, in this order.
    Follow(Vec<String>),
    /// Removes this principal's confirmation, review and overrides. Fails without a confirmation or a review.
    Withdraw(String),
    /// Records that a user has overridden freezes and rules.
    Override {
        /// The user.
        by: String,
        /// The names of the freezes.
        freezes: Vec<String>,
        /// The names of the rules.
        rules: Vec<String>,
    },
    /// Records how each confirmation counts under the rules that it has not met before.
    Bind(Vec<Requirement>),
    /// Records that a rule keeps the plan from being auto-applied.
    Unapproved,
    /// Records that these freezes hold the plan, with their terms.
    Frozen(BTreeMap<String, String>),
    /// Records that this user lets the apply start without a fetch of the repository.
    OverrideFetch(String),
    /// Replaces the authors.
    Authors(Contributions),
    /// Replaces the reviews.
    Reviews(Reviews),
    /// Asks for the plan to be repeated, for this reason.
    Repeat(String),
}

impl Approvals {
    /// Whether nothing is recorded.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether this principal has a confirmation.
    pub fn is_confirmed_by(&self, by: &str) -> bool {
        self.confirmations.iter().any(|one| one.by == by)
    }

    /// Whether this principal has a confirmation or an approving review.
    pub fn can_be_withdrawn_by(&self, by: &str) -> bool {
        self.is_confirmed_by(by) || !self.reviews.approvals_by(by).is_subset(&self.withdrawn_reviews)
    }

    /// Returns the record after these changes, or `None` if one of them fails.
    pub fn after(&self, changes: &[Change]) -> Option<Self> {
        let mut all = self.clone();
        for change in changes.iter().cloned() {
            match change {
                Change::Require(by) if !all.is_confirmed_by(&by) => return None,
                Change::Withdraw(by) if !all.can_be_withdrawn_by(&by) => return None,
                Change::Follow(earlier) if !all.confirmations.iter().map(|one| &one.by).eq(&earlier) => {
                    return None;
                }
                Change::Require(_) | Change::Follow(_) => {}
                Change::Withdraw(by) => {
                    all.forget(&by);
                }
                Change::Confirm(new) => {
                    all.confirmations.retain(|one| one.by != new.by);
                    all.confirmations.push(new);
                }
                Change::Override { by, freezes, rules } => {
                    all.overridden.extend(freezes.into_iter().map(|name| (name, by.clone())));
                    all.overridden_rules.extend(rules.into_iter().map(|name| (name, by.clone())));
                }
                Change::Bind(requirements) => {
                    for one in &mut all.confirmations {
                        for rule in &requirements {
                            one.rules.entry(rule.name().to_owned()).or_insert(rule.accepts(&one.by));
                        }
                    }
                }
                Change::Unapproved => all.was_unapproved = true,
                Change::Frozen(freezes) => {
                    all.was_frozen = true;
                    all.frozen_by.extend(freezes);
                }
                Change::OverrideFetch(by) => all.fetch_overridden_by = Some(by),
                Change::Authors(authors) => all.authors = Some(authors),
                Change::Reviews(reviews) => all.reviews = reviews,
                Change::Repeat(cause) => all.repeated_because = Some(cause),
            }
        }
        Some(all)
    }

    /// Removes a principal's confirmation, review and overrides. Returns whether there were any.
    pub fn forget(&mut self, by: &str) -> bool {
        let before = self.clone();
        self.confirmations.retain(|one| one.by != by);
        self.withdrawn_reviews.extend(self.reviews.approvals_by(by));
        self.overridden.retain(|_, user| user != by);
        self.overridden_rules.retain(|_, user| user != by);
        self.fetch_overridden_by.take_if(|user| user == by);
        *self != before
    }

    /// Replaces a user's name wherever it occurs.
    pub fn relabel(&mut self, name: &str, label: &str) {
        let overrides = self.overridden.values_mut().chain(self.overridden_rules.values_mut());
        let all = self.confirmations.iter_mut().map(|one| &mut one.by).chain(overrides);
        let all = all.chain(self.reviews.all.iter_mut().flat_map(|one| &mut one.user));
        all.chain(&mut self.fetch_overridden_by).filter(|by| *by == name).for_each(|by| label.clone_into(by));
        let authors = self.authors.iter_mut().flat_map(|authors| &mut authors.all).map(|one| &mut one.users);
        let credited = self.credited.iter_mut().map(|one| &mut one.users);
        for users in authors.chain(credited).chain([&mut self.reviews.counted]) {
            if users.remove(name) {
                users.insert(label.to_owned());
            }
        }
        let withdrawn = Vec::from_iter(self.withdrawn_reviews.extract_if(.., |(by, _)| by == name));
        self.withdrawn_reviews.extend(withdrawn.into_iter().map(|(_, number)| (label.to_owned(), number)));
    }

    /// Records how the confirmations count as the apply starts. An approver may since have left a team, or turned out to be an author.
    pub fn settle(&mut self, requirements: &[Requirement]) {
        for one in &mut self.confirmations {
            for rule in requirements {
                *one.rules.entry(rule.name().to_owned()).or_insert(true) &= rule.accepts(&one.by);
            }
        }
    }

    /// Takes over the confirmations of an earlier, matching plan.
    pub fn carry_over(&mut self, earlier: &Self) {
        let carried = |one: &Confirmation| Confirmation { is_carried: true, ..one.clone() };
        self.confirmations = earlier.confirmations.iter().map(carried).collect();
    }

    /// Whether each author has an approval under this rule from someone else.
    pub(crate) fn is_independent_under(&self, rule: &str) -> bool {
        let counted = || self.confirmations.iter().filter(|one| one.rules.get(rule) == Some(&true));
        self.authors.as_ref().is_some_and(|authors| {
            Author::among(&authors.all)
                .iter()
                .all(|author| counted().filter(|one| !author.is(&one.by)).count() > author.extra())
        })
    }
}

impl Requirement {
    /// Counts the approvals. A confirmation that the rule once ignored never counts.
    pub fn tally(&self, approvals: &Approvals) -> Tally {
        let counting =
            approvals.confirmations.iter().filter(|one| one.rules.get(self.name()) != Some(&false));
        let reviews = approvals.reviews.all.iter().filter(|_| self.takes_reviews());
        let reviewers = reviews.filter_map(|one| one.counts_for(self, &approvals.withdrawn_reviews).ok());
        let overridden_by = approvals.overridden_rules.get(self.name()).cloned();
        self.count(counting.map(|one| &one.by).chain(reviewers), overridden_by)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn approver_who_turns_out_to_be_an_author_has_not_counted() {
        let members = BTreeSet::from(["ada".to_owned(), "bob".to_owned()]);
        let rule = |author| vec![Requirement::new("db", 1, members.clone(), &[author])];
        let confirm = |by: &str| Change::Confirm(Confirmation { by: by.into(), ..Confirmation::default() });
        let changes = [confirm("ada"), confirm("bob"), Change::Bind(rule(Authors::unknown("it failed")))];
        let mut approvals = Approvals::default().after(&changes).unwrap();
        assert!(!approvals.confirmations.iter().any(Confirmation::is_uncounted));

        approvals.settle(&rule(Authors::user("ada")));

        assert_eq!(
            Vec::from_iter(approvals.confirmations.iter().map(Confirmation::is_uncounted)),
            [true, false]
        );
    }

    #[test]
    fn withdrawal_removes_overrides_and_needs_a_confirmation() {
        let bob = || "bob".to_owned();
        let confirm = Change::Confirm(Confirmation { by: bob(), ..Confirmation::default() });
        let overrides =
            Change::Override { by: bob(), freezes: vec!["weekend".into()], rules: vec!["db".into()] };
        let confirmed = Approvals::default().after(&[confirm, overrides]).unwrap();

        let withdrawn = confirmed.after(&[Change::Withdraw(bob())]).unwrap();

        assert!(withdrawn.is_empty());
        assert_eq!(
            [Change::Withdraw(bob()), Change::Require(bob())].map(|one| withdrawn.after(&[one])),
            [None, None]
        );
    }
}

//! The reviews of the pull requests that a plan puts into effect (docs/reference/approvals.md, "Reviews on the forge"). These
//! types are stored as JSON.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::evidence::AppliedReview;
use crate::requirement::Requirement;

/// What the forge said about a plan's pull requests when it was last asked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Reviews {
    /// One for each account.
    pub all: Vec<Review>,
    /// Whether the forge has answered.
    pub reading: Reading,
    /// The users whose reviews counted when the apply was launched.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub counted: BTreeSet<String>,
}

/// The result of the last attempt to read the reviews.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reading {
    /// No pull request is known to have led to the plan.
    #[default]
    NoPullRequest,
    /// The forge did not answer, so no review counts.
    Failed,
    /// The forge has listed them.
    Complete,
}

/// An account's last word on the pull requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Review {
    /// The account's name on the forge.
    pub login: String,
    /// The user that the account is linked to.
    pub user: Option<String>,
    /// The pull requests that the account has reviewed.
    pub numbers: BTreeSet<u64>,
    /// What it says.
    pub verdict: Verdict,
    /// What it is worth.
    pub worth: Worth,
}

/// What a review says.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// It approves.
    Approved,
    /// It asks for changes.
    ChangesRequested,
    /// It was dismissed.
    Dismissed,
}

/// What a review is worth by the facts of its own time. [`Review::counts_for`] adds the present ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Worth {
    /// No rule of the workspace takes reviews.
    Unjudged,
    /// It counts for no rule.
    Void(Flaw),
    /// It approves this plan, and its user could approve under these rules when they gave it.
    Approval(BTreeSet<String>),
}

/// Why a review does not count. The messages follow "because", and may be published.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Flaw {
    #[error("it requests changes")]
    ChangesRequested,
    #[error("it was dismissed")]
    Dismissed,
    #[error("the account is not linked to exactly one user")]
    Unlinked,
    #[error("the forge does not say when it was given")]
    Undated,
    #[error("it is of an earlier commit")]
    OlderHead,
    #[error("it was given after the merge")]
    AfterMerge,
    #[error("it was given before the plan was posted")]
    BeforePlan,
    #[error("the reviewer could not approve in Signalbox at the time")]
    NoApproverThen,
    #[error("the reviewer's access was revoked after the plan was made")]
    Distrusted,
    #[error("the plan after the merge is not the one that was shown at the time")]
    OtherPlan,
    #[error("the plan also contains a pull request that the reviewer did not approve")]
    OtherPullRequest,
    #[error("it was withdrawn in Signalbox")]
    Withdrawn,
    #[error("the reviewer is an author of the plan")]
    Author,
    #[error("the reviewer may no longer approve")]
    NoApprover,
    #[error("the plan has a warning")]
    Warning,
}

/// Reviews that their users have withdrawn in Signalbox, by user and pull request.
pub type Withdrawals = BTreeSet<(String, u64)>;

impl Reviews {
    /// Whether nothing is recorded.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The record after a failure to read them again. The reviewers are still named.
    pub fn unread(&self) -> Self {
        let all = self.all.iter().map(|one| Review { worth: Worth::Unjudged, ..one.clone() });
        Self { all: all.collect(), reading: Reading::Failed, counted: BTreeSet::new() }
    }

    /// What a withdrawal by this user would cover.
    pub(crate) fn approvals_by(&self, user: &str) -> Withdrawals {
        let own = self.all.iter().filter(|one| one.user.as_deref() == Some(user));
        let own = own.filter(|one| one.verdict == Verdict::Approved);
        own.flat_map(|one| &one.numbers).map(|number| (user.to_owned(), *number)).collect()
    }
}

impl Review {
    /// The user's name, or else the account's.
    pub fn name(&self) -> &str {
        self.user.as_ref().unwrap_or(&self.login)
    }

    /// Its form for readers.
    pub fn described(&self) -> AppliedReview {
        let verdict = match self.verdict {
            Verdict::Approved => "approved",
            Verdict::ChangesRequested => "requested changes",
            Verdict::Dismissed => "dismissed",
        };
        let void_because = match self.worth {
            Worth::Void(flaw) if self.verdict == Verdict::Approved => Some(flaw.to_string()),
            _ => None,
        };
        AppliedReview {
            login: self.login.clone(),
            user: self.user.clone(),
            verdict: verdict.to_owned(),
            void_because,
        }
    }

    /// The user whose approval this is under a rule that takes reviews, in a plan without warnings.
    ///
    /// # Errors
    /// Why it is none.
    pub fn counts_for(&self, rule: &Requirement, withdrawn: &Withdrawals) -> Result<&String, Flaw> {
        let rules = match &self.worth {
            Worth::Unjudged => return Err(Flaw::NoApproverThen),
            Worth::Void(flaw) => return Err(*flaw),
            Worth::Approval(rules) => rules,
        };
        match self.user.as_ref().ok_or(Flaw::Unlinked)? {
            user if self.numbers.iter().any(|number| withdrawn.contains(&(user.clone(), *number))) => {
                Err(Flaw::Withdrawn)
            }
            user if rule.has_author(user) => Err(Flaw::Author),
            _ if !rules.contains(rule.name()) => Err(Flaw::NoApproverThen),
            user if !rule.accepts(user) => Err(Flaw::NoApprover),
            user => Ok(user),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::approvals::{Approvals, Authors, Change};
    use crate::confirmation::Reason;
    use crate::controls::Controls;

    fn approved_by_bob() -> Approvals {
        let review = Review {
            login: "bob-k".to_owned(),
            user: Some("bob".to_owned()),
            numbers: [5].into(),
            verdict: Verdict::Approved,
            worth: Worth::Approval(["prod".to_owned()].into()),
        };
        let reviews = Reviews { all: vec![review], reading: Reading::Complete, ..Reviews::default() };
        Approvals { reviews, ..Approvals::default() }
    }

    fn rule(name: &str, members: &[&str], authors: &[&str]) -> Requirement {
        let members = members.iter().map(|name| (*name).to_owned()).collect();
        Requirement::new(name, 1, members, &Vec::from_iter(authors.iter().map(|name| Authors::user(name))))
    }

    fn judged(rule: Requirement, warnings: Vec<Reason>, approvals: &Approvals) -> Vec<Result<(), Flaw>> {
        let controls = Controls { requirements: vec![rule], warnings, ..Controls::default() };
        let judged = Vec::from_iter(controls.reviews(approvals).map(|(_, counts)| counts));
        assert_eq!(controls.unmet(approvals).count() == 0, judged == [Ok(())]);
        judged
    }

    #[test]
    fn review_counts_only_for_a_present_approver_under_a_rule_that_takes_reviews() {
        let prod = || rule("prod", &["ada", "bob"], &["ada"]);
        for (rule, warnings, expected) in [
            (prod().taking_reviews(true), vec![], Some(Ok(()))),
            (prod(), vec![], None),
            (prod().taking_reviews(true), vec![Reason::FirstPlan], Some(Err(Flaw::Warning))),
            (rule("new", &["bob"], &["ada"]).taking_reviews(true), vec![], Some(Err(Flaw::NoApproverThen))),
            (rule("prod", &["cy"], &["ada"]).taking_reviews(true), vec![], Some(Err(Flaw::NoApprover))),
            (rule("prod", &["bob"], &["ada", "bob"]).taking_reviews(true), vec![], Some(Err(Flaw::Author))),
        ] {
            assert_eq!(judged(rule, warnings, &approved_by_bob()), Vec::from_iter(expected));
        }
    }

    #[test]
    fn withdrawal_outlasts_a_new_reading() {
        let changes = [Change::Withdraw("bob".to_owned()), Change::Reviews(approved_by_bob().reviews)];
        let withdrawn = approved_by_bob().after(&changes).unwrap();

        let rule = rule("prod", &["bob"], &["ada"]).taking_reviews(true);

        assert_eq!(judged(rule, vec![], &withdrawn), [Err(Flaw::Withdrawn)]);
        assert_eq!(withdrawn.after(&changes[..1]), None);
    }
}

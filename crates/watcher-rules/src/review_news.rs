//! What a pull request's comment says about approvals.

use std::collections::BTreeMap;

use lifecycle::readiness::Readiness;
use lifecycle::reviews::{Flaw, Reading};
use serde::{Deserialize, Serialize};
use store::Run;

/// The most people in a sentence.
const MAX_NAMED: usize = 10;

/// The approvals that a rule will ask for after the merge.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Needed {
    /// The rule's name.
    pub rule: String,
    /// How many.
    pub count: usize,
    /// Who can give them, as a phrase. `None` if there are too few.
    pub people: Option<String>,
    /// Whether they can do that by approving the pull request.
    pub is_by_review: bool,
}

impl Needed {
    /// `reviewers` are those of the `approvers` whose reviews would count. Neither list has the pull request's author.
    pub fn new(rule: &str, count: usize, approvers: &[String], reviewers: &[String]) -> Self {
        let is_by_review = reviewers.len() >= count;
        let people = if is_by_review { reviewers } else { approvers };
        let people = (people.len() >= count).then(|| text::some_listed(people, MAX_NAMED, "or"));
        Self { rule: rule.to_owned(), count, people, is_by_review }
    }
}

/// How the reviews count for a run after the merge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReviewNews {
    /// The forge has not said what they are.
    Unread,
    /// Each reviewer's name, and why their review does not count.
    Judged(BTreeMap<String, Option<Flaw>>),
}

impl ReviewNews {
    /// `None` if reviews do not matter to the run. Once its apply has started, only those that counted do.
    pub(crate) fn of(run: &Run, readiness: Option<&Readiness>) -> Option<Self> {
        let approvals = run.approvals();
        let controls = readiness.map(|readiness| &readiness.controls).filter(|one| one.takes_reviews());
        let judged: BTreeMap<_, _> = match controls {
            Some(_) if approvals.reviews.reading == Reading::Failed => return Some(Self::Unread),
            Some(controls) => controls
                .reviews(approvals)
                .map(|(one, counts)| (one.name().to_owned(), counts.err()))
                .collect(),
            None => approvals.reviews.counted.iter().map(|user| (user.clone(), None)).collect(),
        };
        (!judged.is_empty()).then_some(Self::Judged(judged))
    }
}

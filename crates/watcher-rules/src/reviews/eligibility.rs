//! Since when each user could approve in a workspace by a review.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::id::WorkspaceId;
use serde::{Deserialize, Serialize};
use store::Tracked;

/// For each rule that takes reviews, the users who may approve, with the logins of their accounts.
pub type Approvers = BTreeMap<String, BTreeMap<String, String>>;

/// A workspace's approvers, as far as they have been that without a break.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Eligibility {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// By rule and user: the linked login, and when both were first seen.
    since: BTreeMap<String, BTreeMap<String, (String, Timestamp)>>,
}

impl Tracked for Eligibility {
    const KIND: &'static str = "review-eligibility";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.workspace.to_string()
    }
}

impl Eligibility {
    /// The record for the present approvers. New ones are added only once the time is known.
    pub fn of(
        workspace: WorkspaceId,
        approvers: Approvers,
        known: Option<&Self>,
        now: Option<Timestamp>,
    ) -> Self {
        let of_rule = |(rule, users): (String, BTreeMap<String, String>)| {
            let known = known.and_then(|known| known.since.get(&rule));
            let dated = users.into_iter().filter_map(|(user, login)| {
                let same = known.and_then(|known| known.get(&user)).filter(|(linked, _)| *linked == login);
                let since = same.map(|(_, since)| *since).or(now)?;
                Some((user, (login, since)))
            });
            (rule, dated.collect())
        };
        Self { workspace, since: approvers.into_iter().map(of_rule).collect() }
    }

    /// The rules under which the user could approve at this time, and ever since.
    pub fn rules_of(&self, user: &str, at: Timestamp) -> BTreeSet<String> {
        let all =
            self.since.iter().filter(|(_, users)| users.get(user).is_some_and(|(_, since)| *since < at));
        all.map(|(rule, _)| rule.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether Bob's review at second 25 counts, after he had these logins at seconds 10, 20 and 30.
    fn counts(logins: [Option<&str>; 3]) -> bool {
        let workspace = WorkspaceId::generate();
        let mut record = None;
        for (login, second) in logins.into_iter().zip([10, 20, 30]) {
            let users = login.map(|login| ("bob".to_owned(), login.to_owned())).into_iter().collect();
            let now = Timestamp::from_second(second).ok();
            record =
                Some(Eligibility::of(workspace, [("prod".to_owned(), users)].into(), record.as_ref(), now));
        }
        record.unwrap().rules_of("bob", Timestamp::from_second(25).unwrap()).contains("prod")
    }

    #[test]
    fn approver_must_have_been_one_with_the_same_account_ever_since() {
        let bob = Some("bob-k");
        assert!(counts([bob, bob, bob]));
        assert!(counts([None, bob, bob]));
        assert!(!counts([bob, None, bob]));
        assert!(!counts([bob, bob, None]));
        assert!(!counts([bob, bob, Some("other")]));
    }
}

//! The reviews of a pull request, in the same terms for all forges.

use std::collections::BTreeMap;

use jiff::Timestamp;

/// A review that approves or objects, or once did. One that only comments changes nothing, and is left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Review {
    /// The ID of the reviewer's account.
    pub account: i64,
    /// The login of that account.
    pub login: String,
    /// What it says.
    pub verdict: Verdict,
    /// The head that it is of, if the forge vouches for that.
    pub commit: Option<String>,
    /// When it was given, by the forge's clock. Never later than the true time.
    pub at: Option<Timestamp>,
}

/// What a review says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It approves.
    Approved,
    /// It asks for changes.
    ChangesRequested,
    /// It was dismissed.
    Dismissed,
}

/// Each account's last review. Of two with the same time, the later in the list is the last. So is an undated one.
pub(crate) fn latest(mut all: Vec<Review>) -> Vec<Review> {
    all.sort_by_key(|review| review.at.unwrap_or(Timestamp::MAX));
    BTreeMap::from_iter(all.into_iter().map(|review| (review.account, review))).into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_submitted_review_of_each_account_decides() {
        let review = |(account, second, verdict)| Review {
            account,
            login: String::new(),
            verdict,
            commit: None,
            at: Timestamp::from_second(second).ok(),
        };
        let all = [
            (1, 20, Verdict::ChangesRequested),
            (1, 10, Verdict::Approved),
            (2, 10, Verdict::Approved),
            (2, 10, Verdict::Dismissed),
        ];

        assert_eq!(latest(all.map(review).into()), [all[0], all[3]].map(review));
    }
}

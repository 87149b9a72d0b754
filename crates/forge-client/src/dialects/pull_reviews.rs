//! Reads the reviews of a pull request on GitHub and Gitea.

use jiff::Timestamp;
use serde::Deserialize;

use crate::client::{Client, Page};
use crate::documents::commit;
use crate::error::Error;
use crate::reviews::{Review, Verdict};

#[derive(Deserialize)]
struct Document {
    /// Missing for a deleted account, and on Gitea for a request to a team.
    user: Option<Account>,
    state: String,
    commit_id: Option<String>,
    /// On Gitea, when the reviewer began the review.
    submitted_at: Option<Timestamp>,
    /// Gitea keeps the state of a dismissed review.
    #[serde(default)]
    dismissed: bool,
    /// Gitea sets it when the changes or the target branch are no longer the reviewed ones.
    #[serde(default)]
    stale: bool,
}

#[derive(Deserialize)]
struct Account {
    id: i64,
    login: String,
}

impl Document {
    fn read(self) -> Option<Review> {
        let verdict = match (self.state.as_str(), self.dismissed) {
            ("APPROVED", false) => Verdict::Approved,
            ("CHANGES_REQUESTED" | "REQUEST_CHANGES", false) => Verdict::ChangesRequested,
            ("DISMISSED" | "APPROVED" | "REQUEST_CHANGES", _) => Verdict::Dismissed,
            _ => return None,
        };
        let Account { id, login } = self.user.filter(|account| account.id > 0)?;
        let commit = commit(self.commit_id).filter(|_| !self.stale);
        Some(Review { account: id, login, verdict, commit, at: self.submitted_at })
    }
}

pub(super) async fn of(
    client: &Client,
    number: u64,
    known: &[Page<Review>],
) -> Result<Vec<Page<Review>>, Error> {
    client.pages(&format!("/pulls/{number}/reviews?"), known, Document::read).await
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(fields: &Value) -> Option<(Verdict, bool)> {
        let mut document =
            json!({ "user": { "id": 2, "login": "bob" }, "state": "APPROVED", "commit_id": "a".repeat(40) });
        document.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let review = serde_json::from_value::<Document>(document).unwrap().read()?;
        Some((review.verdict, review.commit.is_some()))
    }

    #[test]
    fn states_of_both_forges_are_read() {
        for (fields, expected) in [
            (json!({}), Some((Verdict::Approved, true))),
            (json!({ "stale": true }), Some((Verdict::Approved, false))),
            (json!({ "commit_id": null }), Some((Verdict::Approved, false))),
            (json!({ "dismissed": true }), Some((Verdict::Dismissed, true))),
            (json!({ "state": "DISMISSED" }), Some((Verdict::Dismissed, true))),
            (json!({ "state": "CHANGES_REQUESTED" }), Some((Verdict::ChangesRequested, true))),
            (json!({ "state": "REQUEST_CHANGES" }), Some((Verdict::ChangesRequested, true))),
            (json!({ "state": "COMMENTED" }), None),
            (json!({ "state": "COMMENT", "dismissed": true }), None),
            (json!({ "state": "PENDING" }), None),
            (json!({ "state": "REQUEST_REVIEW" }), None),
            (json!({ "user": null }), None),
            (json!({ "user": { "id": -1, "login": "Ghost" } }), None),
        ] {
            assert_eq!(read(&fields), expected, "{fields}");
        }
    }
}

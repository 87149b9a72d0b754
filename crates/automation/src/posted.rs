//! What has been sent to a forge.

use serde::{Deserialize, Serialize};
use store::{Digest, Tracked};
use vcs::Outcome;

/// A commit status that the forge has, or may have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostedStatus {
    /// The full hash.
    pub commit: String,
    /// The name of the check.
    pub context: String,
    /// The branch or tag that the commit is on.
    pub reference: String,
    /// The page that it links to.
    pub url: String,
    /// `None` while the forge has not confirmed the last request.
    pub outcome: Option<Outcome>,
}

impl Tracked for PostedStatus {
    const KIND: &'static str = "status";

    fn name(&self) -> String {
        format!("{} {}", self.commit, self.context)
    }
}

/// The comment on a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostedComment {
    /// The pull request's number.
    pub number: u64,
    /// Random, so that nobody can plant a comment that would be mistaken for this one.
    pub nonce: String,
    /// The forge's ID, once it is known.
    pub id: Option<u64>,
    /// Of the record that the forge's copy was rendered from.
    pub digest: Option<Digest>,
}

impl Tracked for PostedComment {
    const KIND: &'static str = "comment";

    fn name(&self) -> String {
        self.number.to_string()
    }
}

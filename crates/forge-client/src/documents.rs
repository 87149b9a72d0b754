//! What Signalbox reads from a forge and writes to it, in the same terms for all forges.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use vcs_types::{Outcome, Pipeline};

/// A pull request with this many commits has unknown contributors. GitHub lists no more.
pub(crate) const MAX_COMMITS: usize = 250;
/// GitHub's limit.
const MAX_DESCRIPTION_CHARS: usize = 140;

/// A kind of write, for which a forge grants a permission of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writing {
    /// Commit statuses.
    Statuses,
    /// Comments. With the number of any pull request.
    Comments(u64),
}

/// A pull request or merge request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequest {
    /// The number in the repository.
    pub number: u64,
    /// The title.
    pub title: String,
    /// The user who opened the pull request.
    pub author: String,
    /// The head commit, in hexadecimal digits.
    pub head: String,
    /// The source branch.
    pub head_branch: String,
    /// The target branch. For a pull request in a GitHub stack, that of the whole stack.
    pub base: String,
    /// Whether the forge reports that the source branch is in the same repository. Not sufficient on its own for trust.
    pub same_repository: bool,
    /// Whether the pull request is a draft.
    pub draft: bool,
    /// The pull request's state.
    pub state: PullRequestState,
}

/// The state of a pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullRequestState {
    /// Open.
    Open,
    /// Closed without merging.
    Closed,
    /// Merged.
    Merged {
        /// The resulting commit, if the forge has recorded it yet.
        commit: Option<String>,
        /// The merge time, by the forge's clock. GitHub and Gitea round down to seconds.
        at: Option<jiff::Timestamp>,
    },
}

/// A comment on a pull request, with its current text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    /// Its ID in the repository.
    pub id: u64,
    /// Its ID in the forge's GraphQL API, if there is one.
    pub node: String,
    /// The pull request's number.
    pub number: u64,
    /// The ID of its author's account, unless that was deleted.
    pub account: Option<i64>,
    /// The login of that account.
    pub login: String,
    /// Whether the forge says that an app or an import wrote it in the author's name.
    pub is_by_proxy: bool,
    /// The text.
    pub body: String,
    /// When it was written, by the forge's clock.
    pub created_at: jiff::Timestamp,
    /// When it last changed. On GitLab, a reaction or a reply changes it too.
    pub updated_at: jiff::Timestamp,
}

/// Those who opened a merged pull request, or committed to it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contributors {
    /// The IDs of their accounts.
    pub accounts: BTreeSet<i64>,
    /// Whether the forge does not identify all of them.
    pub has_unknown: bool,
    /// The merge commits, whose makers are not among `accounts` unless they did something else too.
    pub merges: Vec<MergeCommit>,
}

/// A commit of a pull request that has two parents, such as the one that "Update branch" adds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergeCommit {
    /// Its hash.
    pub sha: String,
    /// The hashes of its parents.
    pub parents: [String; 2],
    /// Its author and committer.
    pub made_by: Contributors,
}

impl Contributors {
    /// Adds the accounts of `other`.
    pub fn extend(&mut self, other: Self) {
        self.accounts.extend(other.accounts);
        self.has_unknown |= other.has_unknown;
    }

    /// Adds an account. Forges give deleted accounts no ID, or a negative one.
    pub(crate) fn add(&mut self, id: Option<i64>) {
        let id = id.filter(|id| *id > 0);
        self.has_unknown |= id.is_none();
        self.accounts.extend(id);
    }
}

/// A connection's access to a repository, as reported by the forge.
#[derive(Debug, Default)]
pub struct Permissions {
    /// Whether the user's role can set statuses; `None` if unknown.
    pub can_report: Option<bool>,
    /// A protected branch on which the user cannot set statuses.
    pub refused_branch: Option<String>,
    /// Why this version of the forge is not supported.
    pub unsupported: Option<String>,
    /// Whether the repository was reached through a redirect.
    pub is_renamed: bool,
    /// When the token expires, if the forge reports that.
    pub expires_at: Option<jiff::Timestamp>,
}

/// The newest pipelines of a repository. Those in forks are not listed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecentPipelines {
    /// The pipelines that CI has started.
    pub started: Vec<Pipeline>,
    /// The highest ID of any pipeline.
    pub newest: u64,
    /// Pipelines with a lower ID than this are not listed.
    pub oldest: u64,
}

/// A commit status.
#[derive(Debug, Clone, Copy)]
pub struct Status<'a> {
    /// The commit.
    pub commit: &'a str,
    /// The commit's branch or tag, which GitLab uses to choose the pipeline.
    pub reference: &'a str,
    /// On GitLab, a pipeline that overrides `commit` and `reference`.
    pub pipeline: Option<&'a Pipeline>,
    /// The name of the check.
    pub context: &'a str,
    /// The state and description.
    pub outcome: &'a Outcome,
    /// The status's target URL.
    pub url: &'a str,
}

impl Status<'_> {
    /// The fields that all forges name alike.
    pub(crate) fn body(&self, state: &str) -> Value {
        let description: String = self.outcome.description.chars().take(MAX_DESCRIPTION_CHARS).collect();
        json!({ "state": state, "description": description, "target_url": self.url })
    }
}

/// A full object name, which is safe as an argument of git and in a URL.
pub(crate) fn commit(text: Option<String>) -> Option<String> {
    text.filter(|text| {
        matches!(text.len(), 40 | 64) && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
    })
}

//! Reads merge requests and their merge commits.

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;

use crate::client::{Client, encoded};
use crate::documents::{PullRequest, PullRequestState, commit};
use crate::error::Error;

/// How many commits of the target branch are searched for a rebased merge request.
const MAX_CANDIDATES: usize = 20;
/// The allowed clock skew between a forge's servers.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_secs(30);

#[derive(Deserialize)]
pub(super) struct MergeRequest {
    iid: u64,
    title: String,
    state: String,
    draft: Option<bool>,
    sha: Option<String>,
    merged_at: Option<String>,
    merge_commit_sha: Option<String>,
    squash_commit_sha: Option<String>,
    author: Option<Username>,
    source_branch: String,
    target_branch: String,
    source_project_id: Option<i64>,
    target_project_id: i64,
}

#[derive(Deserialize)]
struct Username {
    username: String,
}

impl MergeRequest {
    pub(super) fn read(self) -> Option<PullRequest> {
        Some(PullRequest {
            number: self.iid,
            title: self.title,
            author: self.author.map(|author| author.username).unwrap_or_default(),
            head: commit(self.sha)?,
            head_branch: self.source_branch,
            base: self.target_branch,
            same_repository: self.source_project_id == Some(self.target_project_id),
            draft: self.draft.unwrap_or(false),
            state: match self.state.as_str() {
                // A merge request is locked while it is being merged.
                "opened" | "locked" => PullRequestState::Open,
                "merged" => PullRequestState::Merged {
                    commit: commit(self.merge_commit_sha.or(self.squash_commit_sha)),
                    at: self.merged_at.and_then(|at| at.parse().ok()),
                },
                _ => PullRequestState::Closed,
            },
        })
    }
}

#[derive(Clone, Deserialize)]
pub(super) struct Account {
    pub(super) id: Option<i64>,
}

/// A merge request that contains a commit.
#[derive(Clone, Deserialize)]
pub(super) struct Related {
    /// The ID across all projects.
    pub(super) id: Option<u64>,
    iid: u64,
    state: Option<String>,
    merged_at: Option<String>,
    pub(super) author: Option<Account>,
}

impl Related {
    pub(super) fn is_merged(&self) -> bool {
        self.merged_at.is_some() || self.state.as_deref() == Some("merged")
    }
}

pub(super) async fn related(client: &Client, commit: &str) -> Result<Vec<Related>, Error> {
    client.list(&format!("/repository/commits/{commit}/merge_requests?")).await
}

/// GitLab may rebase before a fast-forward. Only the new commit then refers to the merge request.
pub(super) async fn commit_of_fast_forward(
    client: &Client,
    merged: &PullRequest,
    at: Option<Timestamp>,
) -> Result<Option<String>, Error> {
    #[derive(Deserialize)]
    struct Candidate {
        id: Option<String>,
    }
    let until = at.and_then(|at| at.checked_add(CLOCK_SKEW).ok());
    let path = format!(
        "/repository/commits?ref_name={}&per_page={MAX_CANDIDATES}{}",
        encoded(&merged.base),
        until.map(|until| format!("&until={until:.0}")).unwrap_or_default()
    );
    let candidates: Vec<String> =
        client.get::<Vec<Candidate>>(&path).await?.into_iter().filter_map(|one| commit(one.id)).collect();
    if candidates.contains(&merged.head) {
        return Ok(Some(merged.head.clone()));
    }
    for candidate in candidates {
        if related(client, &candidate).await?.iter().any(|one| one.iid == merged.number) {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

//! Reads merge requests, their merge commits and their contributors.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;

use crate::client::{Client, encoded};
use crate::documents::{Contributors, MAX_COMMITS, PullRequest, PullRequestState, commit};
use crate::error::{Error, or_absent};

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
struct Related {
    iid: u64,
    state: Option<String>,
    merged_at: Option<String>,
    author: Option<Account>,
}

async fn related(client: &Client, commit: &str) -> Result<Vec<Related>, Error> {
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

pub(super) async fn contributors(client: &Client, commit: &str) -> Result<Option<Contributors>, Error> {
    #[derive(Clone, Deserialize)]
    struct Commit {
        author_email: Option<String>,
        committer_email: Option<String>,
    }
    let related = or_absent(related(client, commit).await)?;
    let mut found: Option<Contributors> = None;
    for Related { iid, author, .. } in
        related.into_iter().filter(|one| one.merged_at.is_some() || one.state.as_deref() == Some("merged"))
    {
        let all = found.get_or_insert_default();
        all.add(author.and_then(|account| account.id));
        // Commits name no accounts. A single address is taken to be that of the merge request's author.
        let commits: Vec<Commit> = client.list(&format!("/merge_requests/{iid}/commits?")).await?;
        all.has_unknown |= commits.len() >= MAX_COMMITS;
        let addresses = commits.iter().flat_map(|one| [&one.author_email, &one.committer_email]);
        all.has_unknown |= BTreeSet::from_iter(addresses).len() > 1;
    }
    Ok(found)
}

//! Pull requests, and the documents in which each forge describes them.

use serde::Deserialize;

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
    /// The target branch.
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

/// A full object name, which is safe as an argument of git and in a URL.
pub(crate) fn commit(text: Option<String>) -> Option<String> {
    text.filter(|text| {
        matches!(text.len(), 40 | 64) && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
    })
}

/// A pull request in the GitHub and Gitea APIs.
#[derive(Deserialize)]
pub(crate) struct Pull {
    number: u64,
    title: String,
    state: String,
    draft: Option<bool>,
    merged_at: Option<String>,
    merge_commit_sha: Option<String>,
    user: Option<Login>,
    head: Branch,
    base: Branch,
}

#[derive(Deserialize)]
struct Login {
    login: String,
}

#[derive(Deserialize)]
struct Branch {
    r#ref: String,
    sha: Option<String>,
    repo: Option<Repository>,
}

#[derive(Deserialize, PartialEq)]
struct Repository {
    id: i64,
}

impl Pull {
    pub(crate) fn read(self) -> Option<PullRequest> {
        Some(PullRequest {
            number: self.number,
            title: self.title,
            author: self.user.map(|user| user.login).unwrap_or_default(),
            head: commit(self.head.sha)?,
            head_branch: self.head.r#ref,
            base: self.base.r#ref,
            same_repository: self.head.repo.is_some() && self.head.repo == self.base.repo,
            draft: self.draft.unwrap_or(false),
            state: match (self.state.as_str(), self.merged_at) {
                ("open", _) => PullRequestState::Open,
                (_, Some(at)) => {
                    PullRequestState::Merged { commit: commit(self.merge_commit_sha), at: at.parse().ok() }
                }
                (_, None) => PullRequestState::Closed,
            },
        })
    }
}

/// A merge request in the GitLab API.
#[derive(Deserialize)]
pub(crate) struct MergeRequest {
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
    pub(crate) fn read(self) -> Option<PullRequest> {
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

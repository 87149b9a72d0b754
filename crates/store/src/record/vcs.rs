//! VCS metadata of runs, configuration versions and workspaces.

use lifecycle::Refresh;
use lifecycle::evidence::MergedPullRequest;
use lifecycle::id::{self, OAuthClientId, RunId};
use lifecycle::revision::Revision;
use review::Difference;
use serde::{Deserialize, Serialize};
use vcs_types::{ForgeKind, GitName};

use super::object::ObjectData;
use crate::digest::Digest;

/// The commit that a run was pinned to when it was queued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PinnedCommit {
    /// The full hash.
    pub sha: String,
    /// The branch or tag that it was on. For a pull request, this is the source branch.
    pub reference: GitName,
    /// The key of the repository, which names its mirror.
    pub repository: String,
    /// The workspace's clone URL, without credentials.
    pub url: String,
    /// Whether the branch is the repository's default, if that is known.
    pub on_default_branch: Option<bool>,
    /// Why the run was queued.
    pub cause: Cause,
    /// Pages on the forge, if the repository has a connection.
    pub links: Option<ForgeLinks>,
    /// For a commit of the tracked branch or tags: the last push that affected the workspace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<Revision>,
    /// Whether the workspace already had another revision when the run was queued.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_outdated: bool,
    /// For unmerged code, the merge that is planned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merge: Option<PlannedMerge>,
}

/// The merge of a pull request or a working tree, and why its code may run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PlannedMerge {
    /// The commit of the target branch.
    pub base: String,
    /// The result. Unless it is the head itself, only the mirror has it.
    pub commit: String,
    /// Whether the head was the tip of a branch in the repository itself.
    pub is_on_branch: bool,
    /// Whether a user approved the head.
    pub is_approved: bool,
}

/// Why a run of a commit was queued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// A user, a run trigger or a schedule asked for the current commit.
    Request,
    /// The tracked branch moved, or a matching tag appeared.
    Push {
        /// The run covers the commits after this one.
        previous: Option<String>,
    },
    /// It is the head of a pull request.
    PullRequest(PullRequestLink),
    /// It has the edits in a user's working tree. Only the mirror has it.
    WorkingTree {
        /// The blob from which the commit is built again.
        edits: Digest,
    },
}

impl Cause {
    /// See [`PinnedCommit::is_unmerged`].
    pub const fn is_unmerged(&self) -> bool {
        !matches!(self, Self::Request | Self::Push { .. })
    }
}

impl PinnedCommit {
    /// The pull request whose head it is.
    pub const fn pull_request(&self) -> Option<&PullRequestLink> {
        match &self.cause {
            Cause::PullRequest(link) => Some(link),
            Cause::Request | Cause::Push { .. } | Cause::WorkingTree { .. } => None,
        }
    }

    /// Whether its code is only proposed. Every restriction of such code asks this, and not for a pull request.
    pub const fn is_unmerged(&self) -> bool {
        self.cause.is_unmerged()
    }

    /// Whether it has the edits in a user's working tree.
    pub const fn is_working_tree(&self) -> bool {
        matches!(self.cause, Cause::WorkingTree { .. })
    }

    /// Whether a push queued the run.
    pub const fn is_push(&self) -> bool {
        matches!(self.cause, Cause::Push { .. })
    }
}

/// A pull request, for display.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PullRequestLink {
    /// Its number.
    pub number: u64,
    /// The beginning of its title.
    pub title: String,
    /// The user who opened it.
    pub author: String,
    /// Its web URL.
    pub url: String,
}

impl PullRequestLink {
    /// Its record in a plan after its merge. `run` is its own plan.
    pub fn merged(&self, run: Option<RunId>) -> MergedPullRequest {
        let Self { number, title, author, url } = self.clone();
        MergedPullRequest { number, title, author, url, run: run.map(|run| run.to_string()) }
    }
}

/// A commit's pages on its forge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ForgeLinks {
    /// The repository's `owner/name`.
    pub identifier: String,
    /// The repository's page.
    pub repository_url: String,
    /// The commit's page.
    pub commit_url: String,
    /// The page with the changes that the run covers.
    pub compare_url: Option<String>,
    /// What precedes the path of a file in the URL of its page at the commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files_url: Option<String>,
}

/// How the plan after a merge compares with the pull request's plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReviewComparison {
    /// The pull request that was merged last.
    pub pull_request: PullRequestLink,
    /// The numbers of the others that the run covers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<u64>,
    /// The speculative run of the last merged pull request.
    pub run: RunId,
    /// The least refresh of the reviewed plans. Unless it is full, changes made outside Terraform may explain a difference.
    #[serde(default, skip_serializing_if = "Refresh::is_full")]
    pub refresh: Refresh,
    /// How many addresses differ.
    pub difference_count: usize,
    /// The first few differences.
    pub differences: Vec<Difference>,
}

impl ReviewComparison {
    /// Whether both plans do exactly the same.
    pub const fn matches(&self) -> bool {
        self.difference_count == 0
    }
}

/// The `vcs-repo` of a workspace that is managed through the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct VcsRepo {
    /// How the repository is reached.
    #[serde(flatten)]
    pub host: RepoHost,
    /// The repository's `owner/name`, or its URL if it has no connection.
    pub identifier: String,
    /// Empty for the default branch.
    pub branch: String,
    /// If set, matching tags start runs instead of the branch.
    pub tags_regex: Option<String>,
    /// Whether submodules are fetched.
    pub ingress_submodules: bool,
}

/// How the repository of a workspace that is managed through the API is reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RepoHost {
    /// Through a connection that is managed through the API.
    Client(OAuthClientId),
    /// Through the config file's connection with this name.
    Connection(String),
    /// By git alone, at this URL.
    Url(String),
}

impl VcsRepo {
    /// The ref that is followed.
    pub fn reference(&self) -> String {
        if self.branch.is_empty() { "HEAD".to_owned() } else { self.branch.clone() }
    }
}

/// A VCS connection that is managed through the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct OAuthClient {
    /// The forge's name in the API, such as `gitlab_hosted`.
    pub service_provider: String,
    /// Its API dialect.
    pub kind: ForgeKind,
    /// The forge's web URL.
    pub http_url: String,
    /// The forge's API URL.
    pub api_url: String,
    /// The blob with the access token.
    pub token: Digest,
    /// The blob with the webhook secret.
    pub webhook_secret: Option<Digest>,
}

impl ObjectData for OAuthClient {
    type Kind = id::OAuthClient;
}

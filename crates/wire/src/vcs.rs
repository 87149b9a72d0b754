//! VCS settings, commits and pull requests.

use std::collections::BTreeSet;

use jiff::Timestamp;
use review::Difference;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Patch;
use crate::date_time::DateTime;

/// A workspace's `vcs-repo` settings. An empty object means no repository.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VcsRepoSettings {
    /// The repository's `owner/name`, or its git URL.
    pub identifier: Option<String>,
    /// An extension: the name of a connection in the config file, or an OAuth token ID. Empty for none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The ID of the VCS connection's OAuth token.
    pub oauth_token_id: Option<String>,
    /// The branch to track; empty for the default branch.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub branch: Patch<String>,
    /// If set, matching tags start runs instead of the branch.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub tags_regex: Patch<String>,
    /// Whether submodules are fetched.
    pub ingress_submodules: Option<bool>,
    /// Must be empty: GitHub Apps are configured in the config file.
    pub github_app_installation_id: Option<String>,
}

/// The repositories that the caller may connect a workspace to.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RepositoryChoices {
    /// Those on the forges of these connections.
    pub connections: Vec<VcsConnection>,
    /// Whether any other git URL may be used too.
    pub allows_urls: bool,
}

/// A connection to a forge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VcsConnection {
    /// The value for [`VcsRepoSettings::connection`].
    pub id: String,
    /// Its name.
    pub name: String,
    /// The forge's web URL.
    pub url: String,
}

/// The commit that a run was pinned to when it was queued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunCommit {
    /// The full hash.
    pub sha: String,
    /// The branch or tag.
    pub reference: String,
    /// The commit's web URL.
    pub url: Option<String>,
    /// The pull request, if this commit is its head.
    pub pull_request: Option<PullRequest>,
    /// Whether it has the edits in a user's working tree, so that the repository lacks it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_working_tree: bool,
    /// The commit of the target branch that the pull request was merged with for this plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged_with: Option<String>,
    /// How the plan compares with the plan of the pull request that the commit merged.
    pub reviewed: Option<ReviewedPlan>,
}

impl RunCommit {
    /// Whether its code is only proposed, by a pull request or a working tree.
    pub const fn is_unmerged(&self) -> bool {
        self.pull_request.is_some() || self.is_working_tree
    }
}

/// A pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PullRequest {
    /// The number.
    pub number: u64,
    /// The title, possibly truncated.
    pub title: String,
    /// The user who opened the pull request.
    pub author: String,
    /// The pull request's web URL.
    pub url: String,
}

/// A pull request with its changes, limited to the workspaces that the caller can see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PullRequestChanges {
    /// The pull request.
    pub pull_request: PullRequest,
    /// Whether it is open.
    pub state: PullRequestState,
    /// Its last head commit.
    pub head: String,
    /// The change of that commit, if it has plans.
    pub plans: Option<String>,
    /// The runs after the merge, as the `{change}` of a path: their change, or their IDs if later pushes have taken over a part.
    pub rollout: Option<String>,
    /// How many runs after the merge `rollout` lacks, because they are too many to list. It is then the change with the most.
    pub omitted_runs: usize,
}

/// Whether a pull request is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PullRequestState {
    /// It is open.
    Open,
    /// It was merged.
    Merged,
    /// It was closed without a merge.
    Closed,
}

/// A comparison with the plan of a merged pull request, values included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ReviewedPlan {
    /// The merged pull request.
    pub pull_request: PullRequest,
    /// The ID of the pull request's run.
    pub run: String,
    /// The numbers of further merged pull requests whose plans the comparison includes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_pull_requests: Vec<u64>,
    /// Whether both plans make identical changes.
    pub matches: bool,
    /// How many addresses differ.
    pub difference_count: usize,
    /// The first 50 differences.
    pub differences: Vec<Difference>,
}

/// Why a workspace did or did not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VcsExplanation {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The tracked ref or tag patterns.
    pub follows: String,
    /// When the repository was last fetched.
    #[schemars(with = "Option<DateTime>")]
    pub fetched_at: Option<Timestamp>,
    /// The current errors.
    pub errors: Vec<String>,
    /// The workspace's current commit.
    pub commit: Option<String>,
    /// Whether the commit triggered a run, and why.
    pub decision: Option<String>,
    /// The paths whose changes affect the workspace.
    pub trigger_paths: Vec<TriggerPath>,
    /// The repository's open pull requests.
    pub pull_requests: Vec<PullRequestPlan>,
}

/// A path whose changes affect a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TriggerPath {
    /// The path, relative to the repository root.
    pub path: String,
    /// Why the path affects the workspace.
    pub reason: String,
}

/// The plan status of an open pull request in a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PullRequestPlan {
    /// The pull request.
    #[serde(flatten)]
    pub pull_request: PullRequest,
    /// The head commit.
    pub commit: String,
    /// The plan's status.
    pub status: String,
    /// Why the pull request affects the workspace.
    pub reason: Option<String>,
    /// The ID of the plan's run.
    pub run: Option<String>,
}

/// Workspaces whose pushes or statuses have been interrupted since the same time, for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Interruption {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// When the first failed attempt started.
    #[schemars(with = "DateTime")]
    pub since: Timestamp,
    /// Why the last attempt failed.
    pub reason: String,
    /// The IDs of the affected workspaces that the caller may read.
    pub workspaces: BTreeSet<String>,
    /// Whether pushes arrive, but pull requests cannot be read, or statuses and comments cannot be sent.
    pub only_statuses: bool,
}

impl Interruption {
    /// What marks an affected workspace in a list.
    pub const fn label(&self) -> &'static str {
        if self.only_statuses { "no statuses" } else { "no pushes" }
    }

    /// Whether it affects the workspace with this ID.
    pub fn affects(&self, workspace: &str) -> bool {
        self.workspaces.contains(workspace)
    }
}

/// The result of polling one repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SyncedRepository {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The error message, if polling failed.
    pub error: Option<String>,
}

/// A request to plan a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PullRequestPlanRequest {
    /// The pull request's number.
    pub number: u64,
    /// The expected full hash of the head commit. Required for an approval.
    pub commit: Option<String>,
    /// Whether to refresh every resource, even if the workspace's pull request plans do not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refresh: bool,
}

/// The commits that change a run's workspace, since its last successful run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UnappliedCommits {
    /// The commits, newest first. A merged pull request counts as one.
    pub commits: Vec<CommitSubject>,
    /// Whether there may be older ones.
    pub has_more: bool,
}

/// A commit in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CommitSubject {
    /// The full hash.
    pub sha: String,
    /// The beginning of its message.
    pub subject: String,
}

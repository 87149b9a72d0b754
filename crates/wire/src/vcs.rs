//! Commits and pull requests of runs, and how workspaces follow their repositories.

use jiff::Timestamp;
use review::Difference;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Patch;

/// Changes the `vcs-repo` of a workspace. An empty object means none.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct VcsRepoSettings {
    /// The repository's `owner/name`.
    pub identifier: Option<String>,
    /// The token of the VCS connection.
    pub oauth_token_id: Option<String>,
    /// Empty for the default branch.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub branch: Patch<String>,
    /// If set, matching tags start runs instead of the branch.
    #[serde(skip_serializing_if = "Patch::is_kept")]
    pub tags_regex: Patch<String>,
    /// Whether submodules are fetched.
    pub ingress_submodules: Option<bool>,
    /// Refused unless empty: GitHub Apps are configured in the config file.
    pub github_app_installation_id: Option<String>,
}

/// The commit that a run was pinned to when it was queued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunCommit {
    /// The full hash.
    pub sha: String,
    /// Its branch or tag.
    pub reference: String,
    /// Its page on the forge.
    pub url: Option<String>,
    /// The pull request whose head it is.
    pub pull_request: Option<PullRequest>,
    /// The commit of the target branch that the pull request was merged with for this plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged_with: Option<String>,
    /// How the plan compares with the plan of the pull request that the commit merged.
    pub reviewed: Option<ReviewedPlan>,
}

/// A pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PullRequest {
    /// Its number.
    pub number: u64,
    /// The beginning of its title.
    pub title: String,
    /// The user who opened it.
    pub author: String,
    /// Its page.
    pub url: String,
}

/// A comparison with the plan of a merged pull request, values included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ReviewedPlan {
    /// The merged pull request.
    pub pull_request: PullRequest,
    /// Its run.
    pub run: String,
    /// The numbers of further merged pull requests whose plans the comparison includes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_pull_requests: Vec<u64>,
    /// Whether both plans do exactly the same.
    pub matches: bool,
    /// How many addresses differ.
    pub difference_count: usize,
    /// The first 50 of them.
    pub differences: Vec<Difference>,
}

/// Why a workspace did or did not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct VcsExplanation {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The ref, or the tag patterns.
    pub follows: String,
    /// When the repository was last fetched.
    pub fetched_at: Option<Timestamp>,
    /// What currently fails.
    pub errors: Vec<String>,
    /// The workspace's current commit.
    pub commit: Option<String>,
    /// What was decided for it, and why.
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
    /// From the repository's root.
    pub path: String,
    /// What it is to the workspace.
    pub reason: String,
}

/// What an open pull request means for a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PullRequestPlan {
    /// The pull request.
    #[serde(flatten)]
    pub pull_request: PullRequest,
    /// Its head.
    pub commit: String,
    /// How its plan stands.
    pub status: String,
    /// Why it affects the workspace.
    pub reason: Option<String>,
    /// Its plan's run.
    pub run: Option<String>,
}

/// The result of polling one repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct SyncedRepository {
    /// Its `owner/name` or URL.
    pub repository: String,
    /// Why it failed.
    pub error: Option<String>,
}

/// Asks for a plan of a pull request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PullRequestPlanRequest {
    /// The pull request's number.
    pub number: u64,
    /// The full hash that its head must have. An approval requires it.
    pub commit: Option<String>,
}

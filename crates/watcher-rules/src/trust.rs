//! Whether a pull request's code may run.

use config::PullRequestConfig;
use text::matches_wildcard;

use crate::records::{Hold, PullRequest};

/// Where a pull request's head came from.
#[derive(Debug, Clone, Copy)]
pub struct Provenance<'a> {
    /// Whether the head was the tip of a branch in the repository itself.
    pub is_on_branch: bool,
    /// The user who opened the pull request.
    pub author: &'a str,
    /// The source branch.
    pub branch: &'a str,
}

impl Provenance<'_> {
    /// Why a workspace with these settings may not run the code, if there is a reason.
    pub fn hold(self, config: &PullRequestConfig, is_approved: bool) -> Option<Hold> {
        // Forges ignore case in user names.
        let author = self.author.to_lowercase();
        let is_trusted = self.is_on_branch
            && !config
                .untrusted_authors
                .iter()
                .any(|pattern| matches_wildcard(&pattern.to_lowercase(), &author))
            && !config.untrusted_branches.iter().any(|pattern| matches_wildcard(pattern, self.branch));
        match (is_trusted, config.approve_forks) {
            (true, _) => None,
            (false, true) => (!is_approved).then_some(Hold::NeedsApproval),
            (false, false) => Some(Hold::Untrusted),
        }
    }
}

impl<'a> Provenance<'a> {
    /// Where a run's commit came from. `None` unless it is a pull request whose origin was recorded.
    pub fn of(commit: &'a store::PinnedCommit) -> Option<Self> {
        let (merge, link) = commit.merge.as_ref().zip(commit.pull_request())?;
        Some(Self {
            is_on_branch: merge.is_on_branch,
            author: &link.author,
            branch: commit.reference.as_str(),
        })
    }
}

/// Whether a run's code needs no approval under the workspace's current `pull_requests` block. An approval exposes one workspace,
/// not the organization's other code. A working tree is that of a user who may plan, so it is trusted like a branch.
pub fn needs_no_approval(commit: &store::PinnedCommit, config: Option<&PullRequestConfig>) -> bool {
    let is_trusted = |(origin, config): (Provenance<'_>, _)| origin.hold(config, false).is_none();
    !commit.is_unmerged()
        || commit.is_working_tree()
        || Provenance::of(commit).zip(config).is_some_and(is_trusted)
}

impl PullRequest {
    /// Returns the origin of the head commit.
    pub fn provenance(&self) -> Provenance<'_> {
        Provenance { is_on_branch: self.trusted, author: &self.link.author, branch: &self.head_branch }
    }
}

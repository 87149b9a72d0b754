//! The commits and pull requests of runs.

use store::{PullRequestLink, Run};
use wire::{PullRequest, ReviewedPlan, RunCommit};

pub(crate) fn pull_request(link: &PullRequestLink) -> PullRequest {
    let PullRequestLink { number, title, author, url } = link.clone();
    PullRequest { number, title, author, url }
}

pub(crate) fn of_run(run: &Run) -> Option<Box<RunCommit>> {
    let commit = run.options.commit.as_ref()?;
    let reviewed = run.plan.as_ref().and_then(|plan| plan.reviewed.as_deref());
    Some(Box::new(RunCommit {
        sha: commit.sha.clone(),
        reference: commit.reference.as_str().to_owned(),
        url: commit.links.as_ref().map(|links| links.commit_url.clone()),
        pull_request: commit.pull_request().map(pull_request),
        is_working_tree: commit.is_working_tree(),
        merged_with: commit.merge.as_ref().map(|merge| merge.base.clone()),
        reviewed: reviewed.map(|reviewed| ReviewedPlan {
            pull_request: pull_request(&reviewed.pull_request),
            run: reviewed.run.to_string(),
            other_pull_requests: reviewed.others.clone(),
            matches: reviewed.matches(),
            difference_count: reviewed.difference_count,
            differences: reviewed.differences.clone(),
        }),
    }))
}

/// What precedes a file's path in the URL of its page at the run's commit.
pub(crate) fn files_url(run: &store::Run) -> Option<String> {
    run.options.commit.as_ref()?.links.as_ref()?.files_url.clone()
}

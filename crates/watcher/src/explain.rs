//! Why a workspace did or did not run.

use jiff::Timestamp;
use lifecycle::id::RunId;
use store::{PullRequestLink, Workspace};
use vcs_types::{Outcome, StatusState};
use watcher_rules::{Cursor, Entry};

use crate::Watcher;
use crate::pull_requests::PullRequests;
use crate::requests::not_watched;
use engine::Refusal;

/// How a workspace follows its repository.
#[derive(Debug)]
pub struct Explanation {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The ref, or the tag patterns.
    pub follows: String,
    /// When the repository was last fetched.
    pub fetched_at: Option<Timestamp>,
    /// Current errors from fetching, listing pull requests or reporting.
    pub errors: Vec<String>,
    /// The workspace's current commit.
    pub commit: Option<String>,
    /// The decision for that commit, with its reason.
    pub decision: Option<String>,
    /// The trigger paths at that commit, each with its reason.
    pub trigger_paths: Vec<(String, String)>,
    /// The repository's open pull requests.
    pub pull_requests: Vec<PullRequestStatus>,
}

/// The status of an open pull request in one workspace.
#[derive(Debug)]
pub struct PullRequestStatus {
    /// The pull request's number, title and URL.
    pub link: PullRequestLink,
    /// The head commit.
    pub commit: String,
    /// The status of the plan.
    pub outcome: Outcome,
    /// Why the pull request affects the workspace.
    pub reason: Option<String>,
    /// The run that plans the pull request.
    pub run: Option<RunId>,
}

impl Watcher {
    /// Explains a workspace's last decisions. The caller has checked that the user may read it.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if it watches no repository.
    pub async fn explain(&self, workspace: &Workspace) -> Result<Explanation, Refusal> {
        let registry = self.context.repositories().registry().await?;
        let (repository, watch) = registry.watch_of(workspace.id).ok_or_else(|| not_watched(workspace))?;
        let live = &repository.live;
        let cursor = self.context.store().tracked::<Cursor>(workspace.id).await?.pop();
        let (commit, decision) =
            cursor.map(|cursor| (cursor.position.tip.map(|tip| tip.sha), cursor.decision)).unzip();
        let commit = commit.flatten();
        let mut trigger_paths = Vec::new();
        if let (Some(root), Some(commit)) = (&watch.root, &commit)
            && let Ok(tree) = live.mirror.tree(commit, None).await
            && let Ok(triggers) = repository.triggers(root, commit, &tree).await
        {
            trigger_paths.extend(triggers.describe());
        }
        let records =
            match PullRequests::of(&self.context, repository).filter(|_| watch.pull_requests.is_some()) {
                Some(pull_requests) => pull_requests.all().await?,
                None => [].into(),
            };
        let pull_requests =
            records.into_values().filter(|record| record.closed.is_none()).map(|mut record| {
                let entry = record.plans.remove(&workspace.id).filter(Entry::is_affected);
                let obstacle = record.obstacle();
                let unaffected = || {
                    Outcome::new(
                        StatusState::Success,
                        "Not planned: it has another target branch, or changes no trigger path",
                    )
                };
                PullRequestStatus {
                    link: record.link,
                    commit: record.head,
                    outcome: obstacle
                        .or_else(|| entry.as_ref().map(Entry::outcome))
                        .unwrap_or_else(unaffected),
                    run: entry.as_ref().and_then(|entry| entry.progress.run()),
                    reason: entry.map(|entry| entry.reason),
                }
            });
        let mut errors: Vec<String> = [
            live.fetches.error(),
            live.listings.error(),
            live.report_error.borrow().clone(),
            live.command_error
                .borrow()
                .as_ref()
                .map(|why| format!("cannot read commands in comments: {why}")),
        ]
        .into_iter()
        .flatten()
        .collect();
        errors.dedup();
        Ok(Explanation {
            repository: repository.remote.name(),
            follows: watch
                .tags
                .as_ref()
                .map_or_else(|| watch.reference.clone(), |tags| format!("tags {tags}")),
            fetched_at: live.fetched.borrow().as_ref().map(|(_, at)| *at),
            errors,
            commit,
            decision,
            trigger_paths,
            pull_requests: pull_requests.collect(),
        })
    }
}

//! Determines which workspaces a pull request's merge would affect.

use automation::{Analysis, Impact, Merge, Observed, PullRequest};
use lifecycle::StageError;
use store::PinnedCommit;

use super::error::Error;
use super::pull_requests::PullRequests;
use super::triggers::Diffs;
use crate::context::Context;

impl PullRequests<'_> {
    /// Merges the pull request into `base`, the tip of its target branch, and finds the affected workspaces.
    pub(super) async fn analyze(
        &self,
        record: &PullRequest,
        base: Option<&str>,
        observed: &Observed<'_>,
    ) -> Result<Analysis, Error> {
        let follows_base =
            |id| observed.reviewers.get(id).is_some_and(|reviewer| reviewer.branch == record.base);
        let watches: Vec<_> =
            self.repository.watches.values().filter(|watch| follows_base(&watch.workspace)).collect();
        let Some(base) = base.filter(|_| !watches.is_empty()) else { return Ok(Analysis::default()) };
        let (merge, from, to) = match self.merge(record.link.number, base, &record.head).await? {
            Some(commit) => (
                Merge::Clean { base: base.to_owned(), commit: commit.clone() },
                Some(base.to_owned()),
                commit,
            ),
            None => (
                Merge::Conflict,
                self.repository.live.mirror.merge_base(base, &record.head).await,
                record.head.clone(),
            ),
        };
        let (mut analysis, mut diffs) =
            (Analysis { merge, ..Analysis::default() }, Diffs::new(self.repository));
        for watch in watches {
            if let Impact::Affected(reason) = diffs.impact(watch, from.as_deref(), &to).await? {
                analysis.affected.insert(watch.workspace, reason);
            }
            let entry = record.plans.get(&watch.workspace).filter(|entry| entry.progress.run().is_some());
            let planned = entry.map(|entry| entry.commit.as_deref().unwrap_or(&record.head));
            if planned.is_some_and(|planned| planned != to)
                && let Impact::Affected(_) = diffs.impact(watch, planned, &to).await?
            {
                analysis.changed.insert(watch.workspace);
            }
            tokio::task::coop::consume_budget().await;
        }
        Ok(analysis)
    }

    /// Fetches the head if the mirror lacks it. `None` is a conflict.
    async fn merge(&self, number: u64, base: &str, head: &str) -> Result<Option<String>, Error> {
        let mirror = &self.repository.live.mirror;
        if !mirror.has_commit(head).await? {
            let time_limit = self.context.config().server.fetch_time_limit;
            let access = self
                .repository
                .remote
                .access(Some(self.forge), self.context.runner.host(), time_limit)
                .await?;
            mirror.fetch_commits(&access, &self.link.connection.site.kind.pull_request_ref(number)).await?;
            if !mirror.has_commit(head).await? {
                return Err(Error::Other(format!(
                    "the forge does not serve commit {head:.10} of pull request {number} yet"
                )));
            }
        }
        Ok(mirror.merge(base, head).await?)
    }
}

impl Context {
    /// The commit that a run checks out. A merge result is computed again if the mirror has lost it, as after a failover.
    pub(crate) async fn commit_to_plan(&self, pinned: &PinnedCommit) -> Result<String, StageError> {
        let merge = pinned.merge.as_ref().filter(|merge| merge.commit != pinned.sha);
        let Some((merge, link)) = merge.zip(pinned.pull_request()) else { return Ok(pinned.sha.clone()) };
        let registry = self.registry().await?;
        let of = registry
            .repositories
            .get(&pinned.repository)
            .and_then(|repository| PullRequests::of(self, repository));
        let of = of.ok_or_else(|| {
            StageError::Permanent("the pull request's repository is no longer watched".to_owned())
        })?;
        if of.repository.live.mirror.has_commit(&merge.commit).await.unwrap_or(false) {
            return Ok(merge.commit.clone());
        }
        Box::pin(of.merge(link.number, &merge.base, &pinned.sha))
            .await
            .map_err(|error| StageError::Transient(format!("cannot merge the pull request: {error}")))?
            .ok_or_else(|| {
                StageError::Permanent("the pull request conflicts with its target branch".to_owned())
            })
    }
}

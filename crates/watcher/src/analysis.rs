//! Determines which workspaces a pull request's merge would affect.

use automation::{Analysis, Impact, Merge, Observed, PullRequest};

use crate::pull_requests::PullRequests;
use crate::triggers::Diffs;
use engine::repositories::{Error, OnPush, Watch};

impl PullRequests<'_> {
    /// Merges the pull request into `base`, the tip of its target branch, and finds the affected workspaces.
    pub(crate) async fn analyze(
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
        let (merge, from, to) =
            match self.context.merge(self.repository, record.link.number, base, &record.head).await? {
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
        let refs = self.repository.live.refs();
        let is_pushed = |watch: &&Watch| {
            let tip = refs.as_ref().and_then(|refs| refs.resolve(&watch.reference));
            (watch.pull_requests.is_none() && watch.tags.is_none() && watch.push != OnPush::Never)
                && tip.is_some_and(|tip| tip.name.branch() == Some(&record.base))
        };
        let pushed: Vec<_> = self.repository.watches.values().filter(is_pushed).collect();
        for watch in pushed {
            if let Impact::Affected(_) = diffs.impact(watch, from.as_deref(), &to).await? {
                analysis.unplanned.insert(watch.workspace, watch.name.clone());
            }
            tokio::task::coop::consume_budget().await;
        }
        Ok(analysis)
    }
}

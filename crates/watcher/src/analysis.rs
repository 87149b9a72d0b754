//! Determines which workspaces a pull request's merge would affect.

use watcher_rules::discovery::Proposal;
use watcher_rules::{Analysis, Impact, Merge, Observed, PullRequest};

use crate::discover::{self, Candidate};
use crate::kept_plans::{holds_for_any_commit, previous_head};
use crate::pull_requests::PullRequests;
use crate::stamps::Stamps;
use crate::trees::Trees;
use crate::triggers::Diffs;
use crate::unmerged::Merged;
use engine::repositories::{Error, OnPush, Watch};

impl PullRequests<'_> {
    /// Merges the pull request into `base`, the tip of its target branch, and finds the affected workspaces. The merge
    /// stays unknown while that branch has not been fetched or is moving, or a workspace that it adds is not watched yet.
    pub(crate) async fn analyze(
        &self,
        record: &PullRequest,
        base: Option<&str>,
        observed: &Observed<'_>,
    ) -> Result<Analysis, Error> {
        let follows_base =
            |id| observed.workspaces.get(id).is_some_and(|planning| planning.branch == record.base);
        let watches = self.repository.planning_workspaces().map(|(watch, _)| watch);
        let watches: Vec<_> = watches.filter(|watch| follows_base(&watch.workspace)).collect();
        let mut stamps = Stamps::default();
        let unknown =
            || Analysis { merge: Merge::Unknown, roots: record.roots.clone(), ..Analysis::default() };
        let Some((base, refs)) = base.zip(self.repository.live.refs()) else { return Ok(unknown()) };
        if !self.followed_branches(&refs).contains(&record.base) {
            return Ok(Analysis::default());
        }
        let (merge, from, to) = match self
            .context
            .repositories()
            .merge(self.repository, record.link.number, base, &record.head)
            .await?
        {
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
        let (mut analysis, mut trees) = (Analysis { merge, ..Analysis::default() }, Trees::default());
        analysis.is_contained =
            self.repository.live.mirror.changed_paths(base, &to).await.is_ok_and(|paths| paths.is_empty());
        if analysis.merge == Merge::Conflict {
            analysis.roots.workspaces.clone_from(&record.roots.workspaces);
        } else {
            let candidate = Candidate { branch: &record.base, provenance: Some(record.provenance()) };
            let proposed =
                discover::propose(self.context, self.repository, candidate, (base, &to), &mut trees);
            let Some(roots) = Box::pin(proposed).await? else { return Ok(unknown()) };
            analysis.roots = roots;
            let mut added = analysis
                .roots
                .workspaces
                .iter()
                .filter(|(_, proposal)| matches!(proposal, Proposal::Added(_)));
            if added.any(|(name, _)| watches.iter().all(|watch| watch.name != *name)) {
                return Ok(Analysis { merge: Merge::Unknown, ..analysis });
            }
        }
        let mut diffs = Diffs::new(self.repository, trees);
        let previous = previous_head(self.repository, record).await;
        for watch in watches {
            let proposal = analysis.roots.workspaces.get(&watch.name);
            let Some(merged) = Merged::of(self.repository, watch, proposal) else { continue };
            let reason = merged.reason_to_plan(&mut diffs, from.as_deref(), &to).await?;
            analysis.affected.extend(reason.map(|reason| (watch.workspace, reason)));
            let watch = &*merged.watch;
            let entry = record.plans.get(&watch.workspace).filter(|entry| entry.progress.run().is_some());
            let planned = entry.map(|entry| entry.commit.as_deref().unwrap_or(&record.head));
            if planned.is_some_and(|planned| planned != to)
                && let Impact::Affected(_) = diffs.impact(watch, planned, &to).await?
            {
                analysis.changed.insert(watch.workspace);
            }
            if let Some(previous) =
                previous.filter(|previous| previous.roots.workspaces.get(&watch.name) == proposal)
                && let Some(entry) = previous.plans.get(&watch.workspace)
                && let Impact::Unaffected(_) = diffs.impact(watch, entry.commit.as_deref(), &to).await?
                && entry.stamp.is_some()
                && !entry.has_old_settings
                && stamps.of(self, watch.workspace).await? == entry.stamp
                && holds_for_any_commit(self.context, entry).await?
            {
                analysis.unchanged.insert(watch.workspace);
            }
            tokio::task::coop::consume_budget().await;
        }
        let is_pushed = |watch: &&Watch| {
            let tip = refs.resolve(&watch.reference);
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

//! Finds the pull requests whose merges a run puts into effect.

use std::collections::HashSet;

use lifecycle::RunCause;
use lifecycle::evidence::MergedPullRequest;
use store::{Cause, Run};
use watcher_rules::PullRequest;

use crate::context::Context;
use crate::repositories::{Registry, Repository};

/// The commits of a push that are new to its workspace.
pub(crate) struct Merges<'a> {
    pub(crate) repository: &'a Repository,
    pub(crate) commits: HashSet<String>,
}

impl<'a> Merges<'a> {
    /// `None` unless the run is that of a push, in a workspace that plans pull requests.
    pub(crate) async fn of(
        context: &Context,
        registry: &'a Registry,
        run: &Run,
    ) -> Result<Option<Self>, store::Error> {
        let Some(commit) = run.options.commit.as_deref().filter(|_| run.origin() == RunCause::Push) else {
            return Ok(None);
        };
        let previous = match &commit.cause {
            Cause::Push { previous } => previous.as_ref(),
            _ => run.revision().and_then(|revision| revision.previous.as_ref()),
        };
        let Some(previous) = previous else { return Ok(None) };
        let watched = registry.watch_of(run.workspace);
        let Some((repository, _)) =
            watched.filter(|(repository, watch)| repository.forge.is_some() && watch.pull_requests.is_some())
        else {
            return Ok(None);
        };
        let mirror = &repository.live.mirror;
        let Ok(mut commits) = mirror.commits(previous, &commit.sha).await else { return Ok(None) };
        // The run was expected to replace an earlier one, which a user may have applied instead.
        let verdicts = context.store.baseline(run.workspace).await?.verdicts;
        let is_decided = |sha: &&String| Some(sha.as_str()) != run.pinned_key() && verdicts.is_accepted(sha);
        for decided in Vec::from_iter(commits.iter().filter(is_decided).cloned()) {
            commits = &commits - &mirror.commits(previous, &decided).await.unwrap_or_default();
        }
        Ok(Some(Self { repository, commits }))
    }
}

/// The pull requests that the run's commit has, and the revision `follows` lacks, whatever queued the run.
pub(crate) async fn since_last_success(
    context: &Context,
    run: &Run,
    follows: Option<&str>,
) -> Result<Vec<MergedPullRequest>, store::Error> {
    let applies_code = run.options.undoes.is_none() && !run.options.plan.refresh_only && !run.facts.destroy;
    let registry = context.repositories.registry().await?;
    let watched = registry.watch_of(run.workspace).filter(|(repository, _)| repository.forge.is_some());
    let Some((commit, (repository, _))) = run.options.commit.as_deref().filter(|_| applies_code).zip(watched)
    else {
        return Ok(Vec::new());
    };
    let commits = match follows.or_else(|| run.revision()?.previous.as_deref()) {
        Some(earlier) => repository.live.mirror.commits(earlier, &commit.sha).await.unwrap_or_default(),
        None => HashSet::from_iter(run.pinned_key().map(str::to_owned)),
    };
    let records: Vec<PullRequest> = context.store.tracked(&repository.key).await?;
    let own_plan = |record: &PullRequest| record.plans.get(&run.workspace)?.progress.run();
    Ok(merged(&records, &commits, run)
        .into_iter()
        .map(|record| record.link.merged(own_plan(record)))
        .collect())
}

/// The pull requests that these commits merged into the run's workspace, in order.
pub(crate) fn merged<'a>(
    records: &'a [PullRequest],
    commits: &HashSet<String>,
    run: &Run,
) -> Vec<&'a PullRequest> {
    let affects = |record: &PullRequest| {
        record.plans.get(&run.workspace).is_some_and(watcher_rules::Entry::is_affected)
    };
    let mut merged: Vec<_> =
        records.iter().filter(|record| record.is_merged_in(commits) && affects(record)).collect();
    merged.sort_by_key(|record| record.closed.as_ref().map(|closed| (closed.merged_at, record.link.number)));
    merged
}
